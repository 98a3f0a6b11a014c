package cli

import (
	"context"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A loop is a session on the board: it holds leases. If nobody renews it within its TTL, it ends as soon as it holds none. This
// file opens and closes loops for commands that make a call or two and then exit.

// Bounds of the loop a one-shot command opens for itself.
const (
	ShortestLoop = 30 * time.Second
	longestLoop  = state.MaxLoopTTLMs * time.Millisecond
	CommonLease  = state.DefaultLeaseMs * time.Millisecond // of a namespace that names none
)

// LoopTTL returns the TTL for a loop that is opened to hold a lease of this duration. The loop outlives the lease, so that a holder who
// is late hears "lease expired" and not "no such loop".
func LoopTTL(lease time.Duration) time.Duration {
	return min(max(ShortestLoop, 2*lease), longestLoop)
}

// OpenLoop opens a loop that this process does not renew. Only later commands that name it keep it alive.
func (rem *Remote) OpenLoop(ctx context.Context, ttl time.Duration, label string) (string, error) {
	b, err := rem.Board(ctx)
	if err != nil {
		return "", err
	}
	l, err := b.OpenLoop(ctx, client.LoopOptions{TTL: ttl, Label: label, Manual: true})
	if err != nil {
		return "", Refused(err)
	}
	return l.ID(), nil
}

// CloseLoop gives back a loop that turned out to hold nothing; if that fails it ends by its ttl.
func (rem *Remote) CloseLoop(ctx context.Context, id string) {
	if b, err := rem.Board(ctx); err == nil {
		if err := b.AttachLoop(id).Close(ctx); err != nil {
			rem.console.Warn("warning: loop %s was not closed: %v", id, err)
		}
	}
}

// ApplyInLoop is Apply for a command that needs a loop. Without --loop it opens one for this call. The new loop holds no lease, so the
// board will refuse a command that needs one, but its refusal then names the real holder.
func (rem *Remote) ApplyInLoop(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	if rem.g.Loop != "" {
		return rem.Apply(ctx, cmd)
	}
	id, err := rem.OpenLoop(ctx, ShortestLoop, "")
	if err != nil {
		return nil, err
	}
	rem.g.Loop = id
	r, err := rem.Apply(ctx, cmd)
	rem.g.Loop = ""
	rem.CloseLoop(ctx, id)
	return r, err
}

// LastWords bounds the calls that clean up after a child has ended or the command was interrupted.
const LastWords = 5 * time.Second

// WaitNoMore cancels an interrupted command's wait on the board. key is the idempotency key of that wait.
func (rem *Remote) WaitNoMore(ctx context.Context, l *client.Loop, key string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LastWords)
	defer cancel()
	_, err := client.SplitOutcome(l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_WaitCancel{WaitCancel: &boardpb.WaitCancel{IdempotencyKey: key}}}))
	if err != nil {
		rem.console.Warn("warning: the loop may still be waiting: %v", err)
	}
}
