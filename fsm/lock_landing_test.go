package fsm

import "testing"

func TestAPlaceInALandingLineIsReportedAsTheLine(t *testing.T) {
	const line = ".git/landing/agents"
	for _, c := range []struct {
		level               uint32
		held, wanted, named string
	}{
		{5, line + "/a", line, line},
		{4, line + "/a", line, line + "/a"},
		{5, ".git", line, ".git"},
		{5, "src/a", "src", "src/a"},
	} {
		r := newTextRig(t, c.level)
		r.do(on("w1", r.open("w1", "a"), 1, r.command(`lock_paths {paths: %q}`, c.held)))
		got := r.do(on("w2", r.open("w2", "b"), 1, r.command(`lock_paths {paths: %q}`, c.wanted)))
		if got.Holder != "w1" || len(got.Locks) != 1 || got.Locks[0].Path != c.named {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
