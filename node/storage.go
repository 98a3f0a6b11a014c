package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"raftboard/internal/platform"
	"raftboard/internal/testing/planted"
	"raftboard/node/valuefile"
	"raftboard/node/wal"
)

const (
	snapshotsKept = 3               // RAFT P21
	lockTimeout   = 2 * time.Second // a second process gets an error instead of hanging
	logCacheSize  = 128             // entries; 64 MiB at the very most
)

// Stores are where a node keeps its raft state. Open wraps them with the guards of this
// package, so tests may pass stores of their own.
type Stores struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Mark      MarkStore    // nil: the node does not know after a restart what was committed
	Close     func() error // may be nil
	// Free answers the bytes that are free on the volume; nil: space is not watched.
	Free  func() (uint64, error)
	Where string // the directory, for messages
	// Values is an empty store for the large values of the state; nil: they stay in memory.
	Values *valuefile.Store
	Scrub  ScrubStore // nil: the node never scrubs

	raftDir string // where OpenStores found the files; "" for other stores
	onDisk  bool   // raftDir is not in memory
}

// boltOptions are the tuned options of both bolt files. NoSync is not among them and never
// will be (RAFT P19, P20).
func boltOptions(path string) raftboltdb.Options {
	return raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout: lockTimeout, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
			NoGrowSync: planted.Bug("M11"),
		},
		NoSync:                  planted.Bug("M11"),
		MsgpackUseNewTimeFormat: newTimeFormat,
	}
}

// OpenStores opens the raft state of a data directory, or makes it on the first start. State
// that was there once and is not there now is an error: a voter that forgot its votes could
// vote twice.
func OpenStores(d *Dir, logger hclog.Logger) (Stores, error) {
	if logger == nil {
		logger = hclog.NewNullLogger()
	}
	base := filepath.Join(d.path, raftDirName)
	id := d.Identity()
	logFile, stableFile := filepath.Join(base, logFileName(id.LogStore)), filepath.Join(base, stableFileName)
	if id.HasState {
		for _, f := range []string{logFile, stableFile} {
			if _, err := os.Stat(f); err != nil {
				return Stores{}, &DirError{Dir: d.path,
					What: fmt.Sprintf("the raft state of this node is incomplete: %v", err),
					Hint: rejoinHint(id.NodeID)}
			}
		}
	}
	if err := os.MkdirAll(base, 0o700); err != nil {
		return Stores{}, storeError(d.path, err)
	}
	stable, err := openBoltFile(d, stableFile)
	if err != nil {
		return Stores{}, err
	}
	var snaps *aheadSnapshots
	var snapsErr error
	var beside sync.WaitGroup
	beside.Go(func() { snaps, snapsErr = openSnapshots(base, logger) })
	logs, err := openLog(d, id.LogStore, logFile, wal.Options{Existing: id.HasState, Progress: new(reportLogCheck(logger))})
	beside.Wait()
	if err != nil {
		if snapsErr == nil {
			err = errors.Join(err, snaps.Close())
		}
		return Stores{}, errors.Join(err, stable.Close())
	}
	if snapsErr != nil {
		return Stores{}, errors.Join(storeError(d.path, snapsErr), logs.Close(), stable.Close())
	}
	closeAll := func() error { return errors.Join(logs.Close(), stable.Close(), snaps.Close()) }
	if err := errors.Join(syncDir(base), syncDir(d.path), d.markState()); err != nil {
		return Stores{}, errors.Join(err, closeAll())
	}
	largeValues, err := openValues(base)
	if err != nil {
		return Stores{}, errors.Join(storeError(d.path, err), closeAll())
	}
	mark := &markFile{path: filepath.Join(base, markFileName)}
	return Stores{Log: logs, Stable: stable, Snapshots: steadySnapshots{snaps, filepath.Join(base, "snapshots")}, Mark: mark,
		Scrub:  scrubbedDir{path: d.path, logKind: id.LogStore, log: logs},
		Values: largeValues, raftDir: base, onDisk: !platform.IsInMemory(base),
		Close: func() error { return errors.Join(closeAll(), mark.Close(), largeValues.Close()) },
		Free:  func() (uint64, error) { return platform.DiskFree(base) }, Where: d.path}, nil
}

func openSnapshots(base string, logger hclog.Logger) (*aheadSnapshots, error) {
	if err := dropUnfinished(filepath.Join(base, "snapshots")); err != nil {
		return nil, err
	}
	store, err := raft.NewFileSnapshotStoreWithLogger(base, snapshotsKept, quietOnUnfinished{logger})
	if err != nil {
		return nil, err
	}
	return openAhead(checkedSnapshots{store, filepath.Join(base, "snapshots"), logger}), nil
}

// quietOnUnfinished drops the library's warning at each listing during a snapshot, which a tight node makes often.
type quietOnUnfinished struct{ hclog.Logger }

func (l quietOnUnfinished) Warn(message string, args ...any) {
	if message != "found temporary snapshot" {
		l.Logger.Warn(message, args...)
	}
}

// dropUnfinished removes snapshots that a process was writing when it ended. The library passes them over
// and keeps them, and each may be as large as the state.
func dropUnfinished(dir string) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, f := range files {
		if strings.HasSuffix(f.Name(), ".tmp") {
			err = errors.Join(err, platform.WhenNotInUse(func() error { return os.RemoveAll(filepath.Join(dir, f.Name())) }))
		}
	}
	return err
}

func openError(dir, file string, err error) error {
	if errors.Is(err, bbolt.ErrTimeout) {
		return &DirError{Dir: dir, What: file + " is in use by another process",
			Hint: "stop the other raftboard that runs on this directory, or give this one its own --data-dir"}
	}
	return &DirError{Dir: dir, What: fmt.Sprintf("%s cannot be opened: %v", file, err), Cause: err,
		Hint: "acknowledged data on the other nodes is safe; if the file is damaged, " +
			"move the directory aside and join again as a new member"}
}

// aloneHint is the way back where there is no healthy node to ask.
const aloneHint = "a node that is its whole cluster goes on from a copy of this directory, " +
	"or moves it aside and begins anew with an empty one and --bootstrap-expect 1"

func rejoinHint(id string) string {
	return fmt.Sprintf("run `raftboard node remove %s` against a healthy node, move this directory aside, "+
		"and start again with an empty one and --join: the node comes back as a new member, "+
		"under its name after `raftboard node add` with that name; ", id) + aloneHint
}
