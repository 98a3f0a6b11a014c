package node

import (
	"encoding/binary"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/internal/platform"
)

// keyScrubbed is the key of the scrubRecord in the stable store.
const keyScrubbed = "Scrubbed"

// scrubRecord describes a finished scrub. Its fields are stored in this order.
type scrubRecord struct {
	Index            uint64
	BeganMs, EndedMs int64
}

// readScrubRecord returns the zero record if there is none that can be read, which costs only another scrub.
func readScrubRecord(stable raft.StableStore) (record scrubRecord) {
	stored, err := stable.Get([]byte(keyScrubbed))
	if err != nil || len(stored) != binary.Size(record) {
		return scrubRecord{}
	}
	_, _ = binary.Decode(stored, binary.BigEndian, &record) // it fails only for too few bytes
	return record
}

func (r scrubRecord) save(stable raft.StableStore) error {
	stored, _ := binary.Append(nil, binary.BigEndian, r) // it fails only for a type without a fixed size
	return stable.Set([]byte(keyScrubbed), stored)
}

// loadScrubRecord comes before raft starts. A scrub leaves a snapshot from its index on, and none from before. If the directory
// looks otherwise, then somebody has put files back, or an older release has installed an older snapshot, and the record is void.
func (n *Node) loadScrubRecord(s Stores) {
	n.scrubber.stable = s.Stable
	record := readScrubRecord(s.Stable)
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) == 0 || record.Index == 0 {
		return
	}
	for _, snapshot := range snapshots {
		if snapshot.Index < record.Index {
			return
		}
	}
	n.scrubber.cleared = record
	n.scrubber.state.Store(&ScrubState{Index: record.Index, At: time.UnixMilli(record.EndedMs)})
}

// saveScrubRecord survives a full volume. Any other error ends the node, because its votes lie in the same store (RAFT P17).
func (n *Node) saveScrubRecord(record scrubRecord) (full error) {
	err := n.sentinel.call("record a scrub", 0, func() error {
		err := record.save(n.scrubber.stable)
		if platform.IsDiskFull(err) {
			full, err = err, nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return full
}
