package lease

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// decideOnce settles a race for a lease between the clean-up of the claim that was granted it, which gives it back, and a
// later claim of the same loop, which keeps it. The first to call decides, and both learn whether the lease is kept.
// The board cannot tell the two apart, so this works only if both claims come to this node.
func (ls *Loops) decideOnce(h Handle, keep bool) (kept bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if kept, decided := ls.kept[h]; decided {
		return kept
	}
	if ls.kept == nil || len(ls.kept) >= maxCached {
		ls.kept = map[Handle]bool{}
	}
	ls.kept[h] = keep
	return keep
}

// keepRenewed protects the leases that the loop already had from the clean-up of the claim that got them. If it comes
// too late for one, it makes sure that the lease has ended, and reports false.
func (c *claim) keepRenewed(ctx context.Context, res *boardpb.Result) (all bool) {
	all = true
	if c.lock != nil {
		return all // the board counts how often a loop has taken a lock
	}
	for _, one := range perKey(res) {
		if h := c.handle(c.loop, one); one.Renewed && !c.loops.decideOnce(h, true) {
			c.giveBack(ctx, h)
			all = false
		}
	}
	return all
}
