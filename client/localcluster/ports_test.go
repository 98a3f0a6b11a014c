package localcluster

import (
	"slices"
	"testing"
)

func TestAReservedPortGoesToNobodyElse(t *testing.T) {
	const n = 400 // two random choices of this size would share about 13 ports
	ours, reserved, err := reservePorts(n)
	if err != nil {
		t.Fatal(err)
	}
	defer reserved.release()
	theirs, err := FreePorts(n)
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range theirs {
		if slices.Contains(ours, port) {
			t.Errorf("port %d was given out twice", port)
		}
	}
}
