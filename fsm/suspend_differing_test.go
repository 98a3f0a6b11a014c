package fsm

import "testing"

// waitedFor is a board on which a job has waited for its child claims/c1, and runs again.
func waitedFor(t *testing.T, items string) *queueRig {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(items, "suspended")
	r.finishItem("claims/c1")
	r.must("claim claims/p")
	return r
}

const firstChild = `items: "claims/c1"`

func TestARunThatDiffersPostsNothing(t *testing.T) {
	r := waitedFor(t, allParts)
	r.wantField(r.postChild("claims/c2", ""), "differing_run")

	r = waitedFor(t, firstChild)
	r.wantField(r.postChild("claims/c2", ""), "catching_up")
	r.now += 4000
	r.wantField(r.postChild("claims/c2", ""), "differing_run")
	if r.board().Lease("claims/c2") != nil {
		t.Error("the child is on the board")
	}
	r.startAfresh()
	r.wantField(r.postChild("claims/c2", ""), "")
}

func TestAParallelBranchPostsOnceTheOthersHaveCaughtUp(t *testing.T) {
	r := withParent(t, "")
	r.now += 10_000
	r.postChild("claims/c1", "")
	r.wantWait(firstChild, "suspended")
	r.finishItem("claims/c1")
	r.must("claim claims/p")
	r.now += 15_000 // the branch of c1 was slow in the first run too
	r.wantField(r.postChild("claims/c2", ""), "catching_up")
	r.postChild("claims/c1", "")
	r.wantField(r.postChild("claims/c2", ""), "")
}

func TestARunMayLeaveOutThePostsThatItsStepsOrCheckpointsSkip(t *testing.T) {
	r := waitedFor(t, firstChild)
	r.wantWait(firstChild, "c1:done7")
	r.wantField(r.postChild("claims/c2", ""), "")

	r = withParent(t, "")
	r.must(`op enqueue {items {key: "claims/c1" value: "1"} children: true step: "s" fence {%s}}`, r.leaseOfParent())
	r.must(`op store_steps {%s steps {name: "s" value: "1"}}`, r.leaseOfParent())
	r.wantWait(firstChild, "suspended")
	r.finishItem("claims/c1")
	r.must("claim claims/p")
	r.wantField(r.postChild("claims/c2", ""), "")
}

func TestARunThatDiffersAfterItsFirstWaitPostsNothing(t *testing.T) {
	r := waitedFor(t, firstChild)
	r.postChild("claims/c1", "")
	r.wantWait(firstChild, "c1:done7")
	r.postChild("claims/c2", "")
	r.must(`op wait_for {%s name: "second" items: "claims/c2"}`, r.leaseOfParent())
	r.finishItem("claims/c2")
	r.must("claim claims/p")
	r.postChild("claims/c1", "")
	r.wantWait(firstChild, "c1:done7")
	r.now += 4000
	r.wantField(r.postChild("claims/c3", ""), "differing_run")
}
