package transcript

import (
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	traceCap = state.MaxTraces     // traces of one message that count
	citeCap  = state.MaxTraceCites // messages that one of them cites
)

// Traces are the lines of a message that take part in a deliberation, in reading order (SPEC
// TR-11). sequence is the message's own: it can only speak of earlier ones.
func Traces(content string, sequence uint64) (all []*boardpb.Trace) {
	return tracesCiting(citeCap, content, sequence)
}

func tracesCiting(most int, content string, sequence uint64) (all []*boardpb.Trace) {
	eachLine(content, func(at int, line string) {
		start := skipSpace(line)
		if t := traceOf(line[start:], sequence, most); t != nil {
			t.Offset = uint64(at + start)
			all = append(all, t)
		}
	})
	return all
}

// traceOf reads "!kind [#topic] [>target] [^cite …] text", or is nil. Topic and target count only
// in the unbroken run of markers behind the kind, or "see issue #42" would name a topic; citations
// count anywhere in the line.
func traceOf(line string, own uint64, mostCites int) *boardpb.Trace {
	word, rest := cutWord(line)
	kind := traceKind(word)
	if kind == boardpb.TraceKind_TRACE_KIND_UNSPECIFIED {
		return nil
	}
	t := &boardpb.Trace{Kind: kind}
	for inRun := true; rest != ""; {
		word, behind := cutWord(rest)
		n, number := earlier(word[1:], own)
		switch {
		case word[0] == '^' && number:
			if n > 0 && len(t.Cites) < mostCites && !slices.Contains(t.Cites, n) {
				t.Cites = append(t.Cites, n)
			}
		case !inRun:
		case word[0] == '>' && number:
			if t.Target == 0 {
				t.Target = n
			}
		case word[0] == '#' && len(word) > 1:
			if t.Topic == "" {
				t.Topic = word[1:]
			}
		default:
			inRun = false
			t.Text = strings.TrimRight(rest, " \t\v\f\r")
		}
		rest = behind
	}
	if !counts(t) {
		return nil
	}
	return t
}

// counts tells whether a trace says enough to count: one that does not is none (SPEC TR-13).
func counts(t *boardpb.Trace) bool {
	switch t.Kind {
	case boardpb.TraceKind_TRACE_KIND_REFUTE:
		return t.Topic != "" && len(t.Cites) > 0
	case boardpb.TraceKind_TRACE_KIND_DEFER:
		return t.Topic != ""
	case boardpb.TraceKind_TRACE_KIND_SUPERSEDE:
		return len(t.Cites) > 0
	}
	return true
}

// traceKind is the kind that a word such as "!support" names.
func traceKind(word string) boardpb.TraceKind {
	switch word {
	case "!propose":
		return boardpb.TraceKind_TRACE_KIND_PROPOSE
	case "!support":
		return boardpb.TraceKind_TRACE_KIND_SUPPORT
	case "!object":
		return boardpb.TraceKind_TRACE_KIND_OBJECT
	case "!refute":
		return boardpb.TraceKind_TRACE_KIND_REFUTE
	case "!evidence":
		return boardpb.TraceKind_TRACE_KIND_EVIDENCE
	case "!question":
		return boardpb.TraceKind_TRACE_KIND_QUESTION
	case "!commit":
		return boardpb.TraceKind_TRACE_KIND_COMMIT
	case "!defer":
		return boardpb.TraceKind_TRACE_KIND_DEFER
	case "!supersede":
		return boardpb.TraceKind_TRACE_KIND_SUPERSEDE
	}
	return boardpb.TraceKind_TRACE_KIND_UNSPECIFIED
}

// earlier reads the number of an earlier message. number tells that it is one in digits; n is 0 for
// one that no earlier message has.
func earlier(digits string, own uint64) (n uint64, number bool) {
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || n >= own {
		return 0, true
	}
	return n, true
}
