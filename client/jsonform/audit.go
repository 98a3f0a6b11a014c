package jsonform

import boardpb "raftboard/fsm/pb"

// Audit lists what was done to phases. oldest is the number of the oldest record that the board
// still has.
func Audit(oldest uint64, records []*boardpb.AuditRecord) Object {
	return Obj("oldest", oldest, "records", Each(records, AuditRecord))
}

// AuditRecord is one line of the audit.
func AuditRecord(r *boardpb.AuditRecord) Object {
	o := Obj("timestamp", Time(r.GetWallMs()), "agent", r.GetAgent())
	o.AddSet("acting_for", r.GetActingFor())
	o.AddSet("loop", r.GetLoop())
	o = append(o, Obj("phase", r.GetPhase(), "operation", AuditOperation(r), "version_before", r.GetVersionBefore(),
		"version_after", r.GetVersionAfter(), "keys_modified", append([]string{}, r.GetKeysModified()...))...)
	o.AddSet("keys_omitted", uint64(r.GetKeysOmitted()))
	o.Add("conflict_detected", r.GetConflictDetected())
	o.AddSet("strategy", r.GetStrategy())
	o.Add("status", AuditStatus(r))
	o.AddSet("reason", r.GetReason())
	o.Add("rev", r.GetRev())
	o.AddSet("execution", r.GetExecution())
	o.AddSet("count", r.GetCount())
	o.Add("number", r.GetNumber())
	return o
}

// AuditOperation is the operation of a record as a word.
func AuditOperation(r *boardpb.AuditRecord) string {
	return EnumWord(r.GetOperation().String(), "AUDIT_OPERATION_")
}

// AuditStatus is the status of a record as a word.
func AuditStatus(r *boardpb.AuditRecord) string {
	return EnumWord(r.GetStatus().String(), "AUDIT_STATUS_")
}
