package node

import (
	"errors"
	"os"
	"path/filepath"

	"raftboard/internal/platform"
	"raftboard/node/wal"
)

// The reserve is a file of zeros that a node deletes when its volume is full. It can then start, store a purge in a new
// segment of its log, and apply the writes that were under way.
const (
	reserveFileName = "reserve"
	reserveBytes    = 2 * wal.DefaultSegment
	// Where the file system cannot allocate space, the reserve is written in steps of this size, one a second, so that the log
	// never waits long for the disk.
	reserveStep = 2 << 20
	reserveFrom = wal.DefaultSegment // with fewer live bytes there is no reserve, because a purge would free too little
)

func (s Stores) reservePath() string { return filepath.Join(s.raftDir, reserveFileName) }

// growReserve is called once a second while the node has space.
func (n *Node) growReserve() error {
	if !n.stores.onDisk || n.fsm.View().StateBytes() < reserveFrom {
		return nil
	}
	n.space.files.Lock()
	defer n.space.files.Unlock()
	if info, err := os.Stat(n.stores.reservePath()); err == nil && info.Size() >= reserveBytes {
		return nil
	}
	file, err := os.OpenFile(n.stores.reservePath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	if err = platform.Allocate(file, reserveBytes); errors.Is(err, errors.ErrUnsupported) {
		_, err = file.Write(make([]byte, reserveStep))
	}
	return errors.Join(err, file.Sync(), file.Close())
}

func (n *Node) dropReserve() {
	if !n.stores.onDisk {
		return
	}
	n.space.files.Lock()
	defer n.space.files.Unlock()
	if err := os.Remove(n.stores.reservePath()); err == nil {
		n.log.Warn("the volume is full, so this node uses the space that it had set aside", "directory", n.stores.Where, "hint", spaceHint)
	} else if !errors.Is(err, os.ErrNotExist) {
		n.log.Warn("the space that was set aside cannot be freed", "error", err)
	}
}
