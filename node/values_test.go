package node

import (
	"slices"
	"testing"
)

func TestGarbageIsCollectedTwiceAfterALargePurgeAndNotDuringIt(t *testing.T) {
	var w shrinkWatch
	var collected []int
	for look, mib := range []uint64{100, 600, 590, 600, 400, 200, 200, 201, 202, 195, 195} {
		if w.needsCollection(mib << 20) {
			collected = append(collected, look)
		}
	}
	if !slices.Equal(collected, []int{6, 7}) {
		t.Errorf("it was collected at the looks %v", collected)
	}
}
