package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An erased phase keeps its id and its dependencies, because other phases name it. Each kept version of its data becomes an empty
// object, so that reads and forks of earlier revs still work. PhaseVersions, MaxPhases and MaxPhaseConflicts bound the work, except
// for that on the audit.

const noPhaseData = "{}"

// ErasePhase removes the texts of a phase, except those in the audit, and returns how many bytes of data that were. The phase is
// pending again. If it had data, it gets a new version without any.
func (x *Txn) ErasePhase(id string) (bytes uint64) {
	bytes = x.erasePhaseData(id) + x.erasePastPhases(id) + x.dropConflictsOf(id)
	next := pendingPhase(erasedPhase(x.Phase(id)))
	if next.Version > 0 {
		next.Version = x.NextPhaseVersion(next)
		x.PutPhaseData(&boardpb.PhaseData{Phase: id, Version: next.Version, Data: []byte(noPhaseData)}, nil)
	}
	x.PutPhase(next)
	x.erasedPhases = append(x.erasedPhases, id)
	return bytes
}

// PhaseTextBytes is what ErasePhase would return.
func (b *Board) PhaseTextBytes(id string) (bytes uint64) {
	for _, d := range b.PhaseVersions(id) {
		bytes += dataBytes(d.Data)
	}
	pastPhaseTable.all(b.published, func(p *boardpb.PastPhase) bool {
		if p.Phase.GetId() == id {
			bytes += dataBytes(p.Data.GetData())
		}
		return true
	})
	b.PhaseConflicts(func(c *boardpb.PhaseConflict) bool {
		if c.Phase == id {
			bytes += dataBytes(c.Local) + dataBytes(c.Current)
		}
		return true
	})
	return bytes
}

// dataBytes is the size of what a JSON object has between its braces.
func dataBytes(object []byte) uint64 { return uint64(max(0, len(object)-len(noPhaseData))) }

func (x *Txn) erasePhaseData(id string) (bytes uint64) {
	next := &dataRecord{}
	for _, d := range x.dataCopy(id).versions {
		x.Budget().Spend(limits.ChangeWork)
		blank := erasedData(d.PhaseData)
		next.push(hashedData{blank, x.s.enc.phaseData(x.b.name, blank)})
		x.head.liveBytes += PhaseBytes(blank) - PhaseBytes(d.PhaseData)
		bytes += dataBytes(d.Data)
	}
	if len(next.versions) > 0 {
		const drop = false
		phaseDataTable.put(x, id, next, drop)
	}
	return bytes
}

func (x *Txn) erasePastPhases(id string) (bytes uint64) {
	x.Budget().Spend(limits.KeyWork * pastPhaseTable.on(x.b).len())
	pastPhaseTable.on(x.b).index.Scan(func(key string, r *Record[*boardpb.PastPhase]) bool {
		if r.newest().Phase.GetId() != id {
			return true
		}
		if p, kept := lookup(x, pastPhaseTable, key); kept {
			x.Budget().Spend(limits.ChangeWork)
			blank := &boardpb.PastPhase{Execution: p.Execution, Phase: erasedPhase(p.Phase), Data: erasedData(p.Data), EndedRev: p.EndedRev}
			x.head.liveBytes += PastPhaseBytes(blank) - PastPhaseBytes(p)
			bytes += dataBytes(p.Data.GetData())
			const drop = false
			pastPhaseTable.put(x, key, blank, drop)
		}
		return true
	})
	return bytes
}

func (x *Txn) dropConflictsOf(id string) (bytes uint64) {
	x.Budget().Spend(limits.KeyWork * disputeTable.on(x.b).len())
	disputeTable.on(x.b).index.Scan(func(key string, _ *Record[*boardpb.PhaseConflict]) bool {
		if c, kept := lookup(x, disputeTable, key); kept && c.Phase == id {
			x.Budget().Spend(limits.ChangeWork)
			x.head.liveBytes -= ConflictBytes(c)
			bytes += dataBytes(c.Local) + dataBytes(c.Current)
			const drop = true
			disputeTable.put(x, key, nil, drop)
		}
		return true
	})
	return bytes
}

