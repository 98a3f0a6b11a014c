package node

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/hashicorp/raft"
)

// steadyBytes of a snapshot are on their way to the disk at once. Without it the kernel gathers
// hundreds of megabytes, and then every write to the log waits until they are out.
const steadyBytes = 4 << 20

// steadySnapshots writes the files of the library's store in a steady stream.
type steadySnapshots struct {
	raft.SnapshotStore
	dir string
}

func (s steadySnapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, tr raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, conf, confIndex, tr)
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(s.dir, sink.ID()+".tmp", "state.bin"), os.O_WRONLY, 0) // what the library writes to
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return &steadySink{SnapshotSink: sink, store: s, file: file}, nil
}

type steadySink struct {
	raft.SnapshotSink
	store  steadySnapshots
	file   *os.File
	behind int // bytes that were not synced
}

func (s *steadySink) Write(b []byte) (int, error) {
	n, err := s.SnapshotSink.Write(b)
	if s.behind += n; err == nil && s.behind >= steadyBytes {
		s.behind = 0
		err = s.file.Sync()
	}
	return n, err
}

func (s *steadySink) Close() error {
	released, closed := s.release(), s.SnapshotSink.Close()
	if runtime.GOOS == "windows" {
		closed = s.store.finishDespiteReaders(s.ID(), closed)
	}
	return errors.Join(closed, released)
}

func (s *steadySink) Cancel() error { return errors.Join(s.release(), s.SnapshotSink.Cancel()) }

// release comes first, because Windows cannot rename or remove a directory with an open file.
// It may come twice: raft closes a sink behind the state machine that closed it.
func (s *steadySink) release() error {
	if err := s.file.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}
