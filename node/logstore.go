package node

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"raftboard/internal/testing/planted"
	"raftboard/node/wal"
)

// How a data directory keeps its log.
const (
	BoltLog    = "boltdb" // a bbolt file
	WALLog     = "wal"    // package wal
	defaultLog = WALLog   // of a new directory

	boltLogFile = "log.db"
	walDirName  = "wal"
)

// logFileName is where a kind of log lies in the directory of the raft state; "" for no kind.
func logFileName(kind string) string {
	switch kind {
	case BoltLog:
		return boltLogFile
	case WALLog:
		return walDirName
	}
	return ""
}

// closingLog is a log store that is open.
type closingLog interface {
	raft.LogStore
	io.Closer
	scrubbedLog
}

// openLog opens a log of a directory, or makes it where there was none. Its entries are checked when
// they are read: a bbolt file knows no checksums of its content, the other kind has its own.
func openLog(d *Dir, kind, path string, o wal.Options) (closingLog, error) {
	if kind == BoltLog {
		store, err := openBoltFile(d, path)
		if err != nil {
			return nil, err
		}
		file := &boltLog{dir: d, path: path, store: store}
		return sealedBolt{Sealed(file), file, file}, nil
	}
	return openWAL(d, path, o)
}

type sealedBolt struct {
	raft.LogStore
	io.Closer
	scrubbedLog
}

func openWAL(d *Dir, path string, o wal.Options) (closingLog, error) {
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, storeError(d.path, err)
	}
	files := wal.Files(wal.Dir(path))
	if planted.Bug("M11") {
		files = unsynced(files)
	}
	log, err := wal.Open(files, o)
	if errors.Is(err, wal.ErrDamaged) {
		return nil, &DirError{Dir: d.path, Cause: err, Hint: rejoinHint(d.Identity().NodeID),
			What: fmt.Sprintf("%s: %v", filepath.Join(raftDirName, filepath.Base(path)), err)}
	} else if err != nil {
		return nil, openError(d.path, path, err)
	}
	return log, nil
}
