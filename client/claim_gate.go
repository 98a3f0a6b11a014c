package client

import (
	"context"
	"slices"
	"sync"

	boardpb "raftboard/fsm/pb"
)

// claimGate keeps a loop from claiming a key while it gives back an unwanted grant of that key, and the other way round.
// A grant is unwanted if its caller left before it arrived. The board answers the loop's second claim with the same
// generation, so a release that overlapped that claim would end the lease of the new caller.
type claimGate struct {
	mu      sync.Mutex
	inside  map[string]gateSide // for each key, the sum of the sides of the calls that are in flight
	changed chan struct{}       // nil unless a call waits
}

// gateSide is the kind of a call. The two have opposite signs, so one sum tells which kind is in flight, and how many.
type gateSide int

const (
	claiming   gateSide = 1
	givingBack gateSide = -1
)

// enter waits until no call of the other side is in flight for any of the keys. Calls of one side run together.
func (g *claimGate) enter(ctx context.Context, side gateSide, keys ...string) (leave func(), err error) {
	if len(keys) == 0 {
		return func() {}, nil
	}
	g.mu.Lock()
	// The product is negative if calls of the other side are in flight for the key.
	for slices.ContainsFunc(keys, func(key string) bool { return g.inside[key]*side < 0 }) {
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, unanswered(boardpb.Proposed_PROPOSED_NO, ctx.Err(), "an earlier call of this loop for %s waits for its answer", keys[0])
		}
		g.mu.Lock()
	}
	defer g.mu.Unlock()
	g.add(side, keys)
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.add(-side, keys)
		if g.changed != nil {
			close(g.changed)
			g.changed = nil
		}
	}, nil
}

// add is called with g.mu held.
func (g *claimGate) add(n gateSide, keys []string) {
	if g.inside == nil {
		g.inside = map[string]gateSide{}
	}
	for _, key := range keys {
		g.inside[key] += n
		if g.inside[key] == 0 {
			delete(g.inside, key)
		}
	}
}

// claimedKeys lists the keys that a command claims by name. A claim of the next item never gets a key that its loop holds.
func claimedKeys(cmd *boardpb.Command) (keys []string) {
	if op := cmd.GetClaim(); op != nil {
		if len(op.Keys) > 0 {
			return op.Keys
		}
		return []string{op.Key}
	}
	for _, op := range cmd.GetTxn().GetOps() {
		if claim := op.GetClaim(); claim != nil {
			keys = append(keys, claim.Key)
		}
	}
	return keys
}
