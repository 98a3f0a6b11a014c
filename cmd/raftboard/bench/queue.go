package bench

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

const (
	// postedAtOnce is how many items a caller posts in one batch.
	postedAtOnce = 64
	allItems     = "claims/*"
)

func itemKey(caller, n int) string { return fmt.Sprintf("claims/c%d-%d", caller, n) }

// Restock returns a Work.Ready for operations that each use up one item. Whenever a caller has used as
// many items as it posted, post adds a batch of n more, numbered from first.
func Restock(callers int, post func(ctx context.Context, caller, first, n int) error) func(context.Context, int) error {
	stocks := make([]struct{ used, posted int }, callers)
	return func(ctx context.Context, caller int) error {
		s := &stocks[caller]
		if s.used == s.posted {
			n := postedAtOnce
			if s.posted == 0 {
				n = 1 + caller%postedAtOnce // the first batches differ in size, so that the callers do not all restock at the same moments
			}
			if err := post(ctx, caller, s.posted, n); err != nil {
				return err
			}
			s.posted += n
		}
		s.used++
		return nil
	}
}

func (b *Board) postBatch(ctx context.Context, caller, first, n int) error {
	var ops []*boardpb.TxnOp
	for i := range n {
		set := &boardpb.Set{Key: itemKey(caller, first+i), Value: b.value}
		ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Set{Set: set}})
	}
	return done(b.loop(caller).Txn(ctx, nil, ops))
}

func (b *Board) claims() Work {
	next := make([]int, b.t.Callers)
	return Work{
		Ready: Restock(b.t.Callers, b.postBatch),
		Do: func(ctx context.Context, caller int) error {
			key := itemKey(caller, next[caller])
			next[caller]++
			lease, res, err := b.loop(caller).Claim(ctx, key, client.ClaimOptions{})
			if err := done(res, err); err != nil {
				return err
			}
			return done(lease.Complete(ctx, b.value, ""))
		}}
}

// postAndClaim never finds the queue empty, because every caller posts before it claims.
func (b *Board) postAndClaim(ctx context.Context, caller int, key string) (*client.Lease, error) {
	if err := done(b.loop(caller).Set(ctx, key, b.value, client.SetOptions{})); err != nil {
		return nil, err
	}
	lease, res, err := b.loop(caller).ClaimNext(ctx, allItems, client.ClaimOptions{})
	return lease, done(res, err)
}

func (b *Board) queue() Work {
	posted := make([]int, b.t.Callers)
	return Work{Do: func(ctx context.Context, caller int) error {
		posted[caller]++
		lease, err := b.postAndClaim(ctx, caller, itemKey(caller, posted[caller]))
		if err != nil {
			return err
		}
		return done(lease.Complete(ctx, b.value, ""))
	}}
}

// chainedClaims gives every caller a first item, so that each operation has one to complete.
func (b *Board) chainedClaims(ctx context.Context) (Work, error) {
	held := make([]*client.Lease, b.t.Callers)
	var all errgroup.Group
	for caller := range held {
		all.Go(func() (err error) {
			held[caller], err = b.postAndClaim(ctx, caller, fmt.Sprintf("claims/c%d-first", caller))
			return err
		})
	}
	return Work{
		Ready: Restock(b.t.Callers, b.postBatch),
		Do: func(ctx context.Context, caller int) error {
			next, res, err := held[caller].CompleteAndClaimNext(ctx, client.Done{Result: b.value}, allItems, client.NextOptions{})
			if err := done(res, err); err != nil {
				return err
			}
			if next == nil {
				return &client.Error{Result: res.Results[0]} // the answer to the claim
			}
			held[caller] = next
			return nil
		}}, all.Wait()
}
