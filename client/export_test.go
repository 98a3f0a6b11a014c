//go:build medium || long

package client

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
)

// What the nodes refuse more of, for the comparison with their own numbers.
const (
	WindowSize       = windowSize
	MaxLeases        = maxLeases
	LoopsPerCommand  = loopsPerCommand
	MaxReason        = maxReason
	MaxSelectedKeys  = maxSelectedKeys
	MaxAfterPatterns = maxAfterPatterns
)

// MaxEndpoints bounds what a client knows.
const MaxEndpoints = maxEndpoints

// Endpoints lists the addresses that a client knows, in the order in which it asks them.
func (c *Client) Endpoints() (addrs []string) {
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	for _, ep := range c.routes.all {
		addrs = append(addrs, ep.addr)
	}
	return addrs
}

// DoBare sends a command as it is, for the test of what becomes of one without identity:
// every exported call gives its command one.
func (c *Client) DoBare(ctx context.Context, cmd *boardpb.Command) error {
	_, err := c.do(ctx, cmd)
	return err
}

// Remedy is the step that the error of a call names for a cause.
func Remedy(cause error) string { return remedy(cause) }

// SetSleptSince replaces the clock that tells how long the machine was suspended.
func (c *Client) SetSleptSince(slept func(time.Time) time.Duration) { c.sleptSince = slept }

// SlowAfter is how long calls in flight keep others from being sent.
const SlowAfter = slowAfter

// Commands counts what the loop has sent under a seq of its own.
func (l *Loop) Commands() int {
	l.win.mu.Lock()
	defer l.win.mu.Unlock()
	return int(l.win.next - 1)
}

// Shared tells whether a lease of an opened loop was granted in a batch of several loops.
func (l *Lease) Shared() bool { return l.grantSeq == 0 }

// ForgetItemSizes makes the next large items come as a surprise.
func (b *Board) ForgetItemSizes() { b.c.claims.expected.Store(0) }

// SendOneByOne makes the handle do without work batches, as it does when the board is short of idempotency keys.
func (b *Board) SendOneByOne() { b.keysShort.note() }

// WithoutKeyIfNoneIsLeft lets a test lose the answer of the request that follows the refusal, and not the refusal itself.
func (b *Board) WithoutKeyIfNoneIsLeft(ctx context.Context, cmd *boardpb.Command, res *boardpb.Result) *boardpb.Result {
	return b.withoutKeyIfNoneIsLeft(ctx, cmd, res)
}
