package state

import (
	"bytes"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/planted"
)

// Export calls each for every record the View shows, in an order that Loader takes. Each
// must not keep the record.
func (v *View) Export(each func(*boardpb.SnapshotRecord) error) error {
	var err error
	v.boards.Scan(func(_ string, b *published) bool { // the cluster's first: its name is ""
		err = b.export(each)
		return err == nil
	})
	if err == nil {
		err = v.exportForkSource(each)
	}
	if err != nil {
		return err
	}
	for _, d := range v.digests[max(0, len(v.digests)-DigestsKept):] {
		sum := d.sum.Bytes()
		r := &boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Digest{Digest: &boardpb.DigestAt{Index: d.index, Digest: sum[:]}}}
		if err := each(r); err != nil {
			return err
		}
	}
	return nil
}

func (p *published) export(each func(*boardpb.SnapshotRecord) error) (err error) {
	put := func(r *boardpb.SnapshotRecord) bool {
		r.Board = p.name
		err = each(r)
		return err == nil
	}
	put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Head{Head: p.headRecord()}})
	for _, t := range tables {
		if err != nil || !t.describe().export(p, put) {
			return err
		}
	}
	for _, log := range []*eventLog{&p.changes, &p.notes} {
		for o := log.first; o < log.next && err == nil; o++ {
			put(&boardpb.SnapshotRecord{Note: log == &p.notes, Record: &boardpb.SnapshotRecord_Event{Event: log.at(o)}})
		}
	}
	return err
}

func exportKeys(p *published, put putRecord) bool {
	return entryTable.all(p, func(rec *Key) bool {
		return !slices.ContainsFunc(rec.versions, func(v *boardpb.Entry) bool {
			return !put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Entry{Entry: v}})
		})
	})
}

func exportLeases(p *published, put putRecord) bool {
	return leaseTable.all(p, func(rec *leaseRecord) bool {
		return !slices.ContainsFunc(rec.all(), func(v *boardpb.Lease) bool {
			return !put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Lease{Lease: v}})
		})
	})
}

func exportPhases(p *published, put putRecord) bool {
	return phaseTable.all(p, func(rec *phaseRecord) bool {
		return put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Phase{Phase: rec.now}})
	}) && phaseTable.all(p, func(rec *phaseRecord) bool {
		return !slices.ContainsFunc(rec.past.versions, func(v *boardpb.Phase) bool {
			return !put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseState{PhaseState: v}})
		})
	})
}

func exportPhaseData(p *published, put putRecord) bool {
	return phaseDataTable.all(p, func(rec *dataRecord) bool {
		return !slices.ContainsFunc(rec.versions, func(v *boardpb.PhaseData) bool {
			return !put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseData{PhaseData: v}})
		})
	})
}

// Head is the numbers of a board as a record.
func (b *Board) Head() *boardpb.BoardHead { return b.headRecord() }

func (p *published) headRecord() *boardpb.BoardHead {
	h := &p.head
	return &boardpb.BoardHead{
		Name: p.name, Incarnation: h.incarnation, Rev: h.rev, SettingsVersion: h.settingsVersion, Settings: p.settings,
		LiveBytes: h.liveBytes, VersionFloor: h.versionFloor, GenerationFloor: h.generationFloor,
		NextQueuePos: h.nextQueuePos, CompactedRev: h.compactedRev, CreatedWallMs: h.createdWall, ForgottenRev: h.forgottenRev,
		TrimmedChangeRev: h.trimmedChange, TrimmedNoteRev: h.trimmedNote, NoteSecond: h.noteSecond, Keys: h.keys, ClosedRev: h.closedRev, Restores: h.restores, Execution: h.execution, ExecutionRev: h.executionRev,
		ForgottenConflictsRev: h.forgottenConflicts, ForgottenExecutionsRev: h.forgottenExecutions, OldestAudit: h.oldestAudit, NextAudit: h.nextAudit,
		OldestChange: p.changes.first, NextChange: p.changes.next, OldestNote: p.notes.first, NextNote: p.notes.next,
		Counters: h.counters.message(), Files: h.files.message(),
	}
}

func (c *Counters) message() *boardpb.Counters {
	return &boardpb.Counters{
		Sets: c.Sets, Appends: c.Appends, Deletes: c.Deletes, Conflicts: c.Conflicts,
		PersistentConflicts: c.PersistentConflicts, Claims: c.Claims, Reclaims: c.Reclaims, Expiries: c.Expiries,
		FenceRejections: c.FenceRejections, Refusals: c.Refusals, NotesSuppressed: c.NotesSuppressed,
		Completes: c.Completes, LateRenewals: c.LateRenewals,
		CrossReads: c.CrossReads, ReadsDropped: c.ReadsDropped, ReadsUnpaired: c.ReadsUnpaired, Parks: c.Parks,
	}
}

