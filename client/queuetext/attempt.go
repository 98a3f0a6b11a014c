package queuetext

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

// Where is "gpu-2 (pid 4711, slot 0)", or "" for an unknown process.
func Where(p *boardpb.Process) string {
	var details []string
	if p.GetPid() > 0 {
		details = append(details, fmt.Sprint("pid ", p.Pid))
	}
	if p != nil && p.Slot != nil {
		details = append(details, fmt.Sprint("slot ", *p.Slot))
	}
	if len(details) == 0 {
		return p.GetHost()
	}
	return fmt.Sprintf("%s (%s)", cmp.Or(p.Host, "an unknown host"), strings.Join(details, ", "))
}

// Counts is "cost=0.3 tokens=1200".
func Counts(counts []*boardpb.Count) string {
	var parts []string
	for _, c := range counts {
		digits := 12 // hides the error of adding up fractions
		if c.Value >= 1e12 {
			digits = 21
		}
		parts = append(parts, c.Name+"="+strconv.FormatFloat(c.Value, 'g', digits, 64))
	}
	return strings.Join(parts, " ")
}

// Name is "attempt 2", or the generation if the number is not known. Several attempts at an item can have the same number: a
// postponed or refunded attempt does not use its number up, and a retry counts from 1 again. If another attempt in all has a's
// number, the name has both the number and the generation.
func Name(a *wirepb.AttemptRow, all ...*wirepb.AttemptRow) string {
	if a.Attempt == 0 {
		return fmt.Sprint("generation ", a.Generation)
	}
	if slices.ContainsFunc(all, func(other *wirepb.AttemptRow) bool { return other.Attempt == a.Attempt && other != a }) {
		return fmt.Sprintf("attempt %d (generation %d)", a.Attempt, a.Generation)
	}
	return fmt.Sprint("attempt ", a.Attempt)
}

// runs tells whether an attempt has not ended.
func runs(a *wirepb.AttemptRow) bool { return a.EndedBy == boardpb.EndedBy_ENDED_BY_UNSPECIFIED }

// Course says where an attempt ran, for how long, and how it ended.
func Course(a *wirepb.AttemptRow, all ...*wirepb.AttemptRow) string {
	text := Name(a, all...) + labelled(" by ", a.Worker) + labelled(" on ", Where(a.Process))
	if runs(a) {
		text += " has run for " + span(a.RanMs)
		if a.QuietMs != nil {
			text += ", and last printed " + span(*a.QuietMs) + " ago"
		}
		return text
	}
	text += " ended"
	if a.BeganWallMs > 0 {
		text += " after " + span(a.RanMs)
	}
	cause := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(a.EndedBy.String(), "ENDED_BY_")), "_", " ")
	if a.Stopped {
		cause = "requeued"
	}
	if name, waits := strings.CutPrefix(a.Reason, leaseinfo.SuspendedAt); waits && a.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED {
		return text + ": suspended at " + brief(name)
	}
	return text + ": " + cause + labelled(": ", brief(a.Reason))
}

// Progress is what a job has said of itself, or "".
func Progress(a *wirepb.AttemptRow) string {
	return Join(labelled("progress: ", a.GetProgress()), Counts(a.GetCounts()))
}

// Latest is the progress and the last line of an attempt, or "".
func Latest(a *wirepb.AttemptRow) string {
	if strings.HasSuffix(strings.TrimSpace(a.GetReason()), a.GetLastLine()) { // Course shows this line of the reason, or a better one
		return Progress(a)
	}
	return Join(Progress(a), labelled("last line: ", a.GetLastLine()))
}

