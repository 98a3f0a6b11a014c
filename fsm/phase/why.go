package phase

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// Why explains how a phase stands: who works on it, what it waits for, what waits for it, and what
// a supervisor has to decide. It answers bad_key or not_found.
func Why(b *state.Board, id string) (rows []board.WhyRow, r *boardpb.Result) {
	if why := state.CheckPhaseID(id); why != "" {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "phase", Message: "the id of a phase " + why}
	}
	p := b.Phase(id)
	if p == nil {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: state.PhaseKey(id)}
	}
	stands := board.WhyRow{What: StatusName(p.Status), Who: p.Owner, Since: p.WallMs, About: fmt.Sprintf("version %d", p.Version)}
	if p.Status == completed {
		stands.Wording = hint.New("{phase-reopen $id}", id)
	}
	rows = append(rows, stands)
	if l := b.Lease(state.PhaseKey(id)); l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		rows = append(rows, board.WhyRow{What: "locked", Who: l.Owner, Since: l.AcquiredWallMs,
			EndsIn:  max(1, board.EffectiveExpiry(l, b.Loop(l.Loop))-b.T()),
			About:   fmt.Sprintf("generation %d, loop %s", l.Generation, l.Loop),
			Wording: hint.New("{phase-unlock $id $generation $loop $owner}", id, l.Generation, l.Loop, l.Owner)}.WithGrace(b, l))
	}
	for _, name := range p.Dependencies {
		if d := b.Phase(name); d.GetStatus() != completed {
			rows = append(rows, board.WhyRow{What: "waits", Who: d.GetOwner(), Since: d.GetWallMs(), About: "for " + name + ", which is " + StatusName(d.GetStatus()),
				Wording: hint.New("{phase-complete $id $owner}", name, d.GetOwner())})
		}
	}
	if p.Status == inProgress {
		if missing := lacking(p, b.PhaseData(id, p.Version).GetData()); len(missing) > 0 {
			rows = append(rows, board.WhyRow{What: "lacks", Who: p.Owner, Since: p.WallMs, About: "expected keys " + strings.Join(missing, ", "),
				Wording: hint.New("{phase-write $id $version}", id, p.Version)})
		}
	}
	if p.StaleInputs {
		rows = append(rows, board.WhyRow{What: "stale", About: "a phase that it was built from was reopened since", Wording: hint.New("{phase-reopen $id}", id)})
	}
	if p.Status != completed {
		b.Phases("", func(other string, o *boardpb.Phase) bool {
			if slices.Contains(o.Dependencies, id) && o.Status != completed {
				rows = append(rows, board.WhyRow{What: "blocks", Who: o.Owner, Since: p.WallMs, About: other + " waits for it",
					Wording: hint.New("{phase-complete $id $owner}", id, p.Owner)})
			}
			return true
		})
	}
	b.PhaseConflicts(func(c *boardpb.PhaseConflict) bool {
		if c.Phase == id && c.Resolution == "" {
			about := "keys " + strings.Join(few(c.Overlap), ", ")
			if more := len(c.Overlap) - listed; more > 0 {
				about += fmt.Sprintf(" and %d more", more)
			}
			rows = append(rows, board.WhyRow{What: "disputed", Who: c.RaisedBy, Since: c.WallMs, About: about,
				Wording: hint.New("{phase-settle $id}", c.Id)})
		}
		return true
	})
	if more := len(rows) - listed; more > 0 {
		rows = append(rows[:listed], board.WhyRow{What: "more", About: fmt.Sprintf("%d rows are left out", more), Wording: hint.New("{phase-export}")})
	}
	return board.WithCommands(rows), nil
}