// Loader builds a state from the records of a snapshot.
type Loader struct {
	s       *State
	seen    map[string]bool
	last    *board           // of the record before
	entries []*boardpb.Entry // of one key of it, which are not in the state yet: see settle

	forkSource *Loader
}

// NewLoader starts with nothing.
func NewLoader() *Loader { return newLoader(New()) }

func newLoader(s *State) *Loader { return &Loader{s: s, seen: map[string]bool{}} }

// Load takes one record.
func (l *Loader) Load(r *boardpb.SnapshotRecord) error {
	if d := r.GetDigest(); d != nil {
		return l.loadDigest(d)
	}
	if data := r.GetForkSource(); data != nil {
		return l.loadForkSource(data)
	}
	l.s.meter.spend(1)
	if h := r.GetHead(); h != nil {
		return l.loadHead(h)
	}
	s, b, entry := l.s, l.last, r.GetEntry()
	if b == nil || b.name != r.Board {
		if !l.seen[r.Board] {
			return fmt.Errorf("a record of board %q before its head", r.Board)
		}
		l.settle()
		b = s.boards[r.Board]
		l.last = b
	}
	if len(l.entries) > 0 && l.entries[0].Key != entry.GetKey() {
		l.settle()
	}
	e := &s.enc
	var sum Sum
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Entry:
		l.entries = append(l.entries, entry)
		return nil
	case *boardpb.SnapshotRecord_Event:
		log := &b.changes
		if r.Note {
			log = &b.notes
		}
		sum = log.append(e, b.name, v.Event)
	default:
		t := tableByArm[r.ProtoReflect().WhichOneof(recordArms)]
		if t == nil {
			return fmt.Errorf("a record of a kind this binary does not know (%T): upgrade this node", r.Record)
		}
		sum = t.load(s, b, r)
	}
	b.sum, s.sum = b.sum.plus(sum), s.sum.plus(sum)
	return nil
}

func loadLoop(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	l := r.GetLoop()
	sum := s.enc.loop(b.name, l)
	loopTable.on(b).put(0, l.Id, l, sum)
	s.followLoop(b, nil, l)
	return sum
}

func loadPart(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	p := r.GetRestorePart()
	sum := s.enc.restorePart(b.name, p)
	s.followParts(b, func() { partTable.on(b).put(0, numberKey(p.Part), p, sum) })
	return sum
}

func loadWait(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	w := r.GetWait()
	sum := s.enc.wait(b.name, w)
	waitTable.on(b).put(0, numberKey(w.Number), w, sum)
	s.followWait(b, w, true)
	return sum
}

func loadPhase(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	if was := r.GetPhaseState(); was != nil {
		sum := s.enc.phaseState(b.name, s.enc.phase(b.name, was))
		loaded(phaseTable.on(b), was.Id).past.push(was, sum)
		return sum
	}
	p := r.GetPhase()
	sum := s.enc.phase(b.name, p)
	phaseTable.on(b).put(0, p.Id, &phaseRecord{now: p, nowSum: sum}, Sum{})
	return sum
}

func loadPhaseData(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	d := r.GetPhaseData()
	sum := s.enc.phaseData(b.name, d)
	loaded(phaseDataTable.on(b), d.Phase).push(d, sum)
	return sum
}

func (l *Loader) loadDigest(d *boardpb.DigestAt) error {
	if len(d.Digest) != 16 {
		return fmt.Errorf("a digest of %d bytes", len(d.Digest))
	}
	l.s.digests = append(l.s.digests, digestAt{d.Index, sumOf(d.Digest)})
	return nil
}

