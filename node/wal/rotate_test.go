package wal_test

import (
	"bytes"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"raftboard/node/wal"
	"raftboard/node/wal/waltest"
)

func TestAfterARotationACutRemovesEveryOlderByte(t *testing.T) {
	for name, c := range map[string]struct {
		lastBytes   int
		wantThrough uint64
	}{
		"the last entry moves":        {lastBytes: 10, wantThrough: 1},
		"the last entry is too large": {lastBytes: smallSegment / 2, wantThrough: 2},
	} {
		disk := waltest.New()
		log, err := wal.Open(disk.Start(), wal.Options{Segment: smallSegment})
		if err != nil {
			t.Fatal(err)
		}
		all := entries{{Index: 1, Data: []byte("secret")}, {Index: 2, Data: bytes.Repeat([]byte{1}, c.lastBytes)}}
		err = log.StoreLogs(all)
		through, rotateErr := log.Rotate(2)
		if err = errors.Join(err, rotateErr, all.is(log)); err != nil || through != c.wantThrough {
			t.Fatalf("%s: entries through %d stay behind: %v", name, through, err)
		}
		if log.AwaitRemoved() == nil {
			t.Errorf("%s: the old segment counts as removed before the cut", name)
		}
		err = errors.Join(log.DeleteRange(1, through), log.AwaitRemoved())
		if holds := disk.Holds("secret"); holds || errors.Join(err, all.without(1, through).is(log), log.Close()) != nil {
			t.Errorf("%s: %v; the text stays: %v", name, err, holds)
		}
	}
}

func TestARotationWithoutRoomLeavesTheLogWorking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		process := waltest.New().Start()
		log, err := wal.Open(fullFor{process, "0000000000000002.wal"}, wal.Options{Segment: smallSegment})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := log.Rotate(1); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("the rotation ends with %v", err)
		}
		if err := errors.Join(log.StoreLog(&raft.Log{Index: 1}), log.Close()); err != nil {
			t.Error(err)
		}
	})
}

// fullFor has no room for one file.
type fullFor struct {
	wal.Files
	name string
}

func (f fullFor) Open(name string) (wal.File, error) {
	if name == f.name {
		return nil, syscall.ENOSPC
	}
	return f.Files.Open(name)
}
