package node

import (
	"testing"
	"time"
)

func TestAnEntryHoldsNoMoreStepsThanCommandsMayWait(t *testing.T) {
	q := newQueue()
	for range 100 {
		if err := q.push(&proposal{data: make([]byte, 256*10), steps: 256}, false); err != nil {
			t.Fatal(err)
		}
	}
	if batch, _ := q.take(time.Now()); len(batch)*256 != maxQueued {
		t.Errorf("one entry took %d batches of 256 steps", len(batch))
	}
}
