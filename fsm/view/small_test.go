package view_test

import (
	"strings"
	"testing"

	"raftboard/fsm/view"
)

func TestASmallBudgetKeepsWorkingAsTheBoardGrows(t *testing.T) {
	r := newRig(t)
	for items := 1; items <= 1000; items++ {
		r.append("w", "facts/a", "1")
		if items != 1 && items != 10 && items != 1000 {
			continue
		}
		for _, nonce := range []string{"", strings.Repeat("n", 64)} {
			for limit := uint32(view.MinTokens); limit <= view.FullTokens; limit++ {
				q := facts(limit)
				q.Nonce = nonce
				if limit%2 == 0 {
					q.Pinned = q.Subscribe
				}
				v := r.render(q) // fails on a refusal, and above the budget
				fenced := strings.HasPrefix(v.Text, "<board_view")
				if len(v.Shown)+v.NotShown != items || strings.Contains(v.Text, "not shown") != (v.NotShown > 0) ||
					!fenced && (len(v.Shown) > 0 || limit == view.FullTokens) {
					t.Fatalf("%d items in %d tokens: %+v", items, limit, v)
				}
			}
		}
	}
	if got := r.render(facts(view.MinTokens)).Text; got != "(1000 not shown)" {
		t.Errorf("the smallest view is %q", got)
	}
}
