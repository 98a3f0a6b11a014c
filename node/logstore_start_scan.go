package node

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// skimmingLog is a log that checked all its entries when it was opened, and can read one without a command's data.
type skimmingLog interface {
	Skim(index uint64, entry *raft.Log) (dataBytes int, err error)
}

// startScan speeds up a start. Raft then reads all entries after the snapshot in order, only to find the configurations, and
// later reads each again to apply it. startScan recognises the reads of that first pass, so that they can skip the data of
// commands.
type startScan struct {
	log  skimmingLog // nil if the log cannot skip data
	next atomic.Uint64
	last uint64
}

// expect announces the pass. The next reader of the log must be raft.
func (s *startScan) expect(log raft.LogStore, snapshot uint64) (err error) {
	s.log, _ = log.(skimmingLog)
	s.next.Store(snapshot + 1)
	s.last, err = log.LastIndex()
	return err
}

// takes tells whether a read is the next one of the pass.
func (s *startScan) takes(index uint64) bool {
	return s.log != nil && index <= s.last && s.next.CompareAndSwap(index, index+1)
}
