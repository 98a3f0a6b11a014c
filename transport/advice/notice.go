package advice

import (
	"cmp"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// A Worker is the description of a worker, with the name of its board.
type Worker struct {
	*wirepb.AdviceQuery
	Board string
}

// These say for how long a worker keeps quiet about a subject after it has printed a notice.
const (
	// Rarely is for a mistake in the worker's options, which stays until somebody restarts the worker.
	Rarely = 24 * time.Hour
	// WhileItLasts is for trouble that passes, such as an outage. It keeps the log of a whole night short.
	WhileItLasts = 5 * time.Minute
)

// Notice makes a notice in the worker's language.
func (w Worker) Notice(subject string, quiet time.Duration, wording *boardpb.Wording) *wirepb.Notice {
	return &wirepb.Notice{Subject: subject, Text: w.Text(wording), QuietMs: quiet.Milliseconds(), Wording: wording}
}

// Text renders a hint in the worker's language. The command line renders it again, with its own flags in each command.
func (w Worker) Text(wording *boardpb.Wording) string {
	switch w.Language {
	case wirepb.AdviceQuery_LANGUAGE_UNSPECIFIED:
		return hint.HTTP(wording)
	case wirepb.AdviceQuery_LANGUAGE_COMMAND_LINE:
		return hint.Shell(wording)
	}
	return hint.Program(wording, w.Board)
}

// Options are the names of a worker's options in one language.
type Options struct{ TTL, RetryFor string }

// Options returns the names that the worker's user knows.
func (w Worker) Options() Options {
	switch w.Language {
	case wirepb.AdviceQuery_LANGUAGE_PYTHON:
		return Options{TTL: "ttl=SECONDS", RetryFor: "retry_for"}
	case wirepb.AdviceQuery_LANGUAGE_TYPESCRIPT:
		return Options{TTL: "ttlMs", RetryFor: "retryForMs"}
	case wirepb.AdviceQuery_LANGUAGE_GO:
		return Options{TTL: "WorkOptions.Duration", RetryFor: "WorkOptions.RetryFor"}
	case wirepb.AdviceQuery_LANGUAGE_COMMAND_LINE:
		return Options{TTL: "--ttl", RetryFor: "--retry-for"}
	}
	return Options{TTL: "ttl_ms", RetryFor: "retry_for_ms"}
}

// ClockTime words the time of day in so many milliseconds, as in ", at 14:05:00". It is "" if the worker has not told its time zone.
func (w Worker) ClockTime(inMs int64) string {
	if w.UtcOffsetS == nil {
		return ""
	}
	zone := time.FixedZone("", int(*w.UtcOffsetS))
	return ", at " + time.Now().Add(millis(inMs)).In(zone).Format(time.TimeOnly)
}

// Seconds words a time that is still to pass in whole seconds, and at least one.
func Seconds(ms int64) string { return cmp.Or(millis(ms).Round(time.Second), time.Second).String() }

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
