package view

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Schema is a board's namespace table as text for the prompt of an agent, with the rules of
// reading and writing (SPEC BB-6). The server enforces who writes what; the text only saves
// an agent from being refused. Purposes are the operator's words, made harmless all the same.
func Schema(board string, namespaces []*boardpb.Namespace) string {
	var out strings.Builder
	fmt.Fprintf(&out, "Board %s. Keys, who writes them, and what for:\n", board)
	for _, ns := range namespaces {
		fmt.Fprintf(&out, "- %s: %s.", ns.GetPattern(), howWritten(ns))
		if ns.GetPurpose() != "" {
			fmt.Fprintf(&out, " %s", harmlessText(ns.Purpose).text)
		}
		out.WriteString("\n")
	}
	out.WriteString(`Other keys are refused.
Rules:
- Read first, and list before you assume that a key is missing.
- Append where you can. Write with the version you read only where a draft is shared; after a conflict read again, merge, and write again.
- Cite a finding that is known instead of repeating it: add "cites":["key@version"] to the write. A reference in the text is no citation.
- Hand over a reference and one line, not the content.
`)
	return out.String()
}

func howWritten(ns *boardpb.Namespace) string {
	writer := "anyone"
	if role, is := strings.CutPrefix(ns.GetWriter(), "role:"); is {
		writer = "the role " + role
	} else if ns.GetWriter() != "" {
		writer = ns.Writer
	}
	switch ns.GetMode() {
	case boardpb.Mode_MODE_APPEND:
		return "anyone appends, items stay"
	case boardpb.Mode_MODE_OWNED:
		return "each writes its own, under its name in place of the first *"
	case boardpb.Mode_MODE_LEASED:
		return "posted by " + writer + ", then written only by who has claimed it"
	case boardpb.Mode_MODE_SINGLE:
		return "written only by " + writer
	case boardpb.Mode_MODE_SHARED:
		return "anyone writes, naming the version it read"
	case boardpb.Mode_MODE_ONCE:
		return "written once, by " + writer
	}
	return "of a mode this binary does not know"
}
