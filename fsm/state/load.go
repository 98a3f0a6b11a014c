package state

import (
	"bytes"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
	"raftboard/internal/testing/planted"
)

// Export calls each for every record the View shows, in an order that Loader takes. Each
// must not keep the record.
func (v *View) Export(each func(*boardpb.SnapshotRecord) error) error {
	return v.ExportPages(each, nil)
}

// ExportPages is Export, but it gives the records that are stored as bytes to pages, which must not keep them.
func (v *View) ExportPages(each func(*boardpb.SnapshotRecord) error, pages func([]byte) error) error {
	var err error
	boardsOf(v).Scan(func(_ string, b *published) bool { // the cluster's first: its name is ""
		err = b.exportPages(each, pages)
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

func (p *published) export(each func(*boardpb.SnapshotRecord) error) error {
	return p.exportPages(each, nil)
}

func (p *published) exportPages(each func(*boardpb.SnapshotRecord) error, pages func([]byte) error) error {
	out := &exporter{board: p.name, each: each, pages: pages}
	out.put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Head{Head: p.headRecord()}})
	for _, t := range tables {
		if out.err != nil || !t.describe().export(p, out) {
			return out.err
		}
	}
	p.changes.export(kindChange, out)
	p.notes.export(kindNote, out)
	out.flush()
	return out.err
}

func exportKeys(p *published, out *exporter) bool {
	return entryTable.all(p, func(rec *Key) bool { return out.putPacked(kindEntry, rec.versions...) })
}

func exportLeases(p *published, out *exporter) bool {
	return leaseTable.all(p, func(rec storedLease) bool {
		if rec.now.isFolded() {
			return out.putFolded(rec.now)
		}
		return (rec.past == nil || out.putPacked(kindLease, rec.past.versions...)) && out.putPacked(kindLease, rec.now)
	})
}

func exportPhases(p *published, out *exporter) bool {
	return phaseTable.all(p, func(rec *phaseRecord) bool {
		return out.put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Phase{Phase: rec.now.Phase}})
	}) && phaseTable.all(p, func(rec *phaseRecord) bool {
		return !slices.ContainsFunc(rec.past.versions, func(v hashedPhase) bool {
			return !out.put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseState{PhaseState: v.Phase}})
		})
	})
}

func exportPhaseData(p *published, out *exporter) bool {
	return phaseDataTable.all(p, func(rec *dataRecord) bool {
		return !slices.ContainsFunc(rec.versions, func(v hashedData) bool {
			return !out.put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseData{PhaseData: v.PhaseData}})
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
	s        *State
	seen     map[string]bool
	last     *board     // of the record before
	gathered []*packed  // of one key of it, which are not in the state yet: see settle
	kind     recordKind // of those
	peek     leasePeek
	shared   *sharing

	forkSource  *Loader
	stopSharing func() // of values; nil if the State is the caller's
}

// NewLoader starts with nothing.
func NewLoader() *Loader { return NewLoaderWith(nil) }

// NewLoaderWith is NewLoader for a State that keeps large values in a store.
func NewLoaderWith(store values.Store) *Loader {
	l := newLoader(NewWith(store))
	l.stopSharing = l.s.shareValues()
	return l
}

func newLoader(s *State) *Loader { return &Loader{s: s, seen: map[string]bool{}, shared: newSharing()} }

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
	if err := l.enter(r.Board); err != nil {
		return err
	}
	l.last.loading.resident += residentBytes(r)
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Entry:
		l.gather(kindEntry, l.s.moveValue(l.s.enc.packEntry(r.Board, v.Entry)))
	case *boardpb.SnapshotRecord_Lease:
		l.gather(kindLease, l.s.enc.packLease(r.Board, v.Lease))
	case *boardpb.SnapshotRecord_Event:
		l.loadEvent(v.Event, r.Note)
	default:
		t := tableByArm[r.ProtoReflect().WhichOneof(recordArms)]
		if t == nil {
			return fmt.Errorf("a record of a kind this binary does not know (%T): upgrade this node", r.Record)
		}
		l.settle()
		if !l.s.storeTakes(len(r.GetSpared().GetValue())) { // or the Loader would hold the value
			r = l.shared.record(r)
		}
		l.account(t.load(l.s, l.last, r))
	}
	return nil
}

// enter makes a board the one that the next records belong to.
func (l *Loader) enter(board string) error {
	if l.last == nil || l.last.name != board {
		if !l.seen[board] {
			return fmt.Errorf("a record of board %q before its head", board)
		}
		l.settle()
		l.last = l.s.boards[board]
	}
	return nil
}

func (l *Loader) account(sum Sum) { l.last.sum, l.s.sum = l.last.sum.plus(sum), l.s.sum.plus(sum) }

func (l *Loader) loadEvent(ev *boardpb.Event, note bool) {
	log := &l.last.changes
	if note {
		log = &l.last.notes
	}
	l.account(log.append(&l.s.enc, l.last.name, ev))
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
	s.followParts(b, func() { partTable.on(b).put(0, numberKey(p.Part), s.storePart(p), sum) })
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
		loaded(phaseTable.on(b), was.Id).past.push(hashedPhase{was, sum})
		return sum
	}
	p := r.GetPhase()
	sum := s.enc.phase(b.name, p)
	phaseTable.on(b).put(0, p.Id, &phaseRecord{now: hashedPhase{p, sum}}, Sum{})
	return sum
}

func loadPhaseData(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	d := r.GetPhaseData()
	sum := s.enc.phaseData(b.name, d)
	loaded(phaseDataTable.on(b), d.Phase).push(hashedData{d, sum})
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
	b.loading.underWay = true
	b.changes.first, b.changes.next = h.OldestChange, h.OldestChange
	b.notes.first, b.notes.next = h.OldestNote, h.OldestNote
	return nil
}

// gather takes a version of a key or a state of its lease.
func (l *Loader) gather(kind recordKind, p *packed) {
	if len(l.gathered) > 0 && (l.kind != kind || l.gathered[0].key() != p.key()) {
		l.settle()
	}
	if big := p.large(); big != nil {
		l.shared.large(big)
	}
	l.kind, l.gathered = kind, append(l.gathered, p)
}

// settle makes a record of what was gathered: the parts of a key come together, and how many
// they are is known when something else follows.
func (l *Loader) settle() {
	if len(l.gathered) == 0 {
		return
	}
	if key := l.gathered[0].key(); l.kind == kindEntry {
		l.account(l.last.loadKey(key, l.gathered))
	} else {
		l.account(l.s.loadLease(l.last, key, l.gathered, &l.peek))
	}
	clear(l.gathered)
	l.gathered = l.gathered[:0]
}

// loadKey adds versions of one key, oldest first.
func (b *board) loadKey(key string, versions []*packed) (sum Sum) {
	old, _ := entryTable.on(b).get(key) // of a forged file: there they may be anywhere
	k := newKey(old)
	k.versions = slices.Grow(k.versions, len(versions))
	for i, v := range versions {
		b.meter.spendLittle(i)
		k.add(v)
		b.head.large.Add(v.valueLength())
		sum = sum.plus(v.sum)
	}
	b.putKey(0, key, k)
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

// Finish derives the orders, and proves that the state is the one that was written.
func (l *Loader) Finish(h *boardpb.SnapshotHeader) (*State, error) {
	s := l.s
	if l.stopSharing != nil {
		l.stopSharing()
	}
	if h.Cluster == nil {
		return nil, fmt.Errorf("the snapshot has no cluster record")
	}
	s.cluster, s.applied, s.term = h.Cluster, h.Applied, h.Term
	s.hashRecord()
	s.followPrices()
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
