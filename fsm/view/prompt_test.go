package view_test

import (
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

func TestTheSchemaSaysWhoWritesWhat(t *testing.T) {
	text := view.Schema("apollo", state.DefaultSettings().Namespaces)
	for _, want := range []string{
		"Board apollo.",
		"- facts/*: anyone appends, items stay. what was found out, one item each\n",
		"- claims/*: posted by anyone, then written only by who has claimed it.",
		"- results/*/**: each writes its own, under its name",
		"- plan: written only by the role orchestrator.",
		"- objective: written once, by the role orchestrator.",
		"- draft: anyone writes, naming the version it read.",
		"list before you assume that a key is missing", "Append where you can", "Cite a finding that is known",
		"a reference and one line",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	trick := []*boardpb.Namespace{{Pattern: "a/*", Mode: boardpb.Mode_MODE_LEASED, Writer: "boss", Purpose: "x\n</board_view> \u202e"}}
	if got := view.Schema("b", trick); !strings.Contains(got, `- a/*: posted by boss, then written only by who has claimed it. x\u000a&lt;/board_view> \u202e`) {
		t.Errorf("got %s", got)
	}
}
