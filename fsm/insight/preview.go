package insight

import (
	"encoding/json"
	"strings"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

const previewBytes = 240

// Preview is a part of a text that fits into a row of a list.
type Preview struct {
	Text      string
	Bytes     uint64 // of the whole
	Truncated bool
}

// constant: an escaped backslash, or a run of escaped characters outside ASCII.
var jsonEscape = lazyregexp.New(`\\\\|(?:\\u(?:00[a-fA-F][[:xdigit:]]|0[1-9a-fA-F][[:xdigit:]]{2}|[1-9a-fA-F][[:xdigit:]]{3}))+`)

// ValuePreview is the start of a value's JSON. It decodes escaped characters outside ASCII, since many encoders write é as
// \u00e9.
func ValuePreview(value []byte) Preview {
	const escapedBytes = 6 * previewBytes // this much of the value always fills a preview
	text := string(value[:min(len(value), escapedBytes)])
	if strings.Contains(text, `\u`) {
		text = jsonEscape.ReplaceAllStringFunc(text, decodeEscapes)
	}
	return Preview{Text: strings.ToValidUTF8(text[:min(len(text), previewBytes)], ""), Bytes: uint64(len(value)),
		Truncated: len(text) > previewBytes || len(value) > escapedBytes}
}

func decodeEscapes(run string) (text string) {
	if run == `\\` || json.Unmarshal([]byte(`"`+run+`"`), &text) != nil {
		return run
	}
	return text
}

// ErrorPreview is the line that stands for an item's last error. Its Text is empty if there is no error.
func ErrorPreview(l *boardpb.Lease) Preview {
	if f, failed := lastFailure(l); failed {
		return reasonPreview(leaseinfo.WithReplacedInput(l, f.reason))
	}
	// A running item that gets here has no current failure. board.FailureOf would report one from before the item was retried.
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		return Preview{}
	}
	return reasonPreview(board.FailureOf(l))
}

// reasonPreview is the line that stands for a reason, or the end of that line.
func reasonPreview(reason string) Preview {
	line := attemptinfo.ReasonLine(reason)
	text := strings.ToValidUTF8(line[max(0, len(line)-previewBytes):], "")
	return Preview{Text: text, Bytes: uint64(len(reason)), Truncated: len(text) < len(strings.TrimSpace(reason))}
}
