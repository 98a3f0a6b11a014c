package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

var auditTable = new(plainTable[*boardpb.AuditRecord]) // constant: by number

// Modified are the keys of a phase's data that this Txn changes, sorted, as far as a record of
// the audit holds them, and how many it leaves out.
func (x *Txn) Modified(phase string) (keys []string, omitted int) {
	keys = slices.Clone(x.modified[phase])
	slices.Sort(keys)
	keys = slices.Compact(keys)
	room := MaxAuditKeys
	for i, key := range keys {
		if room -= len(key); room < 0 {
			return keys[:i:i], len(keys) - i
		}
	}
	return keys, 0
}

// PutAudit adds a record to the audit; its number and stamps are filled in here. Only the
// newest are kept, as many as the board's setting says (SPEC F-32); more go than come where a
// lower setting is not reached yet.
func (x *Txn) PutAudit(a *boardpb.AuditRecord) (number uint64) {
	a.Number, a.TMs, a.WallMs = x.head.nextAudit, x.T(), x.Wall()
	a.ActingFor, a.Execution = x.actingBy(), x.head.execution
	auditTable.put(x, numberKey(a.Number), a, false)
	x.head.nextAudit++
	for n := 0; n < 4 && x.head.nextAudit-x.head.oldestAudit > x.b.maxAudit(); n++ {
		auditTable.put(x, numberKey(x.head.oldestAudit), nil, true)
		x.head.oldestAudit++
	}
	return a.Number
}

// PutRefusal adds the record of a refusal. Above the rate of notes (SPEC F-21) those of one
// principal within one second of board time are one record, with their count.
func (x *Txn) PutRefusal(a *boardpb.AuditRecord) {
	r := x.rate(a.Agent)
	if r.Audited < NotesPerSecond {
		r.Audited++
		rateTable.put(x, a.Agent, r, false)
		x.PutAudit(a)
		return
	}
	sum, known := lookup(x, auditTable, numberKey(r.Summed))
	if known && r.Summed > 0 {
		next := cloneAudit(sum)
		next.Count, next.TMs, next.WallMs, next.Rev = sum.Count+1, x.T(), x.Wall(), a.Rev
		auditTable.put(x, numberKey(next.Number), next, false)
		return
	}
	r.Summed = x.PutAudit(&boardpb.AuditRecord{Agent: a.Agent, ActingFor: a.ActingFor, Operation: a.Operation, Status: a.Status,
		Reason: "further refusals within the second, whatever the operation", Rev: a.Rev, Count: 1})
	rateTable.put(x, a.Agent, r, false)
}

func cloneAudit(a *boardpb.AuditRecord) *boardpb.AuditRecord {
	return &boardpb.AuditRecord{Number: a.Number, TMs: a.TMs, WallMs: a.WallMs, Agent: a.Agent, ActingFor: a.ActingFor, Loop: a.Loop,
		Phase: a.Phase, Operation: a.Operation, VersionBefore: a.VersionBefore, VersionAfter: a.VersionAfter, KeysModified: a.KeysModified,
		KeysOmitted: a.KeysOmitted, ConflictDetected: a.ConflictDetected, Strategy: a.Strategy, Status: a.Status, Reason: a.Reason,
		Rev: a.Rev, Count: a.Count, Execution: a.Execution}
}

// Audit calls each for the records from a number on, in order. Oldest and next are the number
// of the oldest one that is kept and of the one to come.
func (b *Board) Audit(from uint64, each func(a *boardpb.AuditRecord) bool) (oldest, next uint64) {
	auditTable.in(b.published).ascend(numberKey(from), b.at, func(_ string, a *boardpb.AuditRecord) bool { return each(a) })
	return b.head.oldestAudit, b.head.nextAudit
}

func (e *encoder) audit(board string, v *boardpb.AuditRecord) Sum {
	e.start('J', board)
	e.u64(v.Number)
	e.i64(v.TMs)
	e.i64(v.WallMs)
	e.str(v.Agent)
	e.str(v.ActingFor)
	e.str(v.Loop)
	e.str(v.Phase)
	e.u64s([]uint64{uint64(v.Operation), v.VersionBefore, v.VersionAfter})
	e.strs(v.KeysModified)
	e.u64(uint64(v.KeysOmitted))
	e.flag(v.ConflictDetected)
	e.str(v.Strategy)
	e.u64(uint64(v.Status))
	e.str(v.Reason)
	e.u64s([]uint64{v.Rev, v.Count})
	e.str(v.Execution)
	return e.sum()
}
