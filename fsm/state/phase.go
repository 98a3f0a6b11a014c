package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

var phaseTable = new(table[*phaseRecord, *boardpb.Phase]) // constant: by id
var phaseDataTable = new(plainTable[*dataRecord])         // constant: by phase

// phasePrefix makes the key of a phase's lock. No key holds a colon, so the lock is a lease
// like any other, with the same generations and deadlines, and in no namespace.
const phasePrefix = "phase:"

// PhaseKey names a phase where keys stand: in events, answers and lease records.
func PhaseKey(id string) string { return phasePrefix + id }

// PhaseOf is the id of the phase that such a key names, if it is one.
func PhaseOf(key string) (id string, ok bool) { return strings.CutPrefix(key, phasePrefix) }

// Phase returns a phase, or nil. Callers must not change it: they put a changed copy.
func (x *Txn) Phase(id string) *boardpb.Phase {
	if at := phaseTable.staged(x).lookup(id); at != nil {
		return at.v
	}
	return x.PhaseBefore(id)
}

// PhaseBefore is a phase as it was before this Txn, or nil.
func (x *Txn) PhaseBefore(id string) *boardpb.Phase {
	rec, _ := phaseTable.on(x.b).get(id)
	return rec.current().Phase
}

// PhaseCount is how many phases the board had before this Txn.
func (x *Txn) PhaseCount() int { return phaseTable.on(x.b).len() }

// Phases calls each for the phases the board had before this Txn, as they are now, in order.
func (x *Txn) Phases(each func(p *boardpb.Phase)) {
	phaseTable.on(x.b).index.Scan(func(id string, _ *Record[*phaseRecord]) bool {
		each(x.Phase(id))
		return true
	})
}

// PutPhase replaces a phase. Who and when are filled in here.
func (x *Txn) PutPhase(p *boardpb.Phase) {
	switch old := x.Phase(p.Id); {
	case old == nil:
		p.CreatedWallMs, p.States = x.Wall(), 1
		x.head.liveBytes += phaseOverhead
	case old.Rev == x.Rev():
		p.States = old.States
	default:
		p.States = old.States + 1
	}
	p.Author, p.ActingFor, p.Loop = Principal(x.cmd.GetActor()), x.actingBy(), x.cmd.GetLoop()
	p.TMs, p.WallMs, p.Rev, p.Execution = x.T(), x.Wall(), x.Rev(), x.head.execution
	phaseTable.put(x, p.Id, p, false)
}

// PhaseData returns one retained version of a phase's data, or nil; version 0 has none.
func (x *Txn) PhaseData(id string, version uint64) *boardpb.PhaseData {
	data, _ := lookup(x, phaseDataTable, id)
	return dataOf(data, version)
}

func dataOf(data *dataRecord, version uint64) *boardpb.PhaseData {
	if data == nil {
		return nil
	}
	if i := FindVersion(data.versions, version); i < len(data.versions) && data.versions[i].Version == version {
		return data.versions[i].PhaseData
	}
	return nil
}

// PutPhaseData keeps a new version of a phase's data, and lets the oldest go. The audit
// names the keys that were modified.
func (x *Txn) PutPhaseData(d *boardpb.PhaseData, modified []string) {
	if x.modified == nil {
		x.modified = map[string][]string{}
	}
	x.modified[d.Phase] = append(x.modified[d.Phase], modified...)
	d.Author, d.ActingFor, d.Loop = Principal(x.cmd.GetActor()), x.actingBy(), x.cmd.GetLoop()
	d.TMs, d.WallMs, d.Rev, d.Execution = x.T(), x.Wall(), x.Rev(), x.head.execution
	next := x.dataCopy(d.Phase)
	next.push(hashedData{d, x.s.enc.phaseData(x.b.name, d)})
	x.head.liveBytes += PhaseBytes(d)
	if len(next.versions) > PhaseVersions {
		x.dropOldestData(next)
	}
	phaseDataTable.put(x, d.Phase, next, false)
}

func (x *Txn) dataCopy(phase string) *dataRecord {
	next := &dataRecord{}
	if data, _ := lookup(x, phaseDataTable, phase); data != nil {
		*next = *data
	}
	return next
}

func (x *Txn) dropOldestData(data *dataRecord) {
	x.head.liveBytes -= PhaseBytes(data.versions[0].PhaseData)
	data.dropOldest()
}

// NextPhaseVersion is the version that the next change of a phase's data gets: one more, and in a
// fork above what it was in the source.
func (x *Txn) NextPhaseVersion(p *boardpb.Phase) uint64 {
	return max(p.Version, x.floor(PhaseKey(p.Id)).GetVersion()) + 1
}

// KeepOnlyNewestPhaseData gives up the history of a phase.
func (x *Txn) KeepOnlyNewestPhaseData(id string) {
	next := x.dataCopy(id)
	for len(next.versions) > 1 {
		x.dropOldestData(next)
	}
	phaseDataTable.put(x, id, next, false)
}

// PhaseBytes is what a version of a phase's data counts for against the board's cap.
func PhaseBytes(d *boardpb.PhaseData) uint64 {
	return uint64(entryOverhead + len(d.Phase) + len(d.Data) + len(d.Author))
}

