package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A worker may keep the output of a job that it could not store, and store it in a later attempt without running the job. When the
// job goes back, that output is of the old answers. The worker cannot see that in the steps or waits, so the attempts get a mark.

// forgetOutput marks the attempts at an item that is being rewound. Their partial work becomes outdated too.
func (x *Txn) forgetOutput(key string) {
	l := x.Lease(key)
	if !l.GetPosted() || !slices.ContainsFunc(l.Previous, func(p *boardpb.Previous) bool { return !p.Forgotten }) {
		return
	}
	x.s.budget.Spend(changePrice(l))
	l = CloneLease(l)
	l.FinishedOn, l.Previous = "", slices.Clone(l.Previous)
	for i, p := range l.Previous {
		l.Previous[i] = WithOutdatedWork(p)
		l.Previous[i].Forgotten = true
	}
	x.PutLease(l)
}

// forgetOutputOnRequest leaves a rewind to the very start, for its mark, if a retry asks that a job forget its steps. The caller
// is about to store the item itself.
func (x *Txn) forgetOutputOnRequest(l *boardpb.Lease) {
	if !x.cmd.GetRetryItems().GetForgetSteps() || handsOnAnyResult(x) {
		return
	}
	if l.FinishedOn != "" || x.JobWait(l.Key, "") != nil {
		x.rewind(l.Key, cut{pos: 1})
	}
}
