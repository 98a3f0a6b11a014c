package fsm

import (
	"fmt"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Readers take no locks, so what a View shows may not change under them: it adds up to its digest while
// keys are overwritten, versions are given up and events go over into bytes.
func TestAViewAddsUpWhileTheStateGoesOn(t *testing.T) {
	r := newRig(t)
	r.do(on("w1", "", 0, appendOf("facts/a", "1")))
	r.settings(&boardpb.BoardSettings{HistoryVersions: 3})
	loop := r.open("w1", "n")
	var readers sync.WaitGroup
	done := make(chan struct{})
	for range 2 {
		readers.Go(func() {
			for {
				if why := addsUp(r.fsm.View().Board("default")); why != "" {
					t.Error(why)
					return
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	for seq := uint64(1); seq < 6000; {
		var entry []*boardpb.Command
		for range 20 {
			c := on("w1", loop, seq, setOf(fmt.Sprintf("results/w1/k%d", seq%300), fmt.Sprint(seq), 0))
			c.GetSet().Overwrite, c.Floor = true, seq-min(seq-1, 5)
			entry = append(entry, c)
			seq++
		}
		r.fsm.Apply(r.entry(entry...))
	}
	close(done)
	readers.Wait()
}

func addsUp(b *state.Board) string {
	items := 0
	b.NewestFirst(func(c state.Current) bool {
		if now := b.Key(c.Entry.Key).Newest(); proto.Equal(now, c.Entry) {
			items++
		}
		return true
	})
	if keys := int(b.Head().GetKeys()); items != keys {
		return fmt.Sprintf("rev %d: %d items of %d keys", b.Rev(), items, keys)
	}
	fold := state.NewReplay()
	if err := b.Export(fold.Take); err != nil {
		return err.Error()
	}
	again, err := fold.Board("default")
	if err != nil || again.Digest() != b.Digest() {
		return fmt.Sprintf("rev %d: what is exported does not add up (%v)", b.Rev(), err)
	}
	return ""
}
