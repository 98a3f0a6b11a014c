package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operations erase, whose function is in fsm/erase, and scrub.
var (
	eraseOp = newOp(operation[*boardpb.Erase]{level: state.Level7, role: operators, recall: recallTally,
		check: func(o *boardpb.Erase) *boardpb.Result { return CheckTargets(o.Targets) },
		reach: func(o *boardpb.Erase) Reach { return ReachOfTargets(o.GetTargets()) }})
	scrubOp = newOp(operation[*boardpb.Scrub]{level: state.Level7, role: operators, manage: scrub})
)

// maxTargets bounds the targets of one erasure.
const maxTargets = 64

// CheckTargets refuses the targets of an erasure if one is malformed.
func CheckTargets(targets []string) *boardpb.Result {
	if len(targets) == 0 || len(targets) > maxTargets {
		return bad("targets", "%d targets; give 1 to %d", len(targets), maxTargets)
	}
	for i, text := range targets {
		if _, why := state.ParseTarget(text); why != "" {
			return bad("targets", "target %d: %s", i+1, why)
		}
	}
	return nil
}

// ReachOfTargets is what a credential must cover to erase these targets.
func ReachOfTargets(targets []string) (want Reach) {
	for _, text := range targets {
		switch t, _ := state.ParseTarget(text); {
		case t.IsPattern():
			want.Keys = append(want.Keys, t.Pattern.String())
		case t.Ref.Kind == state.RefKey:
			want.Keys = append(want.Keys, t.Ref.Key)
		default:
			want.Whole = true
		}
	}
	return want
}

func scrub(s *state.State, _ *boardpb.Command, o *boardpb.Scrub) *boardpb.Result {
	point := s.MoveScrubPoint()
	if o.Backups {
		s.SetCluster(func(c *boardpb.ClusterRecord) { c.BackupsIndex = point })
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Version: point}
}
