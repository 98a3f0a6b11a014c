package job

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"raftboard/client/worker/joblog"
	"raftboard/client/worker/workerlimit"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/units"
)

// Answer is what the command of a batch has printed for one item.
type Answer struct {
	Result      []byte
	Err         error  // if set, there is no result
	Draft       []byte // with Err, a result that no board takes
	Park        bool
	RetryAfter  time.Duration // above 0, the item is postponed
	PauseWorker time.Duration // above 0, the item goes back and the worker rests
	Counts      json.RawMessage
}

const answerForm = `{"key":…,"result":…} or {"key":…,"error":"…"}`

// answers reads the JSON Lines that the command of a batch prints. It holds one line, and one answer for each item.
type answers struct {
	items    map[string]*answered
	warnings *lineWriter
	// others takes the lines that are no valid answer, for the log. Answers are not logged, because they reach the board as results and
	// as reasons of failures.
	others *stream
	mask   Mask

	isStopping atomic.Bool // the command is being told to stop

	line     []byte // the current line so far, cut off at LongestOutput
	overlong bool   // the current line was cut off
	number   int    // how many lines have ended
	stray    string // what is wrong with the first line that names no item of the batch
}

type answered struct {
	*Answer // nil until a line answers
	// line is the number of the line that gave the answer. It becomes 0 once two lines have disagreed.
	line int
	// isLate says that the answer came after the command was told to stop, so it may be all that the command had by then.
	isLate bool
	flaw   string // what is wrong with the first line that names the item but is no valid answer
	// counts are the costs that the item's latest line with counts has reported. They were spent even if that line's answer is flawed.
	counts json.RawMessage
}

func newAnswers(keys []string, log Log) *answers {
	a := &answers{items: make(map[string]*answered, len(keys)), warnings: &lineWriter{show: log.Show},
		others: newStream(nil, log.Stdout), mask: log.Mask}
	for _, key := range keys {
		a.items[key] = &answered{}
	}
	return a
}

func (a *answers) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		room := LongestOutput - len(a.line)
		if len(part) > room {
			a.overlong = true
		}
		a.line = append(a.line, part[:min(len(part), room)]...)
		if part[len(part)-1] == '\n' {
			a.endLine()
		}
	}
	return len(p), nil
}

// endLine parses the line that Write has gathered. It is also called at the end, so the last line needs no newline.
func (a *answers) endLine() {
	printed := a.line
	overlong := a.overlong
	line := bytes.TrimSpace(bytes.TrimPrefix(printed, []byte("\ufeff")))
	a.line = a.line[:0]
	a.overlong = false
	a.number++
	if len(line) == 0 && !overlong {
		return
	}
	fields, flaw := fieldsOf(line)
	// A log message without a newline may stand before the answer. The line is still flawed, but its key shows which item it was for.
	if at := bytes.IndexByte(line, '{'); at > 0 && !overlong {
		if behind, wrong := fieldsOf(line[at:]); wrong == "" {
			fields, flaw = behind, "has text before its JSON object; log to stderr"
		}
	}
	var key string
	named := json.Unmarshal(fields["key"], &key) == nil
	item := a.items[key]
	if item != nil && fields["counts"] != nil {
		item.counts = fields["counts"]
	}
	var answer *Answer
	switch {
	case overlong && item != nil:
		answer = &Answer{Err: ErrTooLong}
	case overlong:
		flaw = fmt.Sprintf("is longer than %d bytes", LongestOutput)
	case flaw != "": // the flaw that was found above stands
	case !named:
		flaw = `has no "key" that is a string`
	case item == nil:
		flaw = "has a key that is not in this batch"
	default:
		answer, flaw = answerOf(fields, a.mask)
	}
	if name := unknownField(fields); answer != nil && name != "" {
		_, _ = a.others.Write(printed) // so that the log has what is not stored
		// Another attempt would print the same, and be paid for again.
		if answer.Err == nil {
			answer = &Answer{Park: true, Err: fmt.Errorf(`its answer has the field %.40q, which would be lost; put it inside "result", or leave it out`, name)}
		}
	}
	switch {
	case answer == nil:
		_, _ = a.others.Write(printed) // it cannot fail
		a.reject(item, flaw, line)
	case item.Answer == nil:
		item.Answer = answer
		item.line = a.number
		item.isLate = a.isStopping.Load()
	case item.line > 0 && !answer.equals(item.Answer):
		item.Answer = &Answer{Err: fmt.Errorf("the command printed different answers for the item, in lines %d and %d", item.line, a.number)}
		item.line = 0
	}
}

