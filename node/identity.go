package node

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"raftboard/internal/lazyregexp"
	"raftboard/internal/platform"
	"raftboard/internal/testing/planted"
)

// dirFormat is the format of the data directory; another one is refused.
const dirFormat = 1

// The files of a data directory; doc.go shows the whole layout.
const (
	versionFile    = "VERSION"
	identityFile   = "identity.json"
	intentFile     = "intent.json"
	lockFile       = "LOCK"
	raftDirName    = "raft"
	stableFileName = "stable.db"
	lostAndFound   = "lost+found" // mkfs leaves it at the top of a new volume
)

// BackupsDir is the folder of a data directory for scheduled backups. A fresh directory may have it already: it can be
// a mount point, or all that an operator kept.
const BackupsDir = "backups"

// attachmentsDir may be in a fresh directory too: it is copied there before a restore.
const attachmentsDir = "attachments"

// Identity is who a data directory belongs to. It is written once and then only completed.
type Identity struct {
	NodeID      string `json:"node_id"`
	NodeName    string `json:"node_name"`
	ClusterID   string `json:"cluster_id,omitempty"` // empty: not a member of anything yet
	ClusterName string `json:"cluster_name,omitempty"`
	LogStore    string `json:"log_store"`
	HasState    bool   `json:"has_state,omitempty"` // raft state was made here once
	HeartbeatMs int64  `json:"heartbeat_ms,omitempty"`
	ElectionMs  int64  `json:"election_ms,omitempty"`
	LeaseMs     int64  `json:"lease_ms,omitempty"`
}

// DirError says what is wrong with a data directory, and the way back.
type DirError struct {
	Dir   string
	What  string
	Hint  string
	Cause error
}

func (e *DirError) Error() string { return fmt.Sprintf("data directory %s: %s", e.Dir, e.What) }
func (e *DirError) Unwrap() error { return e.Cause }

// Dir is a data directory that this process owns until Close.
type Dir struct {
	path string
	lock *os.File

	mu sync.Mutex
	id Identity
}

// Want is what the process expects of a directory. An empty field expects nothing.
type Want struct {
	NodeName    string // of a fresh directory: the name it gets
	ClusterID   string
	ClusterName string
	LogStore    string // BoltLog or WALLog; of a fresh directory: what it gets, defaultLog for none
	Timing      Timing
	MayRename   bool // a directory that belongs to no cluster yet takes NodeName: a cluster may have refused its first name
}

// nodeName is a constant: the grammar of node names.
var nodeName = lazyregexp.New(`^[a-z0-9]([a-z0-9._-]{0,62}[a-z0-9])?$`)

// OpenDir takes a data directory, or makes one. A directory of another format, node, cluster
// or log store is refused and left as it is; so is one that another process uses.
func OpenDir(path string, want Want) (*Dir, error) {
	if want.LogStore != "" && logFileName(want.LogStore) == "" {
		return nil, &DirError{Dir: path, Hint: "use " + BoltLog + " or " + WALLog,
			What: fmt.Sprintf("log store %q is not known", want.LogStore)}
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		if _, missing := os.Lstat(path); errors.Is(err, os.ErrPermission) && errors.Is(missing, os.ErrNotExist) {
			return nil, &DirError{Dir: path, What: "this user may not create it: " + err.Error(), Cause: err, Hint: "run this as root, or give another --data-dir"}
		}
		return nil, storeError(path, err)
	}
	if err := checkAccess(path); err != nil {
		return nil, err
	}
	lock, err := lockDir(path)
	if err != nil {
		return nil, err
	}
	d := &Dir{path: path, lock: lock}
	if err := d.load(want); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func lockDir(path string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(path, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, storeError(path, err)
	}
	if err := platform.Lock(f); err != nil {
		f.Close()
		if errors.Is(err, platform.ErrLocked) {
			return nil, &DirError{Dir: path, What: "it is in use by another raftboard process", Cause: err,
				Hint: "stop that process, or give this one its own --data-dir"}
		}
		return nil, storeError(path, err)
	}
	return f, nil
}

func (d *Dir) load(want Want) error {
	if _, err := d.finishRecovery(func() {}); err != nil {
		return err
	}
	version, err := os.ReadFile(filepath.Join(d.path, versionFile))
	switch {
	case errors.Is(err, os.ErrNotExist):
		return d.create(want)
	case err != nil:
		return storeError(d.path, err)
	}
	if got, ours := strings.TrimSpace(string(version)), fmt.Sprintf("raftboard %d", dirFormat); got != ours {
		return &DirError{Dir: d.path, What: fmt.Sprintf("it says %q, this binary reads %q", got, ours),
			Hint: "run the binary that wrote it, or give this one another --data-dir"}
	}
	raw, err := os.ReadFile(filepath.Join(d.path, identityFile))
	if err != nil {
		return &DirError{Dir: d.path, What: "its identity cannot be read: " + err.Error(), Cause: err, Hint: lostIdentityHint}
	}
	dec := json.NewDecoder(strings.NewReader(string(raw)))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&d.id); err != nil || d.id.NodeID == "" || d.id.NodeName == "" {
		return &DirError{Dir: d.path, Cause: err, Hint: lostIdentityHint,
			What: fmt.Sprintf("%s is damaged (%v)", identityFile, err)}
	}
	return d.compare(want)
}

