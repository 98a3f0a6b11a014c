package board

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Some markers of a message (!propose, ^N, @name) may have no effect, because they are malformed or too many. This file words the
// refusal of such a message, and the warning about prose that only looks like a marker.

// FieldUncounted begins Result.Field if some markers of a message have no effect. Result.Got then holds the Uncounted flags below.
const FieldUncounted = state.FieldUncounted

// UncountedField lists the ignored words in a Result.Field, so that the answer to a retry can name them too.
func UncountedField(words []string) string {
	return strings.Join(append([]string{FieldUncounted}, words...), " ")
}

// These flags say which parts of a message have exceeded their limits. The last one says that the author tried to retract a
// message and was not allowed to. A trace is a deliberation line, such as one with !propose.
const (
	UncountedTraces = 1 << iota
	UncountedCitations
	UncountedMentions
	UncountedPlainCitations
	UncountedRetraction
)

func explainUncounted(r *boardpb.Result) {
	var parts []string
	if r.Got&UncountedTraces != 0 {
		parts = append(parts, fmt.Sprintf("the first %d deliberation lines", state.MaxTraces))
	}
	if r.Got&UncountedCitations != 0 {
		parts = append(parts, fmt.Sprintf("the first %d citations of a line", state.MaxTraceCites))
	}
	if r.Got&UncountedMentions != 0 {
		parts = append(parts, fmt.Sprintf("the first %d names mentioned", state.MaxMentions))
	}
	if r.Got&UncountedPlainCitations != 0 {
		parts = append(parts, fmt.Sprintf("the first %d citations outside deliberation lines", state.MaxCites))
	}
	var problems []string
	if len(parts) > 0 {
		problems = []string{"only " + strings.Join(parts, " and ") + " count"}
	}
	if r.Got&UncountedRetraction != 0 {
		problems = append(problems, "!supersede retracts only your own messages (a supervisor's retracts anybody's), and only on the same desk")
	}
	// The first word is FieldUncounted itself.
	for _, word := range strings.Fields(r.Field)[1:] {
		problems = append(problems, word+" "+whyIgnored(word))
	}
	const asText = ", or put text that is no vote or mention between two lines of ```"
	switch isPosted, isTooMuch := r.Outcome == boardpb.Outcome_OUTCOME_OK, len(parts) > 0; {
	case isPosted && isTooMuch:
		r.Message, r.Hint = r.Key+" was posted, but ", "post the rest in another message"
	case isPosted:
		r.Message, r.Hint = r.Key+" was posted, but ", "post a corrected message if you meant it to count"
	case isTooMuch:
		r.Message, r.Hint = "the message was not posted, because ", "split it"+asText
	default:
		r.Message, r.Hint = "the message was not posted, because ", "correct that line"+asText
	}
	r.Message += strings.Join(problems, "; ")
}

func whyIgnored(word string) string {
	switch word {
	case "!propose", "!support", "!defer":
		return "needs a #topic directly after it"
	case state.ErasedText:
		return "had no effect"
	case "!refute":
		return "needs a #topic and a ^N as its grounds"
	case "!supersede":
		return "needs the ^N of the message to retract"
	}
	if word[0] == '!' {
		return "is not a keyword (!propose !support !object !refute !evidence !question !commit !defer !supersede)"
	}
	if strings.ContainsAny(word, "()[],.;:!?") {
		return "counts only if no punctuation touches it"
	}
	return "names no earlier message"
}
