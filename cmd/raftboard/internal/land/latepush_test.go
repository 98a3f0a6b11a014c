package land

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestARefusedMergeIsTriedAgainAfterAPushOrFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := &refusedMerge{tip: "a", head: "b", at: time.Now()}
		stands := func(tipCommit, head string) bool {
			return refused.standsFor(view{tip: tip{Commit: tipCommit}, head: head})
		}
		time.Sleep(4 * time.Minute)
		if !stands("a", "b") || stands("a", "c") || stands("c", "b") {
			t.Error("the refusal must stand for the same merge, and for no other")
		}
		time.Sleep(time.Minute)
		if stands("a", "b") {
			t.Error("the refusal still stands")
		}
	})
}
