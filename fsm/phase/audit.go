package phase

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// maxReason bounds what a record of the audit says in words.
const maxReason = 200

// Audit records what a command did to phases, or tried to, in the command's own commit (SPEC
// PH-17): of a txn for each phase that it writes. It does nothing for any other command, and a
// closed board stays as it is.
func Audit(x *state.Txn, c *boardpb.Command, r *boardpb.Result) {
	if x.ClosedRev() > 0 {
		return
	}
	seen := map[string]bool{}
	board.Audited(x, c, func(a *boardpb.AuditRecord) {
		if !seen[a.Phase] {
			seen[a.Phase] = true
			record(x, c, r, a)
		}
	})
}

func record(x *state.Txn, c *boardpb.Command, r *boardpb.Result, a *boardpb.AuditRecord) {
	a.Agent, a.Loop, a.Rev = state.Principal(c.Actor), c.Loop, r.Rev
	a.VersionBefore, a.VersionAfter = x.PhaseBefore(a.Phase).GetVersion(), x.Phase(a.Phase).GetVersion()
	a.Status, a.Reason = outcome(r)
	a.ConflictDetected = a.Status == boardpb.AuditStatus_AUDIT_STATUS_CONFLICT || a.Status == boardpb.AuditStatus_AUDIT_STATUS_ESCALATED
	if !board.Took(c, r) {
		x.PutRefusal(a)
		return
	}
	keys, omitted := x.Modified(a.Phase)
	a.KeysModified, a.KeysOmitted = keys, uint32(omitted)
	x.PutAudit(a)
}

// outcome is a result in the words of the audit.
func outcome(r *boardpb.Result) (status boardpb.AuditStatus, reason string) {
	switch {
	case r.Code != boardpb.Code_CODE_UNSPECIFIED:
		status, reason = boardpb.AuditStatus_AUDIT_STATUS_REFUSED, board.CodeName(r.Code)
		if r.Field != "" {
			reason += ": " + r.Field
		}
	case r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT:
		status, reason = boardpb.AuditStatus_AUDIT_STATUS_CONFLICT, "overlap: "+strings.Join(r.Overlap, ", ")
	case r.Outcome == boardpb.Outcome_OUTCOME_ESCALATED:
		status, reason = boardpb.AuditStatus_AUDIT_STATUS_ESCALATED, r.Field
	case r.Outcome == boardpb.Outcome_OUTCOME_HELD:
		status, reason = boardpb.AuditStatus_AUDIT_STATUS_REFUSED, "held by "+r.Holder
	case r.Outcome == boardpb.Outcome_OUTCOME_NOT_READY:
		status, reason = boardpb.AuditStatus_AUDIT_STATUS_REFUSED, "not_ready: "+strings.Join(r.Missing, ", ")
	default:
		status = boardpb.AuditStatus_AUDIT_STATUS_SUCCESS
		if r.Merged {
			reason = "merged"
		}
	}
	if len(reason) > maxReason {
		reason = strings.ToValidUTF8(reason[:maxReason], "") + "…"
	}
	return status, reason
}

// AuditFilter asks for records of the audit.
type AuditFilter struct {
	Phase string // "": of all phases
	After uint64 // a number; 0: from the oldest that is kept
	Limit uint32 // 0: 200, at most 1,000
}

// auditLook bounds how many records one page looks through.
const auditLook = 10_000

// AuditOf lists records, the oldest first. next is the number to go on after, or 0 at the end;
// a page of one phase may be empty and have a next. oldest is the number of the oldest record
// that is kept: those below it were given up.
func AuditOf(b *state.Board, f AuditFilter) (rows []*boardpb.AuditRecord, next, oldest uint64) {
	most := 200
	if f.Limit > 0 {
		most = min(int(f.Limit), 1000)
	}
	looked, size, last := 0, 0, uint64(0)
	oldest, _ = b.Audit(f.After+1, func(a *boardpb.AuditRecord) bool {
		if len(rows) == most || looked == auditLook || size > listBytes {
			next = last
			return false
		}
		looked, last = looked+1, a.Number
		if f.Phase == "" || a.Phase == f.Phase || strings.Contains(","+a.Phase+",", ","+f.Phase+",") {
			size += proto.Size(a)
			rows = append(rows, a)
		}
		return true
	})
	return rows, next, oldest
}
