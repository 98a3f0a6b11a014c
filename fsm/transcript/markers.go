package transcript

import (
	"slices"
	"strings"
	"unicode"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A message can carry markers. A line that begins with a keyword such as !propose is a trace, which counts in a decision,
// and ^N cites message N. This file collects the citations, and the words that look like markers but have no effect, so
// that the board can refuse a vote that would not count, and warn of such a word in prose.

// A warning is stored with the answer, so it names only a few short words.
const (
	maxIgnoredWords = 4
	maxIgnoredBytes = 24
)

// markers is what the board finds in a message besides its traces.
type markers struct {
	cited   []uint64 // the messages that it rests on
	ignored []string // words that look like markers and have no effect
	inVotes []string // such words in lines that are meant as traces
	flags   uint64   // the board.Uncounted flags: what went beyond a limit or was not allowed
}

func (m *markers) spoilsMessage() bool { return m.flags != 0 || len(m.inVotes) > 0 }

// readMarkers finds the citations and the mistakes in a new message.
func readMarkers(x *state.Txn, said *boardpb.Posted) (found markers) {
	own := x.NextSequence()      // the number of the new message
	traceAt := map[uint64]bool{} // the offsets in the text at which a trace begins
	for _, t := range said.Sidecar.GetTraces() {
		traceAt[t.Offset] = true
	}
	seen := map[uint64]bool{} // the messages that must not be cited again
	plain := 0                // counts the citations in lines that are not traces
	state.EachSuperseded(said, func(n uint64) {
		seen[n] = true // a correction does not rest on what it retracts
		if !state.MaySupersede(said.Message, x.Message(n).GetMessage()) {
			found.flags |= board.UncountedRetraction
		}
	})
	eachLine(said.Message.Content, func(at int, line string) {
		start := skipSpace(line)
		isVote := isMeantAsTrace(line[start:])
		found.checkKeyword(line[start:], own, isVote)
		if isVote {
			found.checkPunctuation(line[start:])
		}
		isTrace := traceAt[uint64(at+start)]
		inLine := 0 // counts the citations in this line
		for word := range citationWords(line) {
			// n is the number of the cited message, or 0 if it is not less than own, the number of the new message.
			switch n, _ := earlier(word[1:], own); {
			case x.Message(n) == nil && x.RemovalOf(n) == nil:
				found.ignore(word, isVote)
			case seen[n]: // it is cited already, or retracted
			case isTrace && inLine == citeCap:
				found.flags |= board.UncountedCitations
			case !isTrace && plain == state.MaxCites:
				found.flags |= board.UncountedPlainCitations
			default:
				seen[n] = true
				found.cited = append(found.cited, n)
				inLine++
				if !isTrace {
					plain++
				}
			}
		}
	})
	return found
}

// citationWords yields the words of a line that are a caret and digits.
func citationWords(line string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		for word, rest := cutWord(line[skipSpace(line):]); word != ""; word, rest = cutWord(rest) {
			if word[0] != '^' {
				continue
			}
			// Only the form of the word matters here, so earlier gets 0 in place of a message's number.
			if _, isNumber := earlier(word[1:], 0); isNumber && !yield(word) {
				return
			}
		}
	}
}

// checkKeyword records an ignored word if a line begins like a trace but is not one, or lacks its topic. It also records each >N
// after the keyword whose N is not the number of an earlier message. own is the number of the new message.
func (m *markers) checkKeyword(line string, own uint64, isVote bool) {
	keyword, rest := cutWord(line)
	if !looksLikeKeyword(keyword) {
		return
	}
	const mostCites = 1 // only the kind and the topic of the trace matter here
	if t := traceOf(line, own, mostCites); t == nil || lacksTopic(t) {
		m.ignore(keyword, isVote)
	}
	// Go through the markers that directly follow the keyword: #topic, ^citation and >target.
	for word, rest := cutWord(rest); isMarker(word); word, rest = cutWord(rest) {
		if n, number := earlier(word[1:], own); word[0] == '>' && number && n == 0 {
			m.ignore(word, isVote)
		}
	}
}