func (l *Loader) loadHead(h *boardpb.BoardHead) error {
	if l.seen[h.Name] {
		return fmt.Errorf("board %q twice", h.Name)
	}
	l.seen[h.Name] = true
	settings, schema, bad := l.s.Compile(h.GetSettings())
	if bad != nil {
		return fmt.Errorf("board %q: %s", h.Name, bad.Message)
	}
	if h.Name != ClusterBoard {
		l.s.CreateBoard(h.Name, h.Incarnation, settings, schema)
	}
	b, c := l.s.boards[h.Name], h.GetCounters()
	b.head = head{
		rev: h.Rev, incarnation: h.Incarnation, settingsVersion: h.SettingsVersion, liveBytes: h.LiveBytes,
		versionFloor: h.VersionFloor, generationFloor: h.GenerationFloor, nextQueuePos: h.NextQueuePos,
		compactedRev: h.CompactedRev, forgottenRev: h.ForgottenRev, createdWall: h.CreatedWallMs, trimmedChange: h.TrimmedChangeRev,
		trimmedNote: h.TrimmedNoteRev, noteSecond: h.NoteSecond, keys: h.Keys, closedRev: h.ClosedRev, restores: h.Restores, execution: h.Execution, executionRev: h.ExecutionRev,
		forgottenConflicts: h.ForgottenConflictsRev, forgottenExecutions: h.ForgottenExecutionsRev, oldestAudit: h.OldestAudit, nextAudit: h.NextAudit,
		counters: Counters{
			Sets: c.GetSets(), Appends: c.GetAppends(), Deletes: c.GetDeletes(), Conflicts: c.GetConflicts(),
			PersistentConflicts: c.GetPersistentConflicts(), Claims: c.GetClaims(), Reclaims: c.GetReclaims(),
			Expiries: c.GetExpiries(), FenceRejections: c.GetFenceRejections(), Refusals: c.GetRefusals(),
			NotesSuppressed: c.GetNotesSuppressed(), Completes: c.GetCompletes(), LateRenewals: c.GetLateRenewals(),
			CrossReads: c.GetCrossReads(), ReadsDropped: c.GetReadsDropped(), ReadsUnpaired: c.GetReadsUnpaired(),
			Parks: c.GetParks(),
		},
		files: fileHeadOf(h.Files),
	}
	b.changes.first, b.changes.next = h.OldestChange, h.OldestChange
	b.notes.first, b.notes.next = h.OldestNote, h.OldestNote
	return nil
}

// settle makes a record of the entries that were gathered: those of a key come together, and how many
// they are is known when something else follows.
func (l *Loader) settle() {
	if len(l.entries) == 0 {
		return
	}
	sum := l.last.loadKey(&l.s.enc, l.entries)
	l.last.sum, l.s.sum = l.last.sum.plus(sum), l.s.sum.plus(sum)
	clear(l.entries)
	l.entries = l.entries[:0]
}

// loadKey adds versions of one key, oldest first.
func (b *board) loadKey(e *encoder, versions []*boardpb.Entry) (sum Sum) {
	key := versions[0].Key
	old, _ := entryTable.on(b).get(key) // of a forged file: there they may be anywhere
	k := newKey(old)
	if len(versions) > 1 {
		k.versions, k.sums = slices.Grow(k.versions, len(versions)), slices.Grow(k.sums, len(versions))
	}
	for _, v := range versions {
		one := e.entry(b.name, v)
		k.add(v, one)
		sum = sum.plus(one)
	}
	entryTable.on(b).put(0, key, k, Sum{})
	return sum
}

// loaded is a record that is still being loaded: its parts come one by one.
func loaded[V any](t *Table[*V], key string) *V {
	v, ok := t.get(key)
	if !ok {
		v = new(V)
		t.put(0, key, v, Sum{})
	}
	return v
}

// loadLease adds one state of a lease; those of a key come together, oldest first.
func loadLease(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	l := r.GetLease()
	sum := s.enc.lease(b.name, l)
	rec := loaded(leaseTable.on(b), l.Key)
	if rec.now != nil {
		s.forgetLease(b, rec.now)
		rec.past.push(rec.now, rec.nowSum)
	}
	rec.now, rec.nowSum = l, sum
	s.rememberLease(b, l)
	return sum
}

// Finish derives the orders, and proves that the state is the one that was written.
func (l *Loader) Finish(h *boardpb.SnapshotHeader) (*State, error) {
	s := l.s
	if h.Cluster == nil {
		return nil, fmt.Errorf("the snapshot has no cluster record")
	}
	s.cluster, s.applied, s.term = h.Cluster, h.Applied, h.Term
	s.hashRecord()
	l.settle()
	for _, b := range s.boards {
		if planted.Bug("M18") {
			planted.Note(b.schema, b.changes.next)
		}
		b.recount()
		s.touch(b)
	}
	if got := s.Digest().Bytes(); h.Applied > 0 && !bytes.Equal(got[:], h.Digest) {
		return nil, fmt.Errorf("the snapshot at index %d does not add up to its digest: it was written by a broken node or binary", h.Applied)
	}
	if err := l.restoreJobInput(); err != nil {
		return nil, err
	}
	return s, nil
}
