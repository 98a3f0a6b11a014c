package state

import (
	boardpb "raftboard/fsm/pb"
)

// Fork makes a board of what another held right after the commit rev (SPEC F-34): its keys
// with their versions up to there, its leases with their states up to there, its phases with
// their data up to there, its messages, its files with their history, its marks, and its executions.
// Its next commit is rev+1. Loops, watermarks, remembered results, counters, usage and events stay
// behind. Nothing is given twice: what a key reached in the source since then is its floor.
// If something of it is no longer kept, nothing is made, and lack is the oldest rev that
// works. It costs what is carried over: an operator's act.
func (s *State) Fork(source, name, incarnation string, rev uint64) (lack uint64) {
	src := s.boards[source]
	then := (&Board{published: src.publish(s.applied)}).At(rev)
	then.Keys("", func(_ string, k *Key) bool { k.Newest(); return true })
	then.Leases("", func(string, *boardpb.Lease) bool { return true })
	then.Phases("", func(id string, p *boardpb.Phase) bool { then.PhaseData(id, p.Version); return true })
	then.PhaseConflicts(func(*boardpb.PhaseConflict) bool { return true })
	then.Files()
	then.messages.ascend("", then.at, func(_ string, p *boardpb.Posted) bool { then.NeedText(p); return true })
	execution := then.Execution()
	if lack = then.Lack(); lack > 0 {
		return lack
	}
	b := newBoard(s, name)
	b.head = head{rev: rev, oldestAudit: 1, nextAudit: 1, incarnation: incarnation, createdWall: s.Wall(), versionFloor: src.head.versionFloor,
		generationFloor: src.head.generationFloor, nextQueuePos: src.head.nextQueuePos, compactedRev: min(src.head.compactedRev, rev),
		forgottenRev: src.head.forgottenRev, restores: src.head.restores, trimmedChange: rev, trimmedNote: rev,
		execution: execution, forgottenConflicts: src.head.forgottenConflicts, forgottenExecutions: src.head.forgottenExecutions}
	b.setSettings(src.settings, src.schema, 1)
	then.Keys("", func(_ string, k *Key) bool {
		b.sum = b.sum.plus(b.loadKey(&s.enc, k.versions))
		for _, e := range k.versions {
			b.head.liveBytes += EntryBytes(e)
		}
		if !k.Newest().Deleted {
			b.head.keys++
		}
		return true
	})
	src.leases.index.Scan(func(key string, r *Record[*leaseRecord]) bool {
		for _, l := range r.newest().all() {
			if l.Rev > rev {
				break
			}
			if _, more := b.leases.get(l.Key); more {
				b.head.liveBytes += pastOverhead
			} else {
				b.head.liveBytes += leaseOverhead
			}
			b.sum = b.sum.plus(s.loadLease(b, l))
		}
		b.head.liveBytes += NeedsBytes(b.lease(key).GetNeeds())
		return true
	})
	src.marks.index.Scan(func(ref string, r *Record[*boardpb.Invalidation]) bool {
		if v := r.newest(); v.Rev <= rev {
			sum := s.enc.invalidation(name, v)
			b.marks.put(0, ref, v, sum)
			b.sum = b.sum.plus(sum)
			b.head.liveBytes += MarkBytes(v)
		}
		return true
	})
	s.forkPhases(b, then)
	src.messages.index.Scan(func(_ string, r *Record[*boardpb.Posted]) bool {
		p := r.newest()
		if p.Message.Rev <= rev {
			b.sum = b.sum.plus(s.loadMessage(b, p))
			b.head.liveBytes += MessageBytes(p)
		}
		return p.Message.Rev <= rev
	})
	s.forkFiles(b, then)
	s.inheritFloors(b, src)
	b.recount()
	s.boards[name] = b
	s.sum = s.sum.plus(b.sum)
	s.touch(b)
	return 0
}

// forkPhases carries over what phases were and had been at the fork's rev. Their locks are
// leases, and came with those.
func (s *State) forkPhases(b *board, then *Board) {
	rev, carry := b.head.rev, func(record *boardpb.SnapshotRecord, bytes uint64) {
		sum, _ := s.loadPlain(b, record)
		b.sum = b.sum.plus(sum)
		b.head.liveBytes += bytes
	}
	then.Phases("", func(_ string, p *boardpb.Phase) bool {
		carry(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Phase{Phase: p}}, phaseOverhead)
		rec, _ := then.phases.get(p.Id, then.at)
		for _, was := range rec.past.versions {
			if was.States < p.States {
				carry(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseState{PhaseState: was}}, pastOverhead)
			}
		}
		return true
	})
	then.phaseData.ascend("", then.at, func(_ string, data *dataRecord) bool {
		for _, d := range data.versions {
			if d.Rev <= rev {
				carry(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseData{PhaseData: d}}, PhaseBytes(d))
			}
		}
		return true
	})
	then.pastPhases.ascend("", then.at, func(_ string, p *boardpb.PastPhase) bool {
		if p.EndedRev <= rev {
			carry(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PastPhase{PastPhase: p}}, PastPhaseBytes(p))
		}
		return true
	})
	then.PhaseConflicts(func(c *boardpb.PhaseConflict) bool {
		carry(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_PhaseConflict{PhaseConflict: c}}, ConflictBytes(c))
		return true
	})
	then.Executions(func(v *boardpb.Execution) bool {
		carry(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Execution{Execution: v}}, 0)
		b.head.executionRev = v.Rev
		return true
	})
}

// inheritFloors keeps, for each key that the source gave higher numbers than the fork
// shows, how far it got.
func (s *State) inheritFloors(b, src *board) {
	raise := func(key string, version, generation uint64) {
		f, _ := b.floors.get(key)
		next := &boardpb.Floor{Key: key, Version: max(version, f.GetVersion()), Generation: max(generation, f.GetGeneration())}
		if b.reached(key) < next.Version && next.Version > f.GetVersion() ||
			b.lease(key).GetGeneration() < next.Generation && next.Generation > f.GetGeneration() {
			sum := s.enc.floor(b.name, next)
			b.sum = b.sum.plus(sum).minus(b.floors.put(0, key, next, sum))
		}
	}
	src.floors.index.Scan(func(key string, r *Record[*boardpb.Floor]) bool {
		raise(key, r.newest().Version, r.newest().Generation)
		return true
	})
	src.entries.index.Scan(func(key string, r *Record[*Key]) bool {
		raise(key, r.newest().Newest().Version, 0)
		return true
	})
	src.phases.index.Scan(func(id string, r *Record[*phaseRecord]) bool {
		raise(PhaseKey(id), r.newest().now.Version, 0)
		return true
	})
	raise(messagePrefix, src.lastMessage(), 0)
	src.leases.index.Scan(func(key string, r *Record[*leaseRecord]) bool {
		raise(key, 0, r.newest().now.Generation)
		return true
	})
	src.fileChanges.index.Scan(func(_ string, r *Record[*boardpb.FileChange]) bool {
		if c := r.newest(); b.reached(FileKey(c.File)) > 0 {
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
		rec, _ := b.phases.get(id)
		return rec.current().GetVersion()
	}
	if number, is := FileOf(key); is {
		f, _ := b.files.get(revKey(number, ""))
		return f.GetVersion()
	}
	if k, ok := b.entries.get(key); ok {
		return k.Newest().Version
	}
	return 0
}

// floor is what a key or a phase got to in the board that this one was forked from, or nil.
func (x *Txn) floor(key string) *boardpb.Floor {
	if x.b.floors.len() == 0 {
		return nil
	}
	f, _ := x.b.floors.get(key)
	return f
}