// checkPunctuation records the words of a vote that would be a ^N or a >N but for the punctuation around them, as in "^12,".
// It adds no warning, because the answers below level 7 had none.
func (m *markers) checkPunctuation(line string) {
	_, rest := cutWord(line)
	inRun := true // a >N counts only among the markers that directly follow the keyword
	for word, rest := cutWord(rest); word != ""; word, rest = cutWord(rest) {
		inRun = inRun && isMarker(word)
		bare := strings.TrimRight(strings.TrimLeft(word, "(["), ")],.;:!?")
		isHiddenNumber := bare != word && isNumbered(bare)
		wouldCount := inRun || strings.HasPrefix(bare, "^")
		if isHiddenNumber && wouldCount {
			m.inVotes = withWord(m.inVotes, word[:min(len(word), maxIgnoredBytes)])
		}
	}
}

// isMeantAsTrace tells whether a line begins with a keyword, or with another !word and a #topic, ^N or >N. Other lines are prose or
// code, such as "!important: read this" and a notebook's "!ls > files.txt".
func isMeantAsTrace(line string) bool {
	keyword, rest := cutWord(line)
	next, _ := cutWord(rest)
	isTopic := len(next) > 1 && next[0] == '#'
	isKeyword := traceKind(keyword) != boardpb.TraceKind_TRACE_KIND_UNSPECIFIED
	isMistypedKeyword := looksLikeKeyword(keyword) && (isTopic || isNumbered(next))
	return isKeyword || isMistypedKeyword
}

// isNumbered tells whether a word has the form ^N or >N.
func isNumbered(word string) bool {
	if !isMarker(word) || word[0] == '#' {
		return false
	}
	_, isNumber := earlier(word[1:], 0)
	return isNumber
}

func isMarker(word string) bool { return word != "" && strings.Contains("#^>", word[:1]) }

// looksLikeKeyword tells whether a word begins with ! and an ASCII letter.
func looksLikeKeyword(word string) bool {
	name, found := strings.CutPrefix(word, "!")
	if !found || name == "" {
		return false
	}
	return name[0] <= unicode.MaxASCII && unicode.IsLetter(rune(name[0]))
}

func lacksTopic(t *boardpb.Trace) bool {
	return t.Topic == "" && (t.Kind == propose || t.Kind == support)
}

func (m *markers) ignore(word string, isVote bool) {
	word = strings.Map(func(c rune) rune {
		if c <= ' ' || c > '~' {
			return '?'
		}
		return c
	}, word[:min(len(word), maxIgnoredBytes)])
	m.ignored = withWord(m.ignored, word)
	if isVote {
		m.inVotes = withWord(m.inVotes, word)
	}
}

func withWord(words []string, word string) []string {
	if len(words) == maxIgnoredWords || slices.Contains(words, word) {
		return words
	}
	return append(words, word)
}

// addCitations adds the messages that the text cites with ^N to message.Cites, beside the citations that the post lists
// explicitly.
func (m *markers) addCitations(x *state.Txn, message *boardpb.Message) *boardpb.Result {
	var refs []string
	for _, n := range m.cited {
		refs = append(refs, state.MessageKey(n))
	}
	refs, r := board.ResolveCites(x, refs)
	has := map[string]bool{}
	for _, ref := range message.Cites {
		has[ref] = true
	}
	for _, ref := range refs {
		if !has[ref] {
			has[ref] = true
			message.Cites = append(message.Cites, ref)
		}
	}
	return r
}

// retractFirstOnly makes each !supersede retract only the message of its first ^N. Any further ^N are the grounds for the
// retraction. If the first ^N is not an earlier message, the trace is dropped, so that a typing error does not retract the
// grounds.
func retractFirstOnly(traces []*boardpb.Trace, content string, own uint64) []*boardpb.Trace {
	return slices.DeleteFunc(traces, func(t *boardpb.Trace) bool {
		if t.Kind != supersede {
			return false
		}
		t.Cites = t.Cites[:1]
		line, _, _ := strings.Cut(content[t.Offset:], "\n")
		for word := range citationWords(line) {
			n, _ := earlier(word[1:], own)
			return n == 0 // the first citation decides
		}
		return false
	})
}