// reject warns of a line that is no valid answer. It keeps the flaw, which becomes the reason of the failure for an item that gets no
// other answer.
func (a *answers) reject(item *answered, flaw string, line []byte) {
	flaw = fmt.Sprintf("line %d of the output %s", a.number, flaw)
	if item != nil {
		item.flaw = cmp.Or(item.flaw, flaw)
	} else {
		a.stray = cmp.Or(a.stray, flaw)
	}
	const shown = 1 << 10
	if len(line) > shown {
		line = append(bytes.ToValidUTF8(line[:shown], nil), "…"...)
	}
	_, _ = fmt.Fprintf(a.warnings, "warning: %s: %s\n", flaw, line) // it cannot fail
}

// unknownField returns a field of an answer that the worker has no use for, or "". The fields of the input lines are known, because a
// filter such as jq may pass them on.
func unknownField(fields map[string]json.RawMessage) (first string) {
	for name := range fields {
		switch name {
		case "key", "result", "error", "park", "retry_after", "value", "attempt", "lease", "needs", "note", "earlier_result", "earlier_input",
			"input_warnings", "input_gaps", "in_dir", "out_dir", "traceparent", "tracestate", "pause_worker", "counts":
		default:
			first = min(cmp.Or(first, name), name)
		}
	}
	return first
}

const notUTF8 = "is not UTF-8"

// flawError says what is wrong with an item's line.
type flawError string

func (e flawError) Error() string { return string(e) }

func (e flawError) Is(target error) bool {
	return target == ErrNotText && strings.HasSuffix(string(e), notUTF8)
}

// fieldsOf splits a JSON object into its fields. If the line has a flaw, it also returns the fields that come before the flaw, because
// they may name the item.
func fieldsOf(line []byte) (fields map[string]json.RawMessage, flaw string) {
	const notOneObject = "is not one JSON object; print one a line, as jq -c does, and log to stderr"
	if bytes.IndexByte(line, 0) >= 0 { // as in UTF-16
		return nil, "is not UTF-8, or contains a NUL"
	}
	if fields = plainFields(line); fields != nil {
		return fields, ""
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	if first, _ := decoder.Token(); first != json.Delim('{') || len(line) == 1 {
		return nil, notOneObject
	}
	invalid := func(err error) string {
		// A decoder that reads the line in one go knows better what it had expected than one that reads tokens.
		err = cmp.Or(json.NewDecoder(bytes.NewReader(line)).Decode(new(json.RawMessage)), err)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return "ends in the middle of its JSON object"
		}
		return fmt.Sprintf("is not valid JSON (%v); print it with a JSON encoder such as json.dumps, and without NaN", err)
	}
	for fields = map[string]json.RawMessage{}; decoder.More(); {
		token, err := decoder.Token()
		var value json.RawMessage
		if err == nil {
			err = decoder.Decode(&value)
		}
		if err != nil {
			return fields, invalid(err)
		}
		name, _ := token.(string) // the decoder has checked it
		if fields[name] != nil {
			return fields, fmt.Sprintf("has the field %.40q twice", name)
		}
		fields[name] = value
	}
	switch _, err := decoder.Token(); {
	case err != nil:
		return fields, invalid(err)
	case decoder.InputOffset() < int64(len(line)):
		return fields, notOneObject
	case !utf8.Valid(line):
		return fields, notUTF8
	}
	return fields, ""
}

// plainFields reads a flawless line much faster than a json.Decoder does. For other lines it returns nil.
func plainFields(line []byte) (fields map[string]json.RawMessage) {
	if json.Unmarshal(line, &fields) != nil || !utf8.Valid(line) {
		return nil
	}
	quotes := 2 * len(fields)
	for _, value := range fields {
		quotes += bytes.Count(value, []byte(`"`))
	}
	// If the line has more quotes than the parsed fields account for, a field may stand twice. The decoder must then read it.
	if quotes != bytes.Count(line, []byte(`"`)) {
		return nil
	}
	return fields
}

