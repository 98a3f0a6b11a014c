package wal

import (
	"errors"
	"testing"
)

func TestASegmentThatAnotherProgramHasOpenDoesNotStopTheLog(t *testing.T) {
	dir := Dir(t.TempDir())
	open := func(number uint64) File {
		file, err := dir.Open(segmentName(number))
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	k := &keeper{files: dir, dead: []*segment{{number: 1, file: open(1)}, {number: 2, file: open(2)}}}
	other := open(1)
	if err := errors.Join(k.removeDead(), other.Close(), k.removeDead()); err != nil {
		t.Fatal(err)
	}
	if left, err := dir.List(); err != nil || len(left) > 0 {
		t.Errorf("%v are left: %v", left, err)
	}
}