// erasedPhase is a state of a phase without its name, the keys that it expects, and its conflicts.
func erasedPhase(p *boardpb.Phase) *boardpb.Phase {
	blank := ClonePhase(p)
	blank.Name, blank.Expected, blank.Strict, blank.Escalated = ErasedText, nil, false, false
	return blank
}

// pendingPhase is a phase on which nobody has worked yet.
func pendingPhase(p *boardpb.Phase) *boardpb.Phase {
	next := ClonePhase(p)
	next.Status, next.Owner, next.Inputs, next.StaleInputs = boardpb.PhaseStatus_PHASE_STATUS_PENDING, "", nil, false
	return next
}

// erasedData is what stays of a version of a phase's data, which may be nil.
func erasedData(d *boardpb.PhaseData) *boardpb.PhaseData {
	if d == nil {
		return nil
	}
	return &boardpb.PhaseData{Phase: d.Phase, Version: d.Version, Data: []byte(noPhaseData), Author: d.Author, ActingFor: d.ActingFor,
		Loop: d.Loop, TMs: d.TMs, WallMs: d.WallMs, Rev: d.Rev, Execution: d.Execution, Erased: true}
}

// erasedStates makes a new series, because readers may hold the old one.
func (e *encoder) erasedStates(board string, past series[hashedPhase]) (blank series[hashedPhase]) {
	for _, was := range past.versions {
		p := erasedPhase(was.Phase)
		blank.push(hashedPhase{p, e.phaseState(board, e.phase(board, p))})
	}
	return blank
}

// phaseThen is the phase with which a fork begins. If its data was erased since, no other phase may be built on it.
func (f *forking) phaseThen(p *boardpb.Phase) *boardpb.Phase {
	if f.then.PhaseData(p.Id, p.Version).GetErased() {
		return pendingPhase(p)
	}
	return p
}

// ErasePhaseAudit removes the names of a phase's keys from the audit, beginning at the record with the number from. If the entry's
// budget runs out, it returns the number at which to go on, and else 0.
func (x *Txn) ErasePhaseAudit(id string, from uint64) (next uint64) {
	looked := 0
	auditTable.on(x.b).index.Ascend(numberKey(from), func(_ string, r *Record[*boardpb.AuditRecord]) bool {
		a := r.newest()
		if looked > 0 && x.Budget().Spent() {
			next = a.Number
			return false
		}
		looked++
		x.Budget().Spend(limits.KeyWork)
		if isAbout := a.Phase == id || strings.Contains(a.Phase, ",") && slices.Contains(strings.Split(a.Phase, ","), id); isAbout {
			x.eraseAuditRecord(a)
		}
		return true
	})
	return next
}

func (x *Txn) eraseAuditRecord(a *boardpb.AuditRecord) {
	// A refused txn leaves a record for each of its phases, and all have the same reason, whichever phase it quotes.
	_, _, quotes := strings.Cut(a.Reason, ":")
	isOfSameRefusal := func(number uint64) bool {
		other, _ := auditTable.on(x.b).get(numberKey(number))
		isSameCommand := other.GetRev() == a.Rev && other.GetAgent() == a.Agent
		return quotes && isSameCommand && other.GetReason() == a.Reason
	}
	first, last := a.Number, a.Number
	for a.Number-first < MaxTxn && isOfSameRefusal(first-1) {
		first--
	}
	for last-a.Number < MaxTxn && isOfSameRefusal(last+1) {
		last++
	}
	for number := first; number <= last; number++ {
		x.blankAudit(number)
	}
}

// blankAudit keeps how many keys a write changed, and the word for why a command was refused.
func (x *Txn) blankAudit(number uint64) {
	a, kept := lookup(x, auditTable, numberKey(number))
	if !kept {
		return
	}
	blank := cloneAudit(a)
	word, _, _ := strings.Cut(a.Reason, ":")
	blank.Reason, blank.KeysModified, blank.KeysOmitted = strings.Clone(word), nil, a.KeysOmitted+uint32(len(a.KeysModified))
	x.Budget().Spend(limits.ReadWork)
	if !proto.Equal(a, blank) {
		x.Budget().Spend(limits.ChangeWork)
		const drop = false
		auditTable.put(x, numberKey(number), blank, drop)
	}
}