const lostIdentityHint = "nothing was changed; restore the file from a copy, or move the directory aside, " +
	"remove the node from the cluster (`raftboard node remove NAME`), let its name in again (`raftboard node add NAME`) " +
	"and join again with an empty one as a new member; " + aloneHint

// create makes a fresh directory; one that holds anything else is somebody else's.
func (d *Dir) create(want Want) error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return storeError(d.path, err)
	}
	for _, e := range entries {
		// An identity without a version is a first start that was cut short.
		if n := e.Name(); n != lockFile && n != identityFile && n != lostAndFound && n != BackupsDir && n != attachmentsDir && !strings.HasSuffix(n, ".tmp") {
			return &DirError{Dir: d.path,
				What: fmt.Sprintf("it has no %s but holds %q: it is not a raftboard data directory", versionFile, n),
				Hint: fmt.Sprintf("give an empty directory with --data-dir, or, if it is one, write the missing file again: "+
					"it holds the line `raftboard %d`", dirFormat)}
		}
	}
	if !nodeName.MatchString(want.NodeName) {
		return &DirError{Dir: d.path, What: fmt.Sprintf("node name %q is not usable", want.NodeName),
			Hint: "use 1 to 64 of a-z 0-9 . _ - and start and end with a letter or digit"}
	}
	id, err := NewID()
	if err != nil {
		return err
	}
	if planted.Bug("M37") { // the bug: the id is made of the name, so an empty directory gets it back
		id = fmt.Sprintf("%08x-0000-4000-8000-000000000000", crc32.ChecksumIEEE([]byte(want.NodeName)))
	}
	d.id = Identity{NodeID: id, NodeName: want.NodeName, LogStore: cmp.Or(want.LogStore, defaultLog)}
	d.id.setTiming(want.Timing)
	if err := d.save(); err != nil {
		return err
	}
	// The version comes last: it makes the directory one of ours.
	return d.write(versionFile, fmt.Appendf(nil, "raftboard %d\n", dirFormat))
}

