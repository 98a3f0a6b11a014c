package client

import (
	"context"
	"maps"
	"time"

	boardpb "raftboard/fsm/pb"
)

// Ended tells that a lease ended without its holder's doing.
type Ended struct {
	Board      string
	Loop       string
	Key        string
	Generation uint64
	Cause      boardpb.EndedBy // unspecified when a refusal told, and not why
	Wall       time.Time
	OwnClock   bool            // told by the client's own deadline: no server had been heard of in time
	Refused    *boardpb.Result // set when the credential ended: the lease is not renewed any more, and runs out
}

// A node repeats an ending until the loop writes again, so the client remembers which ones it has
// shown. Beyond minShown of them, it forgets those that no answer has mentioned for shownFor.
const (
	minShown = 4096
	shownFor = time.Hour
)

// told takes the endings an answer carries: each is shown once, through the lease it
// concerns if this client holds it, and through Config.OnEnded. It reports whether any was news.
func (b *Board) told(loop string, list []*boardpb.Ended) (news bool) {
	others := b.loseLeases(list)
	news = len(others) < len(list)
	for _, e := range others {
		if b.show(leaseID{e.Key, e.Generation}) {
			b.call(Ended{
				Board: b.name, Loop: loop, Key: e.Key, Generation: e.Generation,
				Cause: e.Cause, Wall: time.UnixMilli(e.WallMs).UTC(),
			})
			news = true
		}
	}
	return news
}

// loseLeases ends the leases of this handle that a list of endings names, and returns the other endings.
func (b *Board) loseLeases(list []*boardpb.Ended) (others []*boardpb.Ended) {
	for _, e := range list {
		if lease := b.lease(leaseID{e.Key, e.Generation}); lease != nil {
			lease.lose(e.Cause, e.WallMs, false)
		} else {
			others = append(others, e)
		}
	}
	return others
}

// acknowledgeEndings tells the board that a read has shown the endings of an attached loop, so that
// the next process does not show them again. It extends no lease and takes no rev.
func (b *Board) acknowledgeEndings(ctx context.Context, l *Loop) {
	if !l.attached {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, firstTry)
	defer cancel()
	op := &boardpb.LoopKeepalive{Acknowledge: true}
	// If this fails, the endings are only shown once more.
	_, _ = b.submit(ctx, &boardpb.Command{Loop: l.id, Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: op}})
}

func (b *Board) call(e Ended) {
	if b.c.cfg.OnEnded != nil {
		b.c.cfg.OnEnded(e)
	}
}

// show notes an ending as shown; false if it was already.
func (b *Board) show(id leaseID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, known := b.shown[id]
	b.shown[id] = time.Now()
	if len(b.shown) > max(minShown, b.sweepAt) {
		maps.DeleteFunc(b.shown, func(_ leaseID, last time.Time) bool { return time.Since(last) > shownFor })
		b.sweepAt = 2 * len(b.shown)
	}
	return !known
}

func (b *Board) lease(id leaseID) *Lease {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.leases[id]
}

// add registers a lease. If the same grant was thought lost and claimed again, its next
// ending is news. It returns the Lease that another handle of the loop had for this grant, if any.
func (b *Board) add(l *Lease) (displaced *Lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	displaced, b.leases[l.id] = b.leases[l.id], l
	delete(b.shown, l.id)
	b.checkSoon()
	return displaced
}

func (b *Board) remove(l *Lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.leases[l.id] == l {
		delete(b.leases, l.id)
	}
}
