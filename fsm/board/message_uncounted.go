package board

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A message is always posted whole, but some of its markers (!propose, ^N, @name) may have no effect, because they are
// malformed or too many. This file words the warning that the answer then carries.

// FieldUncounted begins Result.Field if a message was posted, but some of its markers had no effect. Result.Got then holds the
// Uncounted flags below. The ignored words follow in Result.Field, so that the answer to a retry can list them too.
const FieldUncounted = "uncounted"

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
	r.Hint = "post a corrected message if you meant it to count"
	if len(parts) > 0 {
		problems = []string{"only " + strings.Join(parts, " and ") + " count"}
		r.Hint = "post the rest in another message"
	}
	if r.Got&UncountedRetraction != 0 {
		problems = append(problems, "!supersede retracts only your own messages (a supervisor's retracts anybody's), and only on the same desk")
	}
	// The first word is FieldUncounted itself.
	for _, word := range strings.Fields(r.Field)[1:] {
		problems = append(problems, word+" "+whyIgnored(word))
	}
	r.Message = r.Key + " was posted, but " + strings.Join(problems, "; ")
}

func whyIgnored(word string) string {
	switch word {
	case "!propose", "!support", "!defer":
		return "needs a #topic directly after it"
	case "!refute":
		return "needs a #topic and a ^N as its grounds"
	case "!supersede":
		return "needs the ^N of the message to retract"
	}
	if word[0] == '!' {
		return "is not a keyword (!propose !support !object !refute !evidence !question !commit !defer !supersede)"
	}
	return "names no earlier message"
}
