package limits

import (
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
)

// Paces limits each principal to so many calls a second at this node, with a burst of the same size, so that one greedy worker
// does not starve the others. Each node counts for itself.
type Paces struct {
	perSecond int // 0: no limit

	mu     sync.Mutex
	of     map[string]*pace
	others *pace // shared by the principals beyond maxPaces
}

// A pace holds the token buckets of one principal. Renewals of leases have a second bucket as a reserve. Busy workers use up the
// first as fast as it fills, and would otherwise be unable to renew their own leases.
type pace struct{ calls, renewals *rate.Limiter }

func newPace(perSecond int) *pace {
	return &pace{calls: rate.NewLimiter(rate.Limit(perSecond), perSecond), renewals: rate.NewLimiter(rate.Limit(perSecond), perSecond)}
}

// maxPaces bounds the principals that are counted one by one.
const maxPaces = 10_000

func NewPaces(perSecond int) *Paces {
	return &Paces{perSecond: perSecond, of: map[string]*pace{}}
}

// take lets one call of a principal pass, or returns a refusal that says when to try again.
func (p *Paces) take(actor *boardpb.Actor) *boardpb.Result { return p.TakeFor(actor, nil) }

// TakeFor is like Take, for a call that may bring a command. A work batch, which bundles several commands, is admitted as one
// call. Its other commands are charged afterwards, and delay later calls by a second at most. Keepalives and heartbeats use the
// reserve if the first bucket is empty.
func (p *Paces) TakeFor(actor *boardpb.Actor, c *boardpb.Command) *boardpb.Result {
	if p.perSecond == 0 {
		return nil
	}
	who := state.Principal(actor)
	now := time.Now()
	own := p.paceOf(who, now)
	limiter, what := own.calls, "calls"
	if c.GetLoopKeepalive() != nil || c.GetHeartbeat() != nil {
		if own.calls.AllowN(now, 1) {
			return nil
		}
		limiter, what = own.renewals, "renewals"
	}
	r := limiter.ReserveN(now, 1)
	wait := r.DelayFrom(now)
	if wait == 0 {
		if more := len(c.GetWorkBatch().GetSteps()) - 1; more > 0 {
			limiter.ReserveN(now, min(more, p.perSecond))
		}
		return nil
	}
	r.CancelAt(now)
	refused := refusal.New(boardpb.Code_CODE_LIMIT_REQUESTS,
		fmt.Sprintf("%s makes more than %d %s a second at this node; that is its limit", who, p.perSecond, what), "wait and repeat")
	refused.Limit, refused.Proposed = uint64(p.perSecond), boardpb.Proposed_PROPOSED_NO
	refused.RetryAfterMs = max(1, wait.Milliseconds())
	return refused
}

func (p *Paces) paceOf(who string, now time.Time) *pace {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.of[who]; l != nil {
		return l
	}
	if len(p.of) >= maxPaces {
		for name, l := range p.of { // a full bucket is the same as a new one, so it can go
			if min(l.calls.TokensAt(now), l.renewals.TokensAt(now)) >= float64(p.perSecond) {
				delete(p.of, name)
			}
		}
	}
	if len(p.of) >= maxPaces {
		if p.others == nil {
			p.others = newPace(p.perSecond)
		}
		return p.others
	}
	l := newPace(p.perSecond)
	p.of[who] = l
	return l
}
