package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
)

// scrubPoints are the failpoints that a scrub passes, in order.
func scrubPoints() []string {
	return []string{"scrub-rotated", "scrub-snapshot", "scrub-snapshots-removed", "scrub-cut", "scrub-record-before"}
}

// askForScrubs moves the scrub point every second or two until ctx ends, so that all other faults meet scrubs.
func askForScrubs(ctx context.Context, h *Hand) {
	for ctx.Err() == nil {
		_, _ = h.askForScrub(ctx, 2*h.Timeout) // there may be no majority
		rest(ctx, h.between(h.Timeout, 2*h.Timeout))
	}
}

func (h *Hand) askForScrub(ctx context.Context, most time.Duration) (point uint64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return h.Admin.Scrub(ctx, client.ScrubOptions{})
}

// Scrubbed asks for one more scrub, and waits until every node has finished it.
func (h *Hand) Scrubbed(ctx context.Context) error {
	point, err := h.askForScrub(ctx, down*h.Timeout)
	if err == nil {
		_, err = h.Admin.AwaitScrub(ctx, point, 2*down*h.Timeout)
	}
	return err
}

// scrub is N18: a node loses power during a scrub, or just after it.
func scrub(ctx context.Context, h *Hand, length time.Duration) error {
	nodes, err := h.victims(ctx, []string{"leader", "one"}[h.roll(2)])
	if err != nil {
		return err
	}
	free, ok := h.take(nodes, false)
	if !ok {
		return nil
	}
	defer free()
	node := nodes[0]
	b := h.blame("N18", node)
	f := h.begin("scrub", "N18", nodes)
	when, err := h.breakInScrub(ctx, b)
	if errors.Is(err, ErrUnsupported) {
		when, err = h.slowScrub(ctx, node)
	}
	err = errors.Join(err, h.powerOff(node), h.Target.Disk(node, DiskFault{}))
	b.over() // nothing excuses a node that cannot go on from what the scrub has left
	rest(ctx, length)
	err = errors.Join(err, h.start(node), h.ready(ctx, down*h.Timeout, node))
	return h.end(f, fmt.Sprintf("%s lost power %s", h.Target.Nodes()[node], when), err)
}

// scrubWithin is how long a node may take to come to a point of a scrub, in election timeouts.
const scrubWithin = 10

// breakInScrub ends a process at a failpoint of its next scrub. What it has not synced is then still to be lost.
func (h *Hand) breakInScrub(ctx context.Context, b *blame) (when string, _ error) {
	node, point := b.nodes[0], scrubPoints()[h.roll(len(scrubPoints()))]
	if err := h.Target.Failpoint(node, point+":1:panic"); err != nil {
		return "", err
	}
	err := errors.Join(h.kill(node), h.start(node))
	for began := time.Now(); b.died() == nil && time.Since(began) < scrubWithin*h.Timeout && rest(ctx, lookEvery); {
	}
	when = "at " + point
	if b.died() == nil {
		when = "before it came to " + point
	}
	return when, errors.Join(err, h.Target.Failpoint(node, ""))
}

// slowScrub is for a driver without failpoints. It slows a node's disk, so that a scrub lasts, and returns when the node has
// cut its log, or at a drawn time before that.
func (h *Hand) slowScrub(ctx context.Context, node int) (when string, _ error) {
	if err := h.Target.Disk(node, DiskFault{Slow: h.Timeout / 100}); err != nil {
		return "", err
	}
	point, err := h.askForScrub(ctx, down*h.Timeout)
	if err != nil {
		return "", err
	}
	reached, when := func(s Status) bool { return s.First == 0 || s.First > point }, "when it had cut its log"
	if h.roll(3) == 0 {
		reached, when = func(s Status) bool { return s.Snapshot >= point }, "when it had taken a snapshot"
	}
	for began := time.Now(); time.Since(began) < scrubWithin*h.Timeout && rest(ctx, h.Timeout/200); {
		if s, err := h.status(ctx, node); err == nil && reached(s) {
			rest(ctx, h.between(0, h.Timeout/25))
			return when, nil
		}
	}
	return "before it had scrubbed", nil
}
