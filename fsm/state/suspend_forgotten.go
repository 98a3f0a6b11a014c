package state

import (
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A child's input is a copy of what its job has worked out. When the job forgets that work, because it goes back to a wait or starts
// afresh, the child and its descendants are moot: the job will post others instead, or the same keys again.
// A follow-up of the kind cancelLeft walks each such tree (see steer.CancelForgotten). Its CauseItem is the job.

// ForgottenReason is the reason with which the board cancels such a child.
const ForgottenReason = "its parent went back to an earlier step, or started afresh"

// StartAfresh makes a job forget its children, steps and waits. If its item is suspended, the caller must then store that again.
func (x *Txn) StartAfresh(job *boardpb.Lease) {
	x.ForgetChildren(job)
	x.ForgetSteps(job)
}

// ForgetChildren makes all children of a job moot, except those that the keys and patterns in spared match.
func (x *Txn) ForgetChildren(job *boardpb.Lease, spared ...string) {
	if x.HasChildren(job) {
		x.forgetTree(job.Key, job.Key, spared, x.revOfForgetting(job.Key))
	}
}

// revOfForgetting is the rev of the change that makes a job forget work now. A fork of that rev must not have the work either.
func (x *Txn) revOfForgetting(job string) uint64 {
	if l := x.Lease(job); isQueued(l) && x.JobWait(job, "").GetRedo() { // the gate carries out a retry in a later commit
		return l.Rev
	}
	return x.changeRev()
}

// forgetTree leaves the follow-up for the tree of root, which is a child of job or job itself.
func (x *Txn) forgetTree(root, job string, spared []string, rev uint64) {
	if begun := x.followUp(cancelLeft, root); begun != nil && root == job { // the job's own parent may have forgotten it
		job, rev = begun.CauseItem, begun.CauseRev
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: cancelLeft, Key: root, CauseItem: strings.Clone(job), CauseRev: rev, Needs: spared})
}

// ForgottenTree is the board's next follow-up if it is of that kind, or nil.
func (x *Txn) ForgottenTree() *boardpb.FollowUp {
	if f := x.nextFollowUps()[0]; f.Kind == cancelLeft {
		return f
	}
	return nil
}

// PutTreeCursor stores where the walk of such a follow-up goes on. With "", it ends the follow-up.
func (x *Txn) PutTreeCursor(f *boardpb.FollowUp, cursor string) {
	rest := &boardpb.FollowUp{Kind: cancelLeft, Key: f.Key, CauseItem: f.CauseItem, CauseRev: f.CauseRev, Needs: f.Needs, From: cursor}
	x.keepFollowUp(rest, cursor != "")
}

// MarkForgotten makes a done or cancelled descendant of job moot as of a rev, and tells whether that was still to do.
func (x *Txn) MarkForgotten(key, job string, rev uint64) bool {
	l := x.Lease(key)
	if l.Lineage.GetWithdrawn() == causeWithdrawn {
		return false
	}
	l = CloneLease(l)
	lineage.Change(l, func(v *boardpb.Lineage) { v.OutdatedJob = "" })
	x.markWithdrawn(l, causeWithdrawn, withdrawal{rev: min(rev, x.PendingRev()), ownItem: job})
	x.recheckFollowers(key)
	x.feedInPlaceOf(l, x.Lease(job))
	return true
}

// forgetChildrenOfMoot runs when an item has changed from old to l. A trigger's item that has become moot takes its children with
// it, also those that it posts until its job ends. A reviewer keeps them, because it has made them knowing that.
func (x *Txn) forgetChildrenOfMoot(old, l *boardpb.Lease) {
	isMoot := l.Lineage.GetWithdrawn() == causeWithdrawn && !lineage.IsForgotten(l)
	isNews := old.GetLineage().GetWithdrawn() != causeWithdrawn || isHeld(old) && !isHeld(l)
	if isMoot && isNews && !l.Lineage.SentCauseBack {
		x.ForgetChildren(l)
	}
}

// onlyForgotten sets the bits, as in Lease.Unmatched, of the patterns whose items are all forgotten children. A follower waits for
// a first match again, because the job is about to post others.
func (x *Txn) onlyForgotten(after []string) (bits uint32) {
	Patterns(after, func(entry string, bit uint32) {
		if counts := x.afterGroup(entry).now(); counts.forgotten > 0 && counts.forgotten == counts.items {
			bits |= bit
		}
	})
	return bits
}
