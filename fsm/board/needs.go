package board

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// leaseSource is a Txn or a Board.
type leaseSource interface {
	Lease(key string) *boardpb.Lease
}

// unmetNeeds lists up to limit prerequisites of an item that are not done.
func unmetNeeds(from leaseSource, l *boardpb.Lease, limit int) (keys []string) {
	limit = min(limit, int(l.GetUnmet()))
	for _, key := range l.GetNeeds() {
		if len(keys) == limit {
			break
		}
		if need := from.Lease(key); state.IsPrerequisite(need, l) && need.State != done {
			keys = append(keys, key)
		}
	}
	return keys
}

// describeInputs adds to a grant where the worker finds the item's input and the results that it needs.
func describeInputs(x *state.Txn, r *boardpb.Result, l *boardpb.Lease) {
	if !x.AtLevel(state.Level2) {
		return
	}
	if posted := state.PostedVersion(l, x.Key(r.Key)); posted < r.Version {
		r.PostedVersion = posted
	}
	for _, key := range l.GetNeeds() {
		one := &boardpb.Need{Key: key, Purged: true}
		if need := x.Lease(key); state.IsPrerequisite(need, l) {
			one.ResultRef, one.Purged = need.ResultRef, false
		}
		r.Needs = append(r.Needs, one)
	}
}

// checkNotNeeded refuses to delete an item that unfinished items need. They could otherwise neither run
// with its result nor wait for it.
func checkNotNeeded(x *state.Txn, key string) *boardpb.Result {
	l := x.Lease(key)
	if l.GetDependents() == 0 {
		return nil
	}
	r := &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: key, Field: fieldNeeded, Got: uint64(l.Dependents)}
	x.Dependents(l, func(dependent *boardpb.Lease) bool {
		r.Missing = append(r.Missing, dependent.Key)
		return len(r.Missing) < namedInText
	})
	return r
}

// SomeOf names the first few of total keys and counts the rest.
func SomeOf(keys []string, total uint64) string {
	keys = keys[:min(len(keys), namedInText)]
	switch named := uint64(len(keys)); {
	case named == 0:
		return fmt.Sprintf("%d in all", total)
	case named < total:
		return fmt.Sprintf("%s and %d more", strings.Join(keys, ", "), total-named)
	}
	return strings.Join(keys, ", ")
}

// stuckFinder finds the parked item that keeps a blocked one from ever running. It looks at each item
// once, however many it is asked about.
type stuckFinder struct {
	board  *state.Board
	causes map[string]*boardpb.Lease // by the key of a blocked item; nil: it is not stuck
}

func newStuckFinder(b *state.Board) stuckFinder {
	return stuckFinder{board: b, causes: map[string]*boardpb.Lease{}}
}

// cause is a parked item that a blocked one needs, directly or through others, or nil. The walk uses its
// own stack because a chain may be as long as the board.
func (f stuckFinder) cause(l *boardpb.Lease) *boardpb.Lease {
	type visit struct {
		key   string
		needs []string // still to look at
	}
	var path []visit
	var found *boardpb.Lease
	for next := l; ; {
		switch cause, seen := f.causes[next.Key]; {
		case seen:
			found = cause
		case next.State == parked:
			found = next
		case next.Status() == boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
			path = append(path, visit{next.Key, unmetNeeds(f.board, next, state.MaxNeeds)})
		}
		for len(path) > 0 && (found != nil || len(path[len(path)-1].needs) == 0) {
			f.causes[path[len(path)-1].key] = found
			path = path[:len(path)-1]
		}
		if len(path) == 0 {
			return found
		}
		top := &path[len(path)-1]
		next, top.needs = f.board.Lease(top.needs[0]), top.needs[1:]
	}
}

// whyBlocked says which prerequisites an item waits for, and whether it waits in vain.
func whyBlocked(b *state.Board, l *boardpb.Lease) []WhyRow {
	rows := []WhyRow{{What: "blocked", About: fmt.Sprintf("prerequisites not done: %d of %d", l.Unmet, len(l.Needs))}}
	for _, key := range unmetNeeds(b, l, whyWaiting) {
		need := b.Lease(key)
		rows = append(rows, WhyRow{What: "needs", Who: need.Owner, About: key + " is " + need.Status().Word(), Wording: hint.New("{why $key}", key)})
	}
	if cause := newStuckFinder(b).cause(l); cause != nil {
		rows = append(rows, WhyRow{What: "stuck", Since: cause.EndedWallMs, About: "it cannot run while " + cause.Key + " is parked",
			Wording: hint.New("{unpark $key}", cause.Key)})
	}
	return rows
}
