package node

import (
	"slices"
	"testing"
)

func TestGarbageIsCollectedTwiceAfterALargePurgeAndNotDuringIt(t *testing.T) {
	var w shrinkWatch
	var collected []int
	for look, mib := range []uint64{100, 600, 590, 600, 400, 200, 200, 201, 202, 195, 195} {
		if w.needsCollection(mib<<20, mib<<20) {
			collected = append(collected, look)
		}
	}
	if !slices.Equal(collected, []int{6, 7}) {
		t.Errorf("it was collected at the looks %v", collected)
	}
}

func TestGarbageIsCollectedAgainWhileASnapshotHoldsThePurgedValues(t *testing.T) {
	w := shrinkWatch{peak: 600 << 20}
	var collected []int
	for look, mib := range []uint64{600, 600, 600, 600, 600, 600, 600, 0, 0, 0, 0} {
		if w.needsCollection(0, mib<<20) {
			collected = append(collected, look)
		}
	}
	if !slices.Equal(collected, []int{0, 1, 3, 6}) {
		t.Errorf("it was collected at the looks %v", collected)
	}
}
