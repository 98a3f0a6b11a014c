package board

import (
	"cmp"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/stored"
)

// constant: the operations on the records of the store of attachments.
var (
	uploadBeginOp = newOp(operation[*boardpb.UploadBegin]{level: state.Level4, role: nodesOnly,
		check: func(o *boardpb.UploadBegin) *boardpb.Result {
			return firstBad(checkUpload(o.Id, o.Sha256), checkText("owner", o.Owner, state.MaxOpaque), checkText("principal", o.Principal, state.MaxOpaque))
		},
		manage: func(s *state.State, c *boardpb.Command, o *boardpb.UploadBegin) *boardpb.Result {
			noRoom := roomForUpload(s, o)
			return stored.Begin(s.BeginTxn(state.ClusterBoard, c), o, noRoom)
		}})
	uploadEndOp = newOp(operation[*boardpb.UploadEnd]{level: state.Level4, role: nodesOnly,
		check: func(o *boardpb.UploadEnd) *boardpb.Result {
			if o.Sha256 != "" && o.Ticket == "" {
				return bad("ticket", "a file needs one")
			}
			return firstBad(checkUpload(o.Id, o.Sha256), checkText("ticket", o.Ticket, state.MaxOpaque))
		},
		recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			if f := x.StoredFile(x.Command().GetUploadEnd().Sha256); f != nil && k.Outcome == boardpb.Outcome_OUTCOME_OK {
				stored.WithTicket(r, f)
			}
		},
		manage: func(s *state.State, c *boardpb.Command, o *boardpb.UploadEnd) *boardpb.Result {
			return stored.End(s.BeginTxn(state.ClusterBoard, c), o)
		}})
	attachmentSweepOp = newOp(operation[*boardpb.AttachmentSweep]{level: state.Level4, role: nodesOnly, manage: stored.Sweep,
		usesLevel7: func(o *boardpb.AttachmentSweep) bool {
			return len(o.ErasedFiles)+len(o.ErasedUploads)+len(o.Unclaimed) > 0 || o.SweptIndex > 0
		},
		check: func(o *boardpb.AttachmentSweep) *boardpb.Result {
			if n := max(len(o.Files), len(o.Abandoned), len(o.Deleted), len(o.ErasedFiles), len(o.ErasedUploads), len(o.Unclaimed)); n > stored.MaxSwept {
				return bad("attachment_sweep", "a list has %d elements; send at most %d at a time", n, stored.MaxSwept)
			}
			return nil
		}})
)

func checkUpload(id, sha string) *boardpb.Result {
	const idDigits = 32
	if !filelist.IsHex(id, idDigits) {
		return bad("id", "give %d hex digits in lower case", idDigits)
	}
	if sha != "" && !filelist.IsHex(sha, filelist.HashDigits) {
		return bad("sha256", "give %d hex digits in lower case", filelist.HashDigits)
	}
	return nil
}

// roomForUpload refuses a new upload that is past a limit. The memory budget has a reserve for finishing work on a full
// cluster. An uploader who holds an item may use half of that reserve, which leaves the other half for the item's
// completion.
func roomForUpload(s *state.State, o *boardpb.UploadBegin) *boardpb.Result {
	name := o.Board
	switch {
	case name == "" || o.Renew: // a node copies a stored file, or an upload is only kept alive
		return nil
	case s.BoardExists(name): // its own limits apply
	case name == state.DefaultBoard:
		// The default board does not exist before its first write. The cluster's own board stands in, because it has the
		// default limits too.
		name = state.ClusterBoard
	default:
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + clip(name)}
	}
	x := s.BeginTxn(name, nil)
	if r := roomForFile(x.Settings(), "", x.StoredBytes(o.Board), o.Size); r != nil {
		return r
	}
	if x.FitsBudget(0) || x.FitsHalfTheReserve(0) && s.HoldsItem(name, o.Principal) {
		return nil
	}
	return overBudget(s.Cluster(), "", x.Shortage(0))
}

// MayUpload refuses an actor who could attach no file on a board, or returns nil.
func MayUpload(v *state.View, actor *boardpb.Actor, boardName, incarnation string) *boardpb.Result {
	// An empty work batch stands for any write here, because it names no key.
	write := &boardpb.Command{Board: boardName, Actor: actor, Op: &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{}}}
	r := cmp.Or(checkNamed("board", clip(boardName)), JobEnded(v, actor), MayAct(v.Cluster(), write), Permit(write))
	switch b := v.Board(boardName); {
	case r != nil:
	case b == nil:
		r = &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + boardName}
	case incarnation != "" && incarnation != b.Incarnation():
		r = &boardpb.Result{Code: boardpb.Code_CODE_RESET, Incarnation: b.Incarnation(), Rev: b.Rev()}
	case b.Closed():
		r = &boardpb.Result{Code: boardpb.Code_CODE_STOPPING, Field: boardName, Limit: b.Head().ClosedRev}
	default:
		return nil
	}
	return Explain(r)
}

// PlanSweep lists the sweeps, which clean up the store of attachments, that would change something at the board time nowT.
// nextDueT is when another sweep becomes due even if nothing is written, or 0 for never. Plan again after the sweeps are
// applied. PlanSweep takes time in proportion to the number of files, and reads no version of a key.
func PlanSweep(v *state.View, nowT int64) (sweeps []*boardpb.AttachmentSweep, nextDueT int64) {
	return stored.Plan(v, nowT)
}
