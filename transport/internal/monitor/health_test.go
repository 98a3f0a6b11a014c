package monitor

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport/internal/member"
)

func TestProbesOfANodeThatHangsShareOneLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l sharedProbe
		var begun atomic.Int32
		hang := make(chan struct{})
		check := func() {
			begun.Add(1)
			<-hang
		}
		failed := make(chan error, 20)
		for range 10 { // ten probes at once, and ten later
			go func() { failed <- l.within(applyStuck, check) }()
		}
		time.Sleep(time.Minute)
		for range 10 {
			go func() { failed <- l.within(applyStuck, check) }()
		}
		for range 20 {
			if err := <-failed; err == nil {
				t.Error("a node that hangs counts as alive")
			}
		}
		if n := begun.Load(); n != 1 {
			t.Errorf("%d looks wait for a node that hangs", n)
		}
		close(hang)
		synctest.Wait()
		if err := l.within(applyStuck, func() { begun.Add(1) }); err != nil || begun.Load() != 2 {
			t.Errorf("when the node answers again: %v after %d looks", err, begun.Load())
		}
	})
}

func TestANodeThatRestoresSaysHowFarItIs(t *testing.T) {
	s := &member.Local{Identity: func() (string, string) { return "id", "name" }, Leaving: make(chan struct{})}
	s.Reading("restoring a snapshot", 43)
	if got := s.Ready(); got == nil || got.Error() != "this node is starting: it restores its state from disk (restoring a snapshot: 43 %)" {
		t.Errorf("it says: %v", got)
	}
	s.Reading("restoring a snapshot", 100)
	if got := s.Ready(); got == nil || got.Error() != "this node is starting: it restores its state from disk" {
		t.Errorf("when it is over it says: %v", got)
	}
}
