package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
	"raftboard/internal/platform"
)

// A recovery builds the new data in stagingDir, and then commits by writing recoveringVersion into the version
// file. From then on, whoever opens the directory completes the swap. An older binary refuses that version.
// Everything stays inside the data directory, because it is often a mount point.
const (
	stagingDir        = "recovery.tmp"
	oldDataDirPrefix  = "before-recovery-"
	oldDataDirTime    = "20060102T150405.000Z"
	recoveringVersion = "raftboard recovery %d\n"
)

// AddressBookFile is the file of a data directory that remembers the other members' addresses.
const AddressBookFile = "addresses.json"

// A recovered cluster's ID is that of the original cluster, recoveryMark, and the time of the recovery. Every
// member therefore knows what its cluster replaces, without any new stored field.
const recoveryMark = ".r"

func splitClusterID(id string) (origin string, recoveredMs int64) {
	origin, suffix, _ := strings.Cut(id, recoveryMark)
	recoveredMs, _ = strconv.ParseInt(suffix, 10, 64) // 0 if it was never recovered
	return origin, recoveredMs
}

// Replaces tells whether a recovery founded the first cluster in the place of the second.
func Replaces(clusterID, otherID string) bool {
	origin, recovered := splitClusterID(clusterID)
	otherOrigin, otherRecovered := splitClusterID(otherID)
	return origin == otherOrigin && recovered > otherRecovered
}

// recoverAt is Recover at a given time. It calls afterChange after each change on the disk, so that tests can crash it there.
func (s *Survivor) recoverAt(now time.Time, afterChange func()) (clusterID, oldDataDir string, err error) {
	defer values.Recover(&err)
	if s.fatal != nil {
		return "", "", s.fatal
	}
	d, identity := s.dir, s.Identity
	origin, previous := splitClusterID(identity.ClusterID)
	recoveredMs := max(now.UnixMilli(), previous+1)
	identity.ClusterID = origin + recoveryMark + strconv.FormatInt(recoveredMs, 10)
	identity.HasState = false // so that OpenStores makes new stores in the staging directory
	if identity.NodeID, err = NewID(); err != nil {
		return "", "", err
	}
	old := recordOf(s.View().Cluster(), s.Identity.NodeID)
	s.fsm.Recover(fsm.Recovery{Index: s.Index + 1, Term: s.Term + 1, WallMs: now.UnixMilli(), Entropy: rand.Uint64(),
		Self: &boardpb.Node{Id: identity.NodeID, Name: identity.NodeName, RaftAddr: old.GetRaftAddr(), GrpcAddr: old.GetGrpcAddr(),
			MemoryBytes: old.GetMemoryBytes(), VolumeBytes: old.GetVolumeBytes(), VolumeCopies: old.GetVolumeCopies(),
			Version: old.GetVersion(), MaxLevel: s.View().Cluster().Level}}) // the node reports its own level when it starts

	staged := &Dir{path: filepath.Join(d.path, stagingDir), id: identity}
	if err := s.stage(staged, afterChange); err != nil {
		return "", "", &DirError{Dir: d.path, Cause: errors.Join(err, removeDurably(staged.path)),
			What: "the recovered data cannot be written: " + err.Error(),
			Hint: "the old data is unchanged; make room for one more snapshot, or copy the directory to another volume, and try again"}
	}
	afterChange()
	if err := d.write(versionFile, fmt.Appendf(nil, recoveringVersion, recoveredMs)); err != nil {
		return "", "", err
	}
	afterChange()
	oldDataDir, err = d.finishRecovery(afterChange)
	return identity.ClusterID, oldDataDir, err
}

