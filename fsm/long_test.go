//go:build long

package fsm

import (
	"encoding/json"
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// SPEC 3.7-8: eight writers make 1,000 writes each to keys of their own of one phase, and read
// nothing but the answers to their own writes. Each makes one version, and none takes a key away.
func TestEightThousandWritesOfDistinctKeysAreEightThousandVersions(t *testing.T) {
	t.Parallel()
	const writers = 8
	each := 1000
	if RaceEnabled {
		each = 100
	}
	r := newRig(t)
	r.definePhases("research")
	var read [writers]uint64
	for i := range each {
		var round []*boardpb.Command // of one entry of the log, so all but the first are merged
		for w := range writers {
			key := fmt.Sprintf("%c%03d", 'a'+w, i)
			patch := fmt.Appendf(nil, `{"%s":%d}`, key, w)
			round = append(round, on(fmt.Sprintf("w%d", w), "", 0, &boardpb.Command{Op: &boardpb.Command_PhaseWrite{
				PhaseWrite: &boardpb.PhaseWrite{Phase: "research", Patch: patch, VersionRead: &read[w]}}}))
		}
		for w, got := range r.fsm.Apply(r.entry(round...)).(*Applied).Results {
			if read[w] = got.Version; got.Outcome != boardpb.Outcome_OUTCOME_OK || got.Version != uint64(i*writers+w+1) {
				t.Fatalf("writer %d, write %d: %v", w, i, got)
			}
		}
	}
	b := r.fsm.View().Board("default")
	var data map[string]int
	if err := json.Unmarshal(b.PhaseData("research", b.Phase("research").Version).Data, &data); err != nil {
		t.Fatal(err)
	}
	for w := range writers {
		for i := range each {
			if got, there := data[fmt.Sprintf("%c%03d", 'a'+w, i)]; !there || got != w {
				t.Errorf("write %d of writer %d is lost", i, w)
			}
		}
	}
	if len(data) != writers*each || b.Phase("research").Version != uint64(writers*each) {
		t.Errorf("%d keys at version %d", len(data), b.Phase("research").Version)
	}
}
