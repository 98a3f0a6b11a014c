package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/values"
	"raftboard/internal/platform"
	"raftboard/node/valuefile"
)

// Survivor is all that a stopped node has: its newest readable snapshot, and every log entry after it. Nobody
// can say any more which of the last entries were committed, so all of them count.
type Survivor struct {
	Identity    Identity
	Term, Index uint64          // of the last entry; the best survivor has the highest term, and then the highest index
	Voters      []*boardpb.Node // of the lost cluster
	Skipped     []string        // newer snapshots that cannot be read

	dir    *Dir
	fsm    *fsm.FSM
	values *valuefile.Store // of fsm; nil in a directory in memory
	scrub  scrubRecord      // of the node's last scrub
	fatal  error            // the fatal error that fsm has reported; its state is then unusable
}

const otherSurvivorHint = "try another node's data directory, or restore a backup into a new cluster (docs/backup.md)"

// OpenSurvivor reads a data directory, and keeps it locked until Close.
func OpenSurvivor(path string) (*Survivor, error) {
	d, err := openExistingDir(path)
	if err != nil {
		return nil, err
	}
	s := &Survivor{dir: d, Identity: d.Identity()}
	if err := s.read(); err != nil {
		// The hints of most errors advise rejoining with an empty directory. That needs a healthy cluster, so they are replaced.
		switch dirErr, is := errors.AsType[*DirError](err); {
		case !is, errors.Is(err, fsm.ErrNewer), errors.Is(err, os.ErrPermission): // no hint, or one that needs no cluster
		case values.IsFailure(err):
			dirErr.Hint = "the data is unchanged; make room for one copy of the boards, or copy the directory to another volume, and try again"
		default:
			dirErr.Hint = otherSurvivorHint
		}
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// openExistingDir is OpenDir for a command that must not create a directory.
func openExistingDir(path string) (*Dir, error) {
	if _, err := os.Stat(filepath.Join(path, versionFile)); err != nil && !errors.Is(err, os.ErrPermission) {
		return nil, &DirError{Dir: path, What: "it is not a raftboard data directory: " + err.Error(), Cause: err, Hint: "give the node's --data-dir"}
	}
	d, err := OpenDir(path, Want{})
	if dirErr, ok := errors.AsType[*DirError](err); ok && errors.Is(err, platform.ErrLocked) {
		dirErr.Hint = "stop the node first"
		if runtime.GOOS == "linux" {
			dirErr.Hint += ", for example with: systemctl stop raftboard"
		}
	}
	return d, err
}

// View is the survivor's state.
func (s *Survivor) View() *state.View { return s.fsm.View() }

// Close unlocks the directory.
func (s *Survivor) Close() error { return errors.Join(s.closeState(), s.dir.Close()) }

func (s *Survivor) closeState() error {
	if s.fsm != nil {
		s.fsm.Close()
	}
	store := s.values
	s.values = nil
	return store.Close()
}

// beginState replaces the state with an empty one. Its large values lie outside the Raft folder, which a recovery moves.
func (s *Survivor) beginState() (err error) {
	if err := s.closeState(); err != nil {
		return err
	}
	options := fsm.Options{Fatal: func(err error) { s.fatal = err }, Unheard: func() bool { return true }}
	if !platform.IsInMemory(s.dir.path) {
		if s.values, err = valuefile.Temporary(s.dir.path); err != nil {
			return &values.Failure{Cause: err}
		}
		options.Values = s.values
	}
	s.fsm = fsm.New(options)
	return nil
}

func (s *Survivor) read() (err error) {
	empty := &DirError{Dir: s.dir.path, What: "it has never received a cluster's data"}
	if !s.Identity.HasState {
		return empty
	}
	stores, err := OpenStores(s.dir, nil)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, stores.close())
		// OpenStores may just have created this file as root. A node creates its own when it starts.
		_ = os.Remove(filepath.Join(s.dir.path, raftDirName, valuesFileName))
	}()
	if stores.Values != nil {
		// Trimming the stopped node's file of large values makes room for the survivor's own. A lack of room is reported below.
		_ = stores.Values.Trim()
	}
	stores.Snapshots, s.scrub = sealedSnapshots{stores.Snapshots}, readScrubRecord(stores.Stable)
	if err := s.beginState(); err != nil {
		return storeError(s.dir.path, err)
	}
	restore := func(id string) error {
		_, content, err := stores.Snapshots.Open(id)
		if err != nil {
			return err
		}
		return s.fsm.Restore(content)
	}
	ignoreWarning := func(string, ...any) {}
	snap, unreadable, err := checkSnapshots(stores, restore, s.Identity.NodeID, ignoreWarning)
	if err != nil {
		return err
	}
	s.Skipped = skippedSnapshots(stores.Where, snap, unreadable)
	members, err := s.replay(stores.Log, snap)
	switch {
	case values.IsFailure(s.fatal):
		return storeError(s.dir.path, s.fatal)
	case s.fatal != nil:
		return s.fatal
	case err != nil:
		return storeError(s.dir.path, err)
	case s.Index == 0:
		return empty
	}
	for _, member := range members.Servers {
		if record := recordOf(s.View().Cluster(), string(member.ID)); record != nil && member.Suffrage == raft.Voter {
			s.Voters = append(s.Voters, record)
		}
	}
	return nil
}

// undeletableLog ignores deletions. So clearDivergentLog can say whether the log contradicts the snapshot, without clearing it.
type undeletableLog struct{ raft.LogStore }

func (undeletableLog) DeleteRange(_, _ uint64) error { return nil }

// replay applies the entries after the snapshot, which may be nil, and returns the newest membership.
func (s *Survivor) replay(log raft.LogStore, snap *raft.SnapshotMeta) (members raft.Configuration, err error) {
	if snap != nil {
		s.Term, s.Index, members = snap.Term, snap.Index, snap.Configuration
	}
	if divergent, err := clearDivergentLog(undeletableLog{log}, snap); divergent || err != nil {
		return members, err
	}
	last, err := log.LastIndex()
	if err != nil {
		return members, err
	}
	for ; s.Index < last; s.Index++ {
		var entry raft.Log
		if err := log.GetLog(s.Index+1, &entry); err != nil {
			return members, fmt.Errorf("log entry %d cannot be read: %w", s.Index+1, err)
		}
		s.Term = entry.Term
		switch entry.Type {
		case raft.LogConfiguration:
			members = raft.DecodeConfiguration(entry.Data)
			s.fsm.Apply(&entry)
		case raft.LogCommand:
			s.fsm.Apply(&entry)
		}
	}
	return members, nil
}

// Recover makes the directory the only member of a new cluster. It returns the cluster's ID, and the folder that
// holds the old data. After a crash the directory opens either as it was, or recovered.
func (s *Survivor) Recover() (clusterID, oldDataDir string, err error) {
	return s.recoverAt(time.Now(), func() {})
}