func (d *Dir) compare(want Want) error {
	refuse := func(what, has, wants, hint string) error {
		return &DirError{Dir: d.path, What: fmt.Sprintf("it belongs to %s %q, not to %q", what, has, wants), Hint: hint}
	}
	before := d.id
	if want.MayRename && d.id.ClusterID == "" && !d.id.HasState && nodeName.MatchString(want.NodeName) {
		d.id.NodeName = want.NodeName
	}
	switch id := &d.id; {
	case want.NodeName != "" && id.NodeName != want.NodeName:
		return refuse("node", id.NodeName, want.NodeName,
			fmt.Sprintf("start it with --node-name %s, or give this node another --data-dir", id.NodeName))
	case want.ClusterID != "" && id.ClusterID != "" && id.ClusterID != want.ClusterID:
		return refuse("cluster", id.ClusterID, want.ClusterID,
			"join that cluster's nodes, or give an empty --data-dir to become a new member here")
	case want.ClusterName != "" && id.ClusterName != "" && id.ClusterName != want.ClusterName:
		return refuse("cluster", id.ClusterName, want.ClusterName,
			fmt.Sprintf("start it with --cluster-name %s, or give an empty --data-dir", id.ClusterName))
	case logFileName(id.LogStore) == "":
		return &DirError{Dir: d.path, What: fmt.Sprintf("its log is kept as %q, which this binary does not know", id.LogStore),
			Hint: "run the binary that wrote it, or a newer one"}
	case want.LogStore != "" && id.LogStore != want.LogStore:
		return &DirError{Dir: d.path, What: fmt.Sprintf("its log is kept as %q, not as %q", id.LogStore, want.LogStore),
			Hint: fmt.Sprintf("start it without --log-store, or run `raftboard log convert --to %s --data-dir %s` before", want.LogStore, d.path)}
	}
	if want.Timing != (Timing{}) {
		d.id.setTiming(want.Timing)
	}
	if d.id != before {
		return d.save()
	}
	return nil
}

func (id *Identity) setTiming(t Timing) {
	id.HeartbeatMs, id.ElectionMs, id.LeaseMs = t.Heartbeat.Milliseconds(), t.Election.Milliseconds(), t.Lease.Milliseconds()
}

// Timing is what the node ran with last; zero when nothing is recorded.
func (id Identity) Timing() Timing {
	ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	return Timing{Heartbeat: ms(id.HeartbeatMs), Election: ms(id.ElectionMs), Lease: ms(id.LeaseMs)}
}

// StoredName is the name of the node that a data directory belongs to. It is "" if the directory is new, or has a
// fault that OpenDir will report.
func StoredName(path string) string {
	var id Identity
	if raw, err := os.ReadFile(filepath.Join(path, identityFile)); err != nil || json.Unmarshal(raw, &id) != nil {
		return ""
	}
	return id.NodeName
}

// Path is where the directory is.
func (d *Dir) Path() string { return d.path }

// Identity is a copy of who the directory belongs to.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id
}

// SetCluster makes a fresh directory a member's. It happens once; the same cluster again is fine.
func (d *Dir) SetCluster(id, name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.id.ClusterID == id && d.id.ClusterName == name {
		return nil
	}
	if d.id.ClusterID != "" {
		return &DirError{Dir: d.path, Hint: "give an empty --data-dir to become a new member there",
			What: fmt.Sprintf("it belongs to cluster %q (%s), not to %q (%s)", d.id.ClusterName, d.id.ClusterID, name, id)}
	}
	if id == "" {
		return fmt.Errorf("node: a cluster needs an id")
	}
	before := d.id
	d.id.ClusterID, d.id.ClusterName = id, name
	if err := d.saveLocked(); err != nil {
		d.id = before
		return err
	}
	return nil
}

func (d *Dir) markState() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.id.HasState {
		return nil
	}
	d.id.HasState = true
	return d.saveLocked()
}

// Close gives the directory up.
func (d *Dir) Close() error { return errors.Join(d.restoreOwner(), d.lock.Close()) }

func (d *Dir) save() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.saveLocked()
}

func (d *Dir) saveLocked() error {
	raw, err := json.MarshalIndent(d.id, "", "  ")
	if err != nil {
		return err
	}
	return d.write(identityFile, append(raw, '\n'))
}

// write replaces a file of the directory as a whole: written beside it, synced, renamed.
func (d *Dir) write(name string, content []byte) error {
	if err := ReplaceFile(filepath.Join(d.path, name), content); err != nil {
		return storeError(d.path, err)
	}
	return nil
}

// ReplaceFile puts content at path so that a crash leaves the old file or the new one. Owner and mode stay.
func ReplaceFile(path string, content []byte) error {
	return platform.WholeFile{Path: path, Temp: path + ".tmp", Fill: platform.FillInPlaceOf(path, content)}.Write()
}

func syncDir(path string) error { return platform.SyncDir(path) }

// NewID makes a random UUID (version 4): a node's id, which is also its raft address, or a cluster's.
func NewID() (string, error) {
	var b [16]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", err
	}
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[0:4], b[4:6], b[6:8], b[8:10], b[10:]), nil
}
