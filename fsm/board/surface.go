package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// surfaceLead begins the field of a refusal that names a surface which the board is without.
const surfaceLead = "without "

// SurfaceNames are the surfaces that a board can be without (SPEC X-9), as its settings name them.
func SurfaceNames() map[boardpb.Surface]string { return boardpb.SurfaceNames() }

// Has refuses what belongs to a surface that a board with these settings is without, or answers nil.
func Has(settings *boardpb.BoardSettings, surfaces ...boardpb.Surface) *boardpb.Result {
	for _, s := range settings.GetWithout() {
		if slices.Contains(surfaces, s) {
			return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Field: surfaceLead + SurfaceNames()[s]}
		}
	}
	return nil
}

// Offered refuses a command of a surface that the board is without. Who asks for a notice or for
// instructions is told nothing: the host of an agent need not know how its board is set up.
func Offered(x *state.Txn) *boardpb.Result {
	if len(x.Settings().GetWithout()) == 0 {
		return nil
	}
	c := x.Command()
	r := Has(x.Settings(), surfacesOf(c)...)
	if r != nil && (c.GetFileNotice() != nil || c.GetFileInstructions() != nil) {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, File: &boardpb.FileAnswer{Notice: true}}
	}
	return r
}

// surfacesOf are those that a command belongs to; none are loops, and what concerns every record.
func surfacesOf(c *boardpb.Command) (all []boardpb.Surface) {
	switch c.Op.(type) {
	case *boardpb.Command_Txn:
		for _, op := range c.GetTxn().Ops {
			if one := Alone(c, op); one != nil {
				all = append(all, surfacesOf(one)...)
			} else {
				all = append(all, surfaceOf(txnOp(op)))
			}
		}
		return all
	case *boardpb.Command_Heartbeat, *boardpb.Command_ClaimNext, *boardpb.Command_Reopen, *boardpb.Command_Unpark, *boardpb.Command_ForceRelease:
		return append(all, boardpb.Surface_SURFACE_LEASE)
	case *boardpb.Command_Enqueue, *boardpb.Command_Purge:
		return append(all, boardpb.Surface_SURFACE_KV, boardpb.Surface_SURFACE_LEASE)
	case *boardpb.Command_PhaseDefine, *boardpb.Command_PhaseSettle:
		return append(all, boardpb.Surface_SURFACE_PHASE)
	case *boardpb.Command_Post, *boardpb.Command_CommitDelta, *boardpb.Command_NotePresent, *boardpb.Command_DropConversation,
		*boardpb.Command_ImportWatermarks, *boardpb.Command_PostDigest, *boardpb.Command_ArchiveMessages:
		return append(all, boardpb.Surface_SURFACE_TRANSCRIPT)
	case *boardpb.Command_MemberStart, *boardpb.Command_MemberEnd:
		return append(all, boardpb.Surface_SURFACE_FILE)
	}
	switch {
	case FileOp(c) != nil || looks(c):
		return append(all, boardpb.Surface_SURFACE_FILE)
	case phaseOp(c) != nil:
		return append(all, boardpb.Surface_SURFACE_PHASE)
	}
	return append(all, surfaceOf(plainOp(c)))
}

func surfaceOf(op any) boardpb.Surface {
	switch op.(type) {
	case *boardpb.Set, *boardpb.Append, *boardpb.Delete:
		return boardpb.Surface_SURFACE_KV
	case *boardpb.Claim, *boardpb.Release, *boardpb.Complete, *boardpb.Fail:
		return boardpb.Surface_SURFACE_LEASE
	case *boardpb.PhaseWrite:
		return boardpb.Surface_SURFACE_PHASE
	}
	return boardpb.Surface_SURFACE_UNSPECIFIED
}

// checkWithout refuses settings that switch off what is no surface of its own.
func checkWithout(s *boardpb.BoardSettings) *boardpb.Result {
	for _, off := range s.GetWithout() {
		if SurfaceNames()[off] == "" {
			return bad("without", "%s cannot be switched off", strings.ToLower(strings.TrimPrefix(off.String(), "SURFACE_")))
		}
	}
	return nil
}
