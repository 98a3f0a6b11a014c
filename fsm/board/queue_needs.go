package board

import (
	"fmt"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// An item can need other items, its prerequisites. It is blocked until those are done, and its worker then gets their
// results. This file describes those results to the worker, and protects a prerequisite from deletion.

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
	if grantsOmitInputs(x) {
		return
	}
	if posted := state.PostedVersion(l, x.Key(r.Key)); posted < r.Version {
		r.PostedVersion = posted
	}
	// Some facts about a grant take too long to find while a log entry is applied. NeedsMarks asks the node that answers the
	// caller to add them. Four cases set it.
	// If the item has later versions, prerequisites or earlier attempts, the node checks whether its inputs rest on invalidated records.
	if marksApply(x) && (r.PostedVersion > 0 || len(l.GetNeeds())+len(l.GetAfter())+len(l.GetPrevious()) > 0) {
		r.NeedsMarks = true
	}
	// If the item comes after items that a trigger posts, the node counts the unfinished items that may still fire that
	// trigger.
	r.NeedsMarks = r.NeedsMarks || x.IsFed(l)
	// For a child with an assignee, the node checks whether the job that posted it has assigned it to the job's own worker.
	if leaseinfo.IsAssignedChild(l) {
		r.NeedsMarks = true
	}
	// The node also adds a warning if the job's waits for other items have left work or results in doubt.
	job := x.JobWait(r.Key, "")
	r.NeedsMarks = r.NeedsMarks || job.GetKeptWork() != "" || job.GetDoubtfulWait() != ""
	origin := x.OriginOf(r.Key)
	if gaps, deleted := lineage.Gaps(l), deletedCause(x, origin); gaps != nil || deleted != "" {
		r.InputNotes = &boardpb.InputNotes{Gaps: gaps, DeletedCause: deleted}
	}
	r.Depth = origin.Depth
	r.HasAttachments = x.HasAttachments() && jobMayGetFiles(x, l)
	r.Needs = x.DescribeNeeds(l)
}

// checkNotNeeded refuses to delete an item that unfinished items need. After the deletion, those items could neither run with
// its result nor wait for it.
func checkNotNeeded(x *state.Txn, key string) *boardpb.Result {
	l := x.Lease(key)
	parent := x.KeptFor(key) // the job of another item may need this one, as a child or for a wait
	if parent == "" && l.GetDependents() == 0 {
		return nil
	}
	// Got counts the items that need it, and Missing names some.
	r := &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: key, Field: fieldNeeded}
	switch isLimited := state.ScopeOf(x.Cluster(), x.Command().GetActor()) != nil; {
	// They may lie beyond the caller's keys, and are too many to sort out while a log entry is applied.
	case isLimited && !refusalsNameAnyDependent(x):
	case parent != "":
		r.Got, r.Missing = uint64(l.GetDependents())+1, []string{parent}
	default:
		r.Got = uint64(l.Dependents)
		x.Dependents(l, func(dependent *boardpb.Lease) bool {
			r.Missing = append(r.Missing, dependent.Key)
			return len(r.Missing) < namedInText
		})
	}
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

// lostNeed returns the key of a prerequisite of the ended item l that was removed before it was done, or "". l.LostNeed is the
// position of that key in l.Needs, counted from 1. The prerequisite is looked up all the same, because a board that was forked
// at an earlier rev may still have it.
func lostNeed(from leaseSource, l *boardpb.Lease) string {
	if l.LostNeed == 0 || state.IsPrerequisite(from.Lease(l.Needs[l.LostNeed-1]), l) {
		return ""
	}
	return l.Needs[l.LostNeed-1]
}

// lostNeedHint says how to make an item run again after such a removal.
const lostNeedHint = "post the prerequisite again or do without it, then give the item its needs anew: {edit-needs $key}"