// ClonePhase copies a phase before it is changed; its lists are shared.
func ClonePhase(p *boardpb.Phase) *boardpb.Phase {
	return &boardpb.Phase{
		Id: p.Id, Name: p.Name, Status: p.Status, Owner: p.Owner, Version: p.Version, Dependencies: p.Dependencies,
		Expected: p.Expected, Strict: p.Strict, Inputs: p.Inputs, StaleInputs: p.StaleInputs, Author: p.Author,
		ActingFor: p.ActingFor, Loop: p.Loop, TMs: p.TMs, WallMs: p.WallMs, Rev: p.Rev, CreatedWallMs: p.CreatedWallMs,
		Escalated: p.Escalated, Execution: p.Execution, States: p.States,
	}
}

// commitPhases commits phases, each with its earlier states, and their data.
func (x *Txn) commitPhases(at uint64) {
	b, e := x.b, &x.s.enc
	for i := range phaseTable.staged(x).list {
		p := phaseTable.staged(x).list[i].v
		rec, known := phaseTable.on(b).get(p.Id)
		next := &phaseRecord{now: hashedPhase{p, e.phase(b.name, p)}}
		if known {
			next.past = rec.past
			succeed(x, stateOf{ofPhase, p.Id}, next, hashedPhase{rec.now.Phase, e.phaseState(b.name, rec.now.sum)}, next.now)
		}
		if slices.Contains(x.erasedPhases, p.Id) {
			next.past = e.erasedStates(b.name, next.past)
		}
		phaseTable.on(b).put(at, p.Id, next, Sum{})
		followStates(b, stateOf{ofPhase, p.Id}, rec, next)
		x.account(rec.sum(), next.sum())
	}
}

func (x *Txn) commitPhaseData(at uint64) {
	b := x.b
	for i := range phaseDataTable.staged(x).list {
		ch := &phaseDataTable.staged(x).list[i]
		if old, _ := phaseDataTable.on(b).get(ch.key); old != nil {
			x.account(old.total, Sum{})
		}
		x.account(Sum{}, ch.v.total)
		phaseDataTable.on(b).put(at, ch.key, ch.v, Sum{})
	}
}

// Phase returns a phase, or nil; Phases walks them in the order of their ids.
func (b *Board) Phase(id string) *boardpb.Phase {
	if b.Ended() {
		return b.pastPhase(id).GetPhase()
	}
	rec, _ := phaseTable.in(b.published).get(id, b.at)
	if b.past != nil {
		return phaseThen(b.past, rec)
	}
	return rec.current().Phase
}

func (b *Board) Phases(from string, each func(id string, p *boardpb.Phase) bool) {
	if b.Ended() {
		b.eachPastPhase(from, each)
		return
	}
	phaseTable.in(b.published).ascend(from, b.at, func(id string, rec *phaseRecord) bool {
		p := rec.now.Phase
		if b.past != nil {
			p = phaseThen(b.past, rec)
		}
		return p == nil || each(id, p)
	})
}

// PhaseData returns one retained version of a phase's data, or nil.
func (b *Board) PhaseData(id string, version uint64) *boardpb.PhaseData {
	if b.Ended() {
		if d := b.pastPhase(id).GetData(); d.GetVersion() == version {
			return d
		}
		return nil
	}
	data, _ := phaseDataTable.in(b.published).get(id, b.at)
	d := dataOf(data, version)
	if b.past != nil && version > 0 && d == nil && data != nil {
		if later := FindVersion(data.versions, version); later < len(data.versions) {
			b.past.miss(data.versions[later].Rev) // it was there, and is no longer kept
		}
	}
	return d
}

// PhaseVersions returns the retained versions of a phase's data, the oldest first.
func (b *Board) PhaseVersions(id string) (versions []*boardpb.PhaseData) {
	if data, _ := phaseDataTable.in(b.published).get(id, b.at); data != nil {
		for _, v := range data.versions {
			versions = append(versions, v.PhaseData)
		}
	}
	return versions
}

func (e *encoder) phase(board string, v *boardpb.Phase) Sum {
	e.start('P', board)
	e.str(v.Id)
	e.str(v.Name)
	e.u64(uint64(v.Status))
	e.str(v.Owner)
	e.u64(v.Version)
	e.strs(v.Dependencies)
	e.u64(uint64(len(v.Expected)))
	for _, x := range v.Expected {
		e.str(x.Key)
		e.str(x.Type)
	}
	e.flag(v.Strict)
	e.u64(uint64(len(v.Inputs)))
	for _, in := range v.Inputs {
		e.str(in.Phase)
		e.u64(in.Version)
	}
	e.flag(v.StaleInputs)
	e.str(v.Author)
	e.str(v.ActingFor)
	e.str(v.Loop)
	e.i64(v.TMs)
	e.i64(v.WallMs)
	e.u64(v.Rev)
	e.i64(v.CreatedWallMs)
	e.flag(v.Escalated)
	e.str(v.Execution)
	e.u64(v.States)
	return e.sum()
}

// phaseState is an earlier state of a phase: the same record, somewhere else.
func (e *encoder) phaseState(board string, phase Sum) Sum {
	inner := phase.Bytes()
	e.start('W', board)
	e.bytes(inner[:])
	return e.sum()
}

func (e *encoder) phaseData(board string, v *boardpb.PhaseData) Sum {
	e.start('D', board)
	e.str(v.Phase)
	e.u64(v.Version)
	e.bytes(v.Data)
	e.str(v.Author)
	e.str(v.ActingFor)
	e.str(v.Loop)
	e.i64(v.TMs)
	e.i64(v.WallMs)
	e.u64(v.Rev)
	e.str(v.Execution)
	if v.Erased {
		e.added(11, 1)
	}
	return e.sum()
}
