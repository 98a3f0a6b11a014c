package state

import (
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

var floorTable = new(plainTable[*boardpb.Floor]) // constant: by key; only a fork writes them

// Fork makes a board of what another held right after the commit rev (SPEC F-34): its keys
// with their versions up to there, its leases with their states up to there, its phases with
// their data up to there, its messages, its files with their history, its marks, and its executions.
// Its next commit is rev+1. Loops, watermarks, remembered results, counters, usage and events stay
// behind. Nothing is given twice: what a key reached in the source since then is its floor.
// If something of it is no longer kept, nothing is made, and lack is the oldest rev that
// works. It costs what is carried over: an operator's act.
func (s *State) Fork(source, name, incarnation string, rev uint64) (lack uint64) {
	src := s.ForkSource(source)
	then := src.At(rev)
	then.Keys("", func(_ string, k *Key) bool { k.newest(); return true })
	then.PeekLeases("", func(_ string, l *boardpb.Lease) bool {
		if !forksIgnoreLostVersions(s) && rev < src.Rev() {
			then.needNamed(l)
		}
		return true
	})
	then.Phases("", func(id string, p *boardpb.Phase) bool { then.PhaseData(id, p.Version); return true })
	then.PhaseConflicts(func(*boardpb.PhaseConflict) bool { return true })
	then.Files()
	messageTable.walk(then, func(p *boardpb.Posted) bool { then.NeedText(p); return true })
	execution := then.Execution()
	if lack = s.lackOfFork(then); lack > 0 {
		return lack
	}
	b := newBoard(s, name)
	b.head = head{rev: rev, oldestAudit: 1, nextAudit: 1, incarnation: incarnation, createdWall: s.Wall(), versionFloor: src.head.versionFloor,
		generationFloor: src.head.generationFloor, nextQueuePos: src.head.nextQueuePos, compactedRev: min(src.head.compactedRev, rev),
		forgottenRev: src.head.forgottenRev, restores: src.head.restores, trimmedChange: rev, trimmedNote: rev,
		execution: execution, forgottenConflicts: src.head.forgottenConflicts, forgottenExecutions: src.head.forgottenExecutions}
	b.setSettings(src.settings, src.schema, 1)
	f := &forking{s: s, b: b, then: then}
	for _, t := range tables {
		if f.table = t.describe(); f.table.fork != nil {
			f.table.fork(f)
		}
	}
	s.inheritFloors(b, src)
	b.recount()
	if !forksKeepNewestTurns(s) {
		f.matchTurnsToItems()
	}
	s.boards[name] = b
	s.sum = s.sum.plus(b.sum)
	s.touch(b)
	return 0
}

// ForkSource is the board that Fork copies. A scratch State has no such board, only its image.
func (s *State) ForkSource(name string) *Board {
	if b := s.boards[name]; b != nil {
		return &Board{published: b.publish(s.applied), meter: s.meter}
	}
	return &Board{published: s.forkSource, meter: s.meter}
}

// forking fills the board b with what the source held then, one table after the other.
type forking struct {
	s     *State
	b     *board
	then  *Board
	table *descriptor
	peek  leasePeek
}

// carry loads one record into the current table. It returns true, so that a walk goes on.
func (f *forking) carry(field protoreflect.Name, v proto.Message, bytes uint64) bool {
	f.b.sum = f.b.sum.plus(f.table.load(f.s, f.b, recordOf(recordArms.Fields().ByName(field), v)))
	f.b.head.liveBytes += bytes
	return true
}

func (f *forking) keys() {
	b := f.b
	f.then.Keys("", func(key string, k *Key) bool {
		copies := make([]*packed, len(k.versions))
		for i, p := range k.versions {
			b.meter.spend(1)
			copies[i] = f.s.enc.forked(b.name, p)
			b.head.liveBytes += p.entryBytes()
		}
		b.sum = b.sum.plus(b.loadKey(key, copies))
		if !k.newest().Deleted {
			b.head.keys++
		}
		return true
	})
}

func (f *forking) leases() {
	b := f.b
	var l boardpb.Lease
	leaseTable.walk(f.then, func(stored storedLease) bool {
		var copies []*packed
		rec := leaseStates(stored, "")
		for _, p := range rec.all() {
			if IsPathLock(p.key()) {
				break
			}
			if p.Rev > f.then.Rev() {
				if len(copies) > 0 && f.forgetInAdvance(&l, p) {
					copies[len(copies)-1] = f.s.enc.packLease(b.name, &l)
				}
				break
			}
			p.readLease(&l)
			l.Lineage = f.lineageThen(l.Lineage)
			copies = append(copies, f.s.enc.packLease(b.name, &l))
		}
		if len(copies) > 0 {
			b.sum = b.sum.plus(f.s.loadLease(b, l.Key, copies, &f.peek))
			b.head.liveBytes += leaseOverhead + pastOverhead*uint64(len(copies)-1) + listBytes(&l)
		}
		return true
	})
}

func (f *forking) marks() {
	markTable.walk(f.then, func(v *boardpb.Invalidation) bool {
		v = f.erasedByNow(v)
		return v.Rev > f.then.Rev() || f.carry("invalidation", v, MarkBytes(v))
	})
}

func (f *forking) messages() {
	messageTable.walk(f.then, func(v *boardpb.Posted) bool {
		return v.Message.Rev <= f.then.Rev() && f.carry("posted", v, MessageBytes(v))
	})
}

func (f *forking) pastPhases() {
	pastPhaseTable.walk(f.then, func(v *boardpb.PastPhase) bool {
		return v.EndedRev > f.then.Rev() || f.carry("past_phase", v, PastPhaseBytes(v))
	})
}

func (f *forking) phases() {
	f.then.Phases("", func(_ string, p *boardpb.Phase) bool {
		f.carry("phase", f.phaseThen(p), phaseOverhead)
		rec, _ := phaseTable.in(f.then.published).get(p.Id, f.then.at)
		for _, was := range rec.past.versions {
			if was.States < p.States {
				f.carry("phase_state", was.Phase, pastOverhead)
			}
		}
		return true
	})
}

func (f *forking) phaseData() {
	phaseDataTable.walk(f.then, func(data *dataRecord) bool {
		for _, d := range data.versions {
			if d.Rev <= f.then.Rev() {
				f.carry("phase_data", d.PhaseData, PhaseBytes(d.PhaseData))
			}
		}
		return true
	})
}

func (f *forking) disputes() {
	f.then.PhaseConflicts(func(c *boardpb.PhaseConflict) bool { return f.carry("phase_conflict", c, ConflictBytes(c)) })
}

func (f *forking) executions() {
	f.then.Executions(func(v *boardpb.Execution) bool {
		f.b.head.executionRev = v.Rev
		return f.carry("execution", v, 0)
	})
}

// inheritFloors keeps, for each key that the source gave higher numbers than the fork
// shows, how far it got.
func (s *State) inheritFloors(b *board, src *Board) {
	raise := func(key string, version, generation uint64) {
		key = strings.Clone(key) // it may be a part of a record of the source
		f, _ := floorTable.on(b).get(key)
		next := &boardpb.Floor{Key: key, Version: max(version, f.GetVersion()), Generation: max(generation, f.GetGeneration())}
		if b.reached(key) < next.Version && next.Version > f.GetVersion() ||
			b.lease(key).GetGeneration() < next.Generation && next.Generation > f.GetGeneration() {
			sum := s.enc.floor(b.name, next)
			b.sum = b.sum.plus(sum).minus(floorTable.on(b).put(0, key, next, sum))
		}
	}
	floorTable.walk(src, func(f *boardpb.Floor) bool { raise(f.Key, f.Version, f.Generation); return true })
	entryTable.walk(src, func(k *Key) bool { raise(k.newest().key(), k.newest().Version, 0); return true })
	phaseTable.walk(src, func(p *phaseRecord) bool { raise(PhaseKey(p.now.Id), p.now.Version, 0); return true })
	raise(messagePrefix, src.LastMessage(), 0)
	leaseTable.walk(src, func(stored storedLease) bool {
		if l := stored.now.lease(); !IsPathLock(l.Key) {
			raise(l.Key, 0, l.Generation)
		}
		return true
	})
	fileChangeTable.walk(src, func(c *boardpb.FileChange) bool {
		if b.reached(FileKey(c.File)) > 0 {
			raise(FileKey(c.File), c.Version, 0)
		}
		return true
	})
}

// reached is the newest version of a key, or of the phase of a PhaseKey, or the newest message; 0 is none.
func (b *board) reached(key string) uint64 {
	if key == messagePrefix {
		return b.lastMessage()
	}
	if id, is := PhaseOf(key); is {
		rec, _ := phaseTable.on(b).get(id)
		return rec.current().GetVersion()
	}
	if number, is := FileOf(key); is {
		f, _ := fileTable.on(b).get(revKey(number, ""))
		return f.GetVersion()
	}
	if k, ok := entryTable.on(b).get(key); ok {
		return k.newest().Version
	}
	return 0
}

// floor is what a key or a phase got to in the board that this one was forked from, or nil.
func (x *Txn) floor(key string) *boardpb.Floor {
	if floorTable.on(x.b).len() == 0 {
		return nil
	}
	f, _ := floorTable.on(x.b).get(key)
	return f
}
