package board

import (
	"cmp"
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// constant: the operations erase, whose function is in fsm/erase, and scrub.
var (
	eraseOp = newOp(operation[*boardpb.Erase]{level: state.Level7, role: operators, recall: recallErasure,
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
	for _, text := range targets {
		if _, why := state.ParseTarget(text); why != "" {
			return bad("targets", "%+q: %s", clip(text), why)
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

// FieldTarget is the case of not_found for a target of an erasure, which is then in Result.Key.
const FieldTarget = "target"

// NothingToErase refuses an erasure because one of its targets matches nothing.
func NothingToErase(target string) *boardpb.Result {
	r := &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: FieldTarget, Key: target,
		Message: fmt.Sprintf("%+q matches nothing on this board, so nothing was erased", target)}
	if key, _, isVersion := strings.Cut(target, "@"); isVersion {
		return hint.Set(r, hint.New("{history $key} shows its versions", strings.TrimPrefix(key, "kv:")))
	}
	return hint.Set(r, hint.New("check the board, and correct $target or leave it out; for text that is deleted already, use {scrub-wait}", target))
}

// BadErasureCursor refuses a step of an erasure whose cursor no earlier step can have given.
func BadErasureCursor() *boardpb.Result {
	return bad("from", "give the key of the previous step's answer, or nothing for the first step")
}

// AdmitResult refuses an erasure if the actor's credential does not cover a key that holds work for one of its items. The refusal
// does not name that key, which the caller may not know.
func AdmitResult(cluster *boardpb.ClusterRecord, a *boardpb.Actor, board, key string) *boardpb.Result {
	if Admit(cluster, a, Reach{Board: board, Keys: []string{key}}) == nil {
		return nil
	}
	if r := Holds(cluster, a); r != nil {
		return r
	}
	return outOfScope(CredentialByID(cluster, a.Credential), "all results of these items")
}

func recallErasure(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	recallTally(x, k, r)
	switch {
	case r.Tally != nil:
		r.Tally.Withdrawn, r.Got = k.Got, 0
	case k.Field == FieldTarget:
		first := NothingToErase(k.Key)
		r.Message, r.Hint, r.HintWording = first.Message, first.Hint, first.HintWording
	}
}

// putOffErasure lets an erasure wait for the end of a long fork or restore of its board, or returns nil. The fork keeps the board as
// it was, also in snapshots, and the restore is about to replace it.
func putOffErasure(x *state.Txn) *boardpb.Result {
	if x.Command().GetErase() == nil {
		return nil
	}
	job := x.Job().GetCommand()
	if cmp.Or(job.GetBoardFork().GetFrom(), job.GetBoardRestore().GetName()) != x.BoardName() {
		return nil
	}
	return behindJob(job)
}

func scrub(s *state.State, _ *boardpb.Command, o *boardpb.Scrub) *boardpb.Result {
	point := s.MoveScrubPoint()
	if o.Backups {
		s.SetCluster(func(c *boardpb.ClusterRecord) { c.BackupsIndex = point })
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Version: point}
}