// Trouble says why a worker's process runs fewer jobs at once than it has slots for, or "".
func Trouble(p *wirepb.ProcessRow) string {
	text := fmt.Sprintf("backs off after %d failures in a row, and gets one item at a time until it completes one", p.Failures)
	if p.Process.GetPolicy().GetRetryForMs() > 0 {
		text = fmt.Sprintf("backs off after %d failures in a row, and pauses between items%s until it completes one",
			p.Failures, labelled(" of ", someGroups(p.FailingGroups)))
	}
	switch {
	case p.Draining:
		return "drains: it finishes its jobs and claims no more"
	case p.RestsMs > 0:
		return "rests for another " + span(max(p.RestsMs, 1000)) + ", as one of its jobs has asked"
	// The failures belong to groups of keys, not to slots, so the text above stays as it is.
	case len(p.FailingGroups) > 0:
	case len(p.FailingSlots) > 1:
		text = "has the failing slots " + strings.ReplaceAll(strings.Trim(fmt.Sprint(p.FailingSlots), "[]"), " ", ", ") + "; the first " + text
	case len(p.FailingSlots) > 0:
		text = fmt.Sprintf("has the failing slot %d, which %s", p.FailingSlots[0], text)
	case !p.BackingOff:
		return ""
	}
	if p.ProbeInMs > 0 {
		text += "; the next in " + span(max(p.ProbeInMs, 1000)) + ", or when you restart it"
	}
	// During a ride-out, the board saves each item's last attempt until a suspected outage has passed.
	if p.RidesOutMs > 0 {
		text += "; its ride-out ends in " + span(max(p.RidesOutMs, 1000))
	}
	return text + labelled("; it last failed ", p.LastErrorKey) + labelled(": ", brief(p.LastError))
}

func someGroups(prefixes []string) string {
	const shown = 3
	if len(prefixes) <= shown {
		return strings.Join(prefixes, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(prefixes[:shown], ", "), len(prefixes)-shown)
}

// Shown returns the attempt whose output is in the answer, or nil.
func Shown(log *wirepb.LogsAnswer) *wirepb.AttemptRow {
	for _, a := range log.GetAttempts() {
		if a.Generation == log.Generation {
			return a
		}
	}
	return nil
}

// LastToPrint returns the newest attempt that has printed something and is older than the one that Shown returns, or nil.
func LastToPrint(log *wirepb.LogsAnswer) *wirepb.AttemptRow {
	for _, a := range log.Attempts {
		if a.Generation < log.Generation && a.LastLine != "" {
			return a
		}
	}
	return nil
}

// Caveats says in what ways a log is not simply what its attempt printed.
func Caveats(a *wirepb.AttemptRow) (notes []string) {
	if a.LogWithheld {
		notes = append(notes, "its log is withheld, because its job may also have run items that this token does not cover")
	} else if a.SharesKey != "" && a.LogGone {
		notes = append(notes, "its batch's log is gone: either "+a.SharesKey+", which stored it, was removed, or the board needed the room")
	} else if a.SharesKey != "" {
		notes = append(notes, "it shares one log with its batch, which is shown to those who may read "+a.SharesKey)
	}
	if a.StdoutIsResult {
		notes = append(notes, "its standard output became the result, so the log leaves that out")
	}
	if a.Rejected {
		notes = append(notes, "a hook rejected a part of its log")
	}
	if a.LogGone && a.SharesKey == "" {
		notes = append(notes, "if it had a log, the board has dropped that to make room for newer ones")
	}
	return notes
}

// Silence explains an empty log that has no caveats.
func Silence(a *wirepb.AttemptRow) string {
	switch {
	case a.PrintedBytes > 0:
		return "it has printed " + units.Size(a.PrintedBytes) + ", of which the board has no text"
	case a.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED:
		return "it printed nothing besides any result, or its worker sends no logs"
	}
	return "it has printed nothing, or its worker sends no logs"
}

// Gap says how much output is missing before a piece of a log.
func Gap(p *wirepb.LogPiece) string {
	stream := "error"
	if p.Stdout {
		stream = "output"
	}
	return fmt.Sprintf("[%s of standard %s dropped]", units.Size(p.Dropped), stream)
}

// Join puts semicolons between the parts that are not empty.
func Join(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return label + text
}

// brief is the line that stands for a reason. A long one keeps both ends, since it begins with the exit status and may end with the cause.
func brief(reason string) string {
	const head, tail = 50, 150
	runes := []rune(strings.Join(strings.Fields(attemptinfo.ReasonLine(reason)), " "))
	if len(runes) <= head+tail {
		return string(runes)
	}
	return string(runes[:head]) + " … " + string(runes[len(runes)-tail:])
}

func span(ms int64) string { return (time.Duration(ms) * time.Millisecond).Round(time.Second).String() }
