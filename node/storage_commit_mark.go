package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// Raft forgets its commit index at a restart, so a node keeps a mark of its own: the newest entry that it applied.
// The mark is written before the callers of that entry are answered, and synced in the background. An entry stays
// committed for ever, so a mark that a power loss or an older binary left behind is still true: it only protects less.
const (
	markFileName  = "committed"
	markSyncEvery = time.Second
)

// MarkStore keeps one small record. Save does not wait for the disk, and may run beside Sync.
type MarkStore interface {
	Load() ([]byte, error) // empty if nothing was saved
	Save([]byte) error
	Sync() error
}

// commitMark describes a committed entry and the state after it. Its fields are stored in this order.
type commitMark struct {
	Index, Term uint64
	TMs, WallMs int64
	Lead        leadMark // the newest leadership
}

// leadMark tells a leadership from all others, also from one that got the same term in another history.
type leadMark struct {
	Term        uint64
	TMs, WallMs int64
	Node        uint32 // checksum of its id
}

func leadMarkOf(l *boardpb.Leadership) leadMark {
	return leadMark{Term: l.Term, TMs: l.TMs, WallMs: l.WallMs, Node: crc32.ChecksumIEEE([]byte(l.NodeId))}
}

func markOf(v *state.View) *commitMark {
	m := &commitMark{Index: v.Applied(), Term: v.Term(), TMs: v.T(), WallMs: v.Wall()}
	if all := v.Cluster().GetLeaderships(); len(all) > 0 {
		m.Lead = leadMarkOf(all[len(all)-1])
	}
	return m
}

func (m *commitMark) encode() []byte {
	record, _ := binary.Append(nil, binary.BigEndian, m) // it fails only for a type without a fixed size
	return binary.BigEndian.AppendUint32(record, crc32.ChecksumIEEE(record))
}

func decodeMark(record []byte) (*commitMark, error) {
	m := &commitMark{}
	if len(record) == 0 {
		return m, nil
	}
	size, err := binary.Decode(record, binary.BigEndian, m)
	if err != nil || len(record) != size+crc32.Size || binary.BigEndian.Uint32(record[size:]) != crc32.ChecksumIEEE(record[:size]) {
		return nil, errDamaged
	}
	return m, nil
}

// excludes tells whether no log can hold both the marked entry and an entry of this index and term.
// Terms never fall along a log.
func (m *commitMark) excludes(index, term uint64) bool {
	earlierWithHigherTerm := index <= m.Index && term > m.Term
	laterWithLowerTerm := index >= m.Index && term < m.Term
	return index > 0 && (earlierWithHigherTerm || laterWithLowerTerm)
}

// commitMarker keeps the mark of a running node.
type commitMarker struct {
	n       *Node
	store   MarkStore // nil: the mark ends with the process
	mark    atomic.Pointer[commitMark]
	dirty   atomic.Bool
	failing atomic.Bool
	refused bool // admit has found a conflict; only the goroutine that applies uses it
}

// load reads the stored mark. A snapshot that is restored afterwards may raise it.
func (k *commitMarker) load(store MarkStore) {
	k.store = store
	k.mark.Store(&commitMark{})
	if store == nil {
		return
	}
	record, err := store.Load()
	mark, damage := decodeMark(record)
	if err = errors.Join(err, damage); err != nil {
		k.n.log.Warn("the record of the newest committed entry cannot be read; the node writes it anew when it has caught up",
			"file", filepath.Join(raftDirName, markFileName), "error", err)
		return
	}
	k.mark.Store(mark)
}

// admit tells whether these entries may be applied. It stops the node if they would take the place of committed ones. That happens
// when the node's own log has lost committed entries, and the node was then elected.
func (k *commitMarker) admit(logs []*raft.Log) bool {
	mark := k.mark.Load()
	for _, l := range logs {
		if !k.refused && mark.excludes(l.Index, l.Term) && !planted.Bug("M45") {
			k.refused = true
			cause := k.n.lostWrites(mark, "its own log", fmt.Sprintf("its entry %d is of term %d", l.Index, l.Term))
			// The node fails in the background, because raft must get its answers, and Config.Die, which fail calls, may not
			// return.
			k.n.loops.Go(func() { k.n.fail(cause) })
		}
	}
	return !k.refused
}

// advance moves the mark to the published state. Only the goroutine that applies calls it.
func (k *commitMarker) advance() {
	view := k.n.fsm.View()
	if view.Applied() <= k.mark.Load().Index {
		return
	}
	mark := markOf(view)
	k.mark.Store(mark)
	if k.store != nil {
		k.write("note the newest committed entry", func() error { return k.store.Save(mark.encode()) })
		k.dirty.Store(true)
	}
}

func (k *commitMarker) sync() {
	if k.dirty.Swap(false) && !planted.Bug("M11") {
		k.write("sync the newest committed entry", k.store.Sync)
	}
}

// write only warns of an error, because a node must be able to start and purge on a full volume.
func (k *commitMarker) write(what string, do func() error) {
	end := k.n.sentinel.stall.begin(what, 0)
	err := do()
	end()
	if err != nil && !k.failing.Swap(true) {
		k.n.log.Warn("cannot "+what+"; after a restart this node may not notice that a leader lacks it", "error", err)
	}
}

func (k *commitMarker) syncLoop() {
	every := time.NewTicker(markSyncEvery)
	defer every.Stop()
	for {
		select {
		case <-k.n.stop:
			return
		case <-every.C:
			k.sync()
		}
	}
}

// markFile is the MarkStore of a data directory. It creates its file at the first Save, so that reading a directory
// does not change it. The record is smaller than a sector, and is overwritten in place.
type markFile struct {
	path string

	mu     sync.Mutex
	file   *os.File
	linked bool // its name is durable; only Sync uses it
}

func (f *markFile) Load() ([]byte, error) {
	record, err := os.ReadFile(f.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return record, err
}

func (f *markFile) open(size int) (_ *os.File, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file != nil {
		return f.file, nil
	}
	if f.file, err = os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600); err != nil {
		return nil, err
	}
	return f.file, f.file.Truncate(int64(size)) // a damaged one may be longer
}

func (f *markFile) Save(record []byte) error {
	file, err := f.open(len(record))
	if err == nil {
		_, err = file.WriteAt(record, 0)
	}
	return err
}

func (f *markFile) opened() *os.File {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file
}

func (f *markFile) Sync() error {
	file := f.opened()
	if file == nil {
		return nil
	}
	if err := file.Sync(); err != nil || f.linked {
		return err
	}
	err := syncDir(filepath.Dir(f.path))
	f.linked = err == nil
	return err
}

func (f *markFile) Close() error {
	if file := f.opened(); file != nil {
		return file.Close()
	}
	return nil
}
