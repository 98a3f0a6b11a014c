package nodetest

import (
	"bytes"
	"slices"
)

// The methods of node.ScrubStore. Memory keeps nothing of a deleted entry, and no copies.

func (s *store) RotateLog(from uint64) (uint64, error) { return from - 1, nil }
func (s *store) DropCutEntries() error                 { return nil }
func (s *store) RemoveCopies(bool) error               { return nil }

func (s *store) SnapshotIDs() (ids []string, _ error) {
	metas, err := s.List()
	for _, meta := range metas {
		ids = append(ids, meta.ID)
	}
	return ids, err
}

func (s *store) RemoveSnapshots(ids []string) error {
	for _, id := range ids {
		err := s.d.write(s.gone, func(c *content) func(*content) {
			c.snaps = slices.DeleteFunc(c.snaps, func(snap *snapshot) bool { return snap.meta.ID == id })
			return nil
		}, nil)
		if err != nil {
			return err
		}
	}
	return nil
}

// Holds tells whether a text is in the log or in a snapshot.
func (d *Disk) Holds(text string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, entry := range d.now.log {
		if bytes.Contains(entry.Data, []byte(text)) {
			return true
		}
	}
	return slices.ContainsFunc(d.now.snaps, func(snap *snapshot) bool { return bytes.Contains(snap.data, []byte(text)) })
}