// answerOf reads the fields of a line. Many programs print every field, so null and false count as absent, except in the result.
func answerOf(fields map[string]json.RawMessage, mask Mask) (_ *Answer, flaw string) {
	given := func(name string) bool {
		value := string(fields[name])
		return value != "" && value != "null" && value != "false"
	}
	text := func(name string) (s string) {
		if given(name) && json.Unmarshal(fields[name], &s) != nil {
			return string(fields[name]) // a number, or a provider's error object
		}
		return s
	}
	answer := &Answer{Park: given("park")}
	result := fields["result"]
	hasResult := result != nil && string(result) != "null"
	// delay reads a field that holds a duration. It sets flaw if the field is malformed.
	delay := func(name string, forZero time.Duration) time.Duration {
		if text(name) == "" {
			return 0
		}
		d, err := units.ParseDelay(text(name))
		if err != nil || d < 0 {
			flaw = fmt.Sprintf(`has a %q that is neither seconds nor a duration such as "30s", nor an HTTP date`, name)
		}
		// With a result or "park", a delay of 0 is only a field that was not set. Otherwise it asks for the shortest delay, forZero.
		if hasResult || answer.Park {
			return d
		}
		return cmp.Or(d, forZero)
	}
	answer.RetryAfter, answer.PauseWorker = delay("retry_after", time.Millisecond), delay("pause_worker", time.Second)
	later := max(answer.RetryAfter, answer.PauseWorker)
	reason := startOf(mask.apply(text("error")))
	givesBack := answer.Park || later > 0
	fails := reason != "" || given("error") && !hasResult
	switch {
	case flaw != "":
		return nil, flaw
	case answer.Park && string(fields["park"]) != "true":
		return nil, `has a "park" that is neither true nor false`
	case answer.Park && later > time.Millisecond: // a "retry_after" of up to 1 ms counts as not set
		return nil, `has both "park" and "retry_after" or "pause_worker", which exclude each other`
	// Giving the item back would drop its result, perhaps for ever, so the line counts as flawed.
	case hasResult && reason == "" && givesBack:
		return nil, `has a "result" beside "park", "retry_after" or "pause_worker"; print those only with an "error"`
	case fails || givesBack:
		answer.Err = errors.New(cmp.Or(reason, "the command gave no reason"))
	case result == nil:
		return nil, `has neither "result" nor "error"`
	case len(result) > state.MaxValueBytes:
		answer.Err, answer.Draft = errTooLarge, result
	default:
		if code, _, why := board.CheckJSON(result); code != boardpb.Code_CODE_UNSPECIFIED {
			answer.Err = fmt.Errorf("the result is not JSON that a board accepts: %s", why)
		} else {
			answer.Result = result
		}
	}
	return answer, ""
}

// startOf makes one short, safe line of the start of an error's text, for the reason of a failure.
func startOf(text string) string {
	text = render.Safe(strings.Join(strings.Fields(string(dropTerminalCodes([]byte(joblog.LastDrawn(text))))), " "))
	if len(text) > reasonBytes {
		return strings.ToValidUTF8(text[:reasonBytes], "") + "…"
	}
	return text
}

func (a *Answer) equals(b *Answer) bool {
	sameOutcome := bytes.Equal(a.Result, b.Result) && fmt.Sprint(a.Err) == fmt.Sprint(b.Err)
	sameRetry := a.Park == b.Park && a.RetryAfter == b.RetryAfter && a.PauseWorker == b.PauseWorker
	return sameOutcome && sameRetry
}

// collect returns the answers. If some items have none, the error says why. ended is the error with which the command
// ended, or nil.
func (a *answers) collect(ended error) (map[string]Answer, error) {
	all := make(map[string]Answer, len(a.items))
	cutShort := false // the command failed after it had reported an item's counts, but no answer for it
	_, wasStopped := errors.AsType[*StoppedError](ended)
	for key, item := range a.items {
		mayBeAPart := wasStopped && item.isLate
		switch {
		case item.Answer != nil && !mayBeAPart:
			item.Counts = item.counts
			all[key] = *item.Answer
		// The command ended well, so the flaw is the cause. After a failure, the line was probably just cut short.
		case item.flaw != "" && ended == nil:
			all[key] = Answer{Err: workerlimit.AsFailedCheck(flawError(item.flaw)), Counts: item.counts}
		case len(item.counts) > 0 && ended != nil:
			all[key] = Answer{Err: ended, Counts: item.counts}
			cutShort = true
		}
	}
	const unanswered = "the command printed no answer for the item"
	switch {
	case len(all) == len(a.items):
		if exit, exited := errors.AsType[*ExitError](ended); exited && !cutShort {
			_, _ = fmt.Fprintf(a.warnings, "warning: the command ended with %d after it had answered every item; the answers count\n", exit.Status)
		}
		return all, nil
	case ended != nil:
		return all, ended
	case a.stray != "":
		return all, fmt.Errorf("%s, and %s", unanswered, a.stray)
	}
	return all, fmt.Errorf("%s; for each line of its input it must print %s", unanswered, answerForm)
}
