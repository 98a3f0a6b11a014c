package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftboard/jepsen/history"
)

// Copier is a Target that can copy a node's data, as a snapshot of its machine does.
type Copier interface {
	// CopyData copies what a node that is down has stored. putBack replaces that node's data with the copy, while
	// the node is down. It may be called several times.
	CopyData(node int) (putBack func() error, err error)
}

// noticeWithin is how many election timeouts the nodes have to notice that their histories differ.
const noticeWithin = 20

// oldCopy is the state of one rollback fault.
type oldCopy struct {
	*Hand
	copied  int            // the node whose old copy comes back
	absent  []int          // the nodes that are down during the writes, and so miss them
	keepers []int          // the other nodes, which alone still have the writes afterwards
	putBack []func() error // for the copied node and each absent node, the function that brings back its old data
}

// rollback is the fault N17: a node comes back from an old copy of its data, and elects a leader with nodes that were down.
// That majority lacks acknowledged writes, and when the nodes that have them return, one side must stop.
//
// No client sees the second history. At the end its nodes get their old data once more, and follow the keepers.
// So the rest of the run is one history, which holds those writes only if the keepers have kept them.
func rollback(ctx context.Context, h *Hand, length time.Duration) error {
	nodes := h.some(len(h.live()))
	// Reserve all nodes, so that no other fault hits them meanwhile. true allows this fault to hurt a majority.
	free, ok := h.take(nodes, true)
	if !ok {
		return nil
	}
	defer free()
	c := &oldCopy{Hand: h, copied: nodes[0], absent: nodes[1 : 1+h.minority()], keepers: nodes[1+h.minority():]}
	f := h.begin("rollback", "N17", nodes)
	if err := c.missWrites(ctx, length); err != nil {
		return h.end(f, "", err)
	}
	// Record that no majority is left from now until over is called.
	over := h.deserted("N17", nodes)
	clients := both(nodes, []int{Clients})
	err := errors.Join(each(nodes, h.kill), h.shape(clients, Shape{Cut: true}), c.restore())
	if err == nil {
		err = c.fork(ctx)
	}
	over()
	// End the second history: its nodes get their old data again, and the whole cluster restarts.
	// The copied node has forgotten its votes and could vote twice, so it starts only when there is a leader.
	err = errors.Join(err, c.restore(), each(h.others(c.copied), h.start), h.shape(clients, Shape{}))
	_, _, leaderless := h.leader(ctx, down*h.Timeout)
	err = errors.Join(err, leaderless, h.start(c.copied), h.ready(ctx, down*h.Timeout, nodes...))
	return h.end(f, fmt.Sprintf("%v came back from an old copy, beside %v; only %v had the writes since then",
		h.names([]int{c.copied}), h.names(c.absent), h.names(c.keepers)), err)
}

// missWrites copies the data of a majority, and lets the cluster write without the absent nodes.
func (c *oldCopy) missWrites(ctx context.Context, length time.Duration) error {
	if err := errors.Join(c.killAndCopy(c.copied), c.start(c.copied), c.ready(ctx, down*c.Timeout, c.copied)); err != nil {
		return err
	}
	if err := each(c.absent, c.killAndCopy); err != nil {
		return err
	}
	_, _, err := c.leader(ctx, down*c.Timeout)
	rest(ctx, max(length, 3*c.Timeout))
	return err
}

func (c *oldCopy) killAndCopy(node int) error {
	copier, can := c.Target.(Copier)
	if !can {
		return ErrUnsupported
	}
	if err := c.kill(node); err != nil {
		return err
	}
	putBack, err := copier.CopyData(node)
	if err == nil {
		c.putBack = append(c.putBack, putBack)
	}
	return err
}

func (c *oldCopy) restore() (err error) {
	for _, putBack := range c.putBack {
		err = errors.Join(err, putBack())
	}
	return err
}

// fork starts the nodes with old data, which elect a leader and so begin a second history. It then starts the keepers,
// and waits for a node to notice the difference and exit. It leaves all nodes down.
func (c *oldCopy) fork(ctx context.Context) error {
	forked := slices.Concat([]int{c.copied}, c.absent)
	b := c.blame("N17", c.live()...) // until b.over, a node that exits by itself counts as an effect of this fault
	defer b.over()
	f := c.begin(history.Fork, "N17", forked)
	err := each(forked, c.start)
	_, leader, leaderless := c.leader(ctx, down*c.Timeout)
	err = errors.Join(err, leaderless, each(c.keepers, c.start))
	// Wait until a node has stopped by itself, or the time is up.
	for began := time.Now(); err == nil && b.died() == nil && time.Since(began) < noticeWithin*c.Timeout; {
		if !rest(ctx, lookEvery) {
			break
		}
	}
	err = errors.Join(err, each(c.live(), c.kill))
	return c.end(f, fmt.Sprintf("they elected a leader in term %d", leader.Term), err)
}