func (s *Survivor) stage(staged *Dir, afterChange func()) error {
	// The staging directory is made inside the Raft folder and then moved out, as a test. That rename fails if the Raft folder is
	// on another volume. The later swap would fail too, but only after the recovery has committed.
	probe := filepath.Join(s.dir.path, raftDirName, stagingDir)
	if err := errors.Join(removeDurably(staged.path), os.MkdirAll(probe, 0o700), platform.Rename(probe, staged.path)); err != nil {
		return errors.Join(err, os.RemoveAll(probe))
	}
	stores, err := OpenStores(staged, nil)
	if err != nil {
		return err
	}
	afterChange()
	if err := errors.Join(s.writeFirstSnapshot(stores, staged.id.NodeID), stores.close()); err != nil {
		return err
	}
	return platform.GiveToDirectoryOwner(s.dir.path, stagingDir)
}

// writeFirstSnapshot stores the state with a membership of one, and proves that a node can start from it.
func (s *Survivor) writeFirstSnapshot(stores Stores, nodeID string) error {
	index, term := s.View().Applied(), s.View().Term()
	snapshots := sealedSnapshots{stores.Snapshots}
	content, err := s.fsm.Snapshot()
	if err != nil {
		return err
	}
	defer content.Release()
	address, encoder := raft.NewInmemTransport(raft.ServerAddress(nodeID)) // the store only encodes addresses with it
	alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(nodeID), Address: address}}}
	sink, err := snapshots.Create(raft.SnapshotVersionMax, index, term, alone, index, encoder)
	if err != nil {
		return err
	}
	if err := errors.Join(content.Persist(sink), stores.Stable.SetUint64([]byte(keyCurrentTerm), term)); err != nil {
		return err
	}
	// Without the record, the node would scrub again for an erasure of long ago, and remove the old data at once.
	if err := s.scrub.save(stores.Stable); err != nil {
		return err
	}
	_, written, err := snapshots.Open(sink.ID())
	if err != nil {
		return err
	}
	// The proof is to load the written snapshot into an empty state. Release the old state first, so that two need not fit at once.
	content.Release()
	s.fatal = s.beginState()
	if s.fatal != nil {
		return errors.Join(s.fatal, written.Close())
	}
	s.fatal = s.fsm.Restore(written)
	return s.fatal
}

// finishRecovery completes a committed recovery, if there is one. Each of its steps can be repeated.
func (d *Dir) finishRecovery(afterChange func()) (oldDataDir string, err error) {
	var recoveredMs int64
	version, _ := os.ReadFile(filepath.Join(d.path, versionFile)) // load reports a fault of this file
	if _, err := fmt.Sscanf(string(version), recoveringVersion, &recoveredMs); err != nil {
		return "", nil // no recovery has committed
	}
	oldDataName := oldDataDirPrefix + time.UnixMilli(recoveredMs).UTC().Format(oldDataDirTime)
	oldDataDir, staged := filepath.Join(d.path, oldDataName), filepath.Join(d.path, stagingDir)
	usualVersion := fmt.Appendf(nil, "raftboard %d\n", dirFormat)
	steps := []func() error{func() error { return errors.Join(os.MkdirAll(oldDataDir, 0o700), syncDir(d.path)) }}
	for _, name := range []string{intentFile, AddressBookFile, raftDirName, identityFile} {
		steps = append(steps,
			func() error { return moveOnce(name, d.path, oldDataDir) },
			func() error { return moveOnce(name, staged, d.path) })
	}
	steps = append(steps,
		func() error { return ReplaceFile(filepath.Join(oldDataDir, versionFile), usualVersion) },
		func() error { return platform.GiveToDirectoryOwner(d.path, oldDataName) },
		func() error { return removeDurably(staged) },
		func() error { return ReplaceFile(filepath.Join(d.path, versionFile), usualVersion) })
	for _, step := range steps {
		if err := step(); err != nil {
			return "", storeError(d.path, fmt.Errorf("its recovery is not finished: %w", err))
		}
		afterChange()
	}
	return oldDataDir, nil
}

// moveOnce moves an entry to another folder durably, unless that folder has it already or the first one lacks it.
func moveOnce(name, from, to string) error {
	if _, err := os.Lstat(filepath.Join(to, name)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	err := platform.Rename(filepath.Join(from, name), filepath.Join(to, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return errors.Join(err, syncDir(to), syncDir(from))
}
