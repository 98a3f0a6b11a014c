package lease

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// decideOnce settles a race between two claims of one loop (one session on the board). The first claim was granted the lease
// but lost its caller, so its clean-up wants to give the lease back. The second claim was granted
// the same lease again, and wants to keep it. Whichever calls first decides, and both learn whether
// the lease is kept.
//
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

// keepRenewed looks at the leases of res that the loop already held, and stops the clean-up of an
// earlier claim from giving them back. If a clean-up has already decided to give one back,
// keepRenewed makes sure that this lease has ended, and reports false.
func (c *claim) keepRenewed(ctx context.Context, res *boardpb.Result) (all bool) {
	all = true
	if c.lock != nil {
		return all // locks have no such race, because the board counts how often a loop has taken each one
	}
	for _, one := range perKey(res) {
		const keep = true
		if h := c.handle(c.loop, one); one.Renewed && !c.loops.decideOnce(h, keep) {
			c.giveBack(ctx, h)
			all = false
		}
	}
	return all
}
