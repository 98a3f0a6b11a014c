package queuetext

import "strings"

// YesOrNo returns true or false as JSON if the words of an answer say only that, and otherwise nil. A job's "if answer:" would take
// the text "no" for an approval. The dashboard has the same rule in actions/answer.js.
func YesOrNo(words string) []byte {
	switch strings.ToLower(strings.TrimRight(strings.TrimSpace(words), ".!")) {
	case "yes", "y", "true":
		return []byte("true")
	case "no", "n", "false":
		return []byte("false")
	}
	return nil
}
