package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	kvSurface         = boardpb.Surface_SURFACE_KV
	leaseSurface      = boardpb.Surface_SURFACE_LEASE
	phaseSurface      = boardpb.Surface_SURFACE_PHASE
	transcriptSurface = boardpb.Surface_SURFACE_TRANSCRIPT
	fileSurface       = boardpb.Surface_SURFACE_FILE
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
	eachOperation(c, func(op *descriptor, _ any) {
		if all = append(all, op.surface); op.has(alsoKV) {
			all = append(all, kvSurface)
		}
	})
	return all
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
