package bench

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
)

// Workloads lists what Work makes ready, and at last "work" and "work-rules", which Drain measures, "watch", which Fanout measures, and "hold".
func Workloads() []string {
	return []string{"set", "append", "claim-complete", "get", "mixed", "queue", "complete-and-claim", "work", "work-rules", "watch", "hold"}
}

// Work makes a workload ready, for which it may write to the board.
//
//   - set: a compare-and-set that names the version its caller read, on keys of its own
//   - append: an item for a key of the caller
//   - claim-complete: an item that was posted is claimed, then completed with a result; the items are
//     posted in between, many in one transaction, which takes time and is no operation
//   - get: a linearizable read of a key
//   - mixed: of ten operations five gets, three sets, one append, one claim-complete
//   - queue: an item is posted to a queue that all callers share, and the first one is claimed and completed
//   - complete-and-claim: one commit completes an item and claims the next of that queue; the items are
//     posted as for claim-complete
func (b *Board) Work(ctx context.Context, workload string) (Work, error) {
	switch workload {
	case "set":
		return b.sets(b.keySets()), nil
	case "append":
		return b.appends(), nil
	case "claim-complete":
		return b.claims(), nil
	case "queue":
		return b.queue(), nil
	case "complete-and-claim":
		return b.chainedClaims(ctx)
	case "get":
		callers, err := b.written(ctx)
		return b.gets(callers), err
	case "mixed":
		callers, err := b.written(ctx)
		return b.mixed(callers), err
	}
	return Work{}, fmt.Errorf("workload %q is none of %s", workload, strings.Join(Workloads(), ", "))
}

func (b *Board) resultKey(caller, n int) string {
	return fmt.Sprintf("results/%s/c%d/%d", b.t.As, caller, n)
}

// keySet is the keys of a caller, with the versions it knows.
type keySet struct {
	next     int
	keys     [callerKeys]string
	versions [callerKeys]uint64
}

func (k *keySet) turn() int {
	n := k.next
	k.next = (n + 1) % callerKeys
	return n
}

func (b *Board) keySets() []keySet {
	sets := make([]keySet, b.t.Callers)
	for i := range sets {
		for n := range callerKeys {
			sets[i].keys[n] = b.resultKey(i, n)
		}
	}
	return sets
}

func (b *Board) sets(callers []keySet) Work {
	return Work{Do: func(ctx context.Context, caller int) error {
		k := &callers[caller]
		n := k.turn()
		res, err := b.loop(caller).Set(ctx, k.keys[n], b.value, client.SetOptions{IfVersion: k.versions[n]})
		if err := done(res, err); err != nil {
			return err
		}
		k.versions[n] = res.GetVersion()
		return nil
	}}
}

func (b *Board) appends() Work {
	keys := make([]string, b.t.Callers)
	for i := range keys {
		keys[i] = fmt.Sprintf("facts/c%d", i)
	}
	return Work{Do: func(ctx context.Context, caller int) error {
		return done(b.loop(caller).Append(ctx, keys[caller], b.value, client.AppendOptions{}))
	}}
}

func (b *Board) gets(callers []keySet) Work {
	return Work{Do: func(ctx context.Context, caller int) error {
		k := &callers[caller]
		got, _, err := b.loop(caller).Board().Get(ctx, k.keys[k.turn()], client.ReadOptions{})
		if n := len(got.GetEntry().GetValue()); err == nil && n != len(b.value) {
			return fmt.Errorf("a value of %d bytes was read, and %d were written", n, len(b.value))
		}
		return err
	}}
}

// written is every key set once, all callers at the same time.
func (b *Board) written(ctx context.Context) ([]keySet, error) {
	callers := b.keySets()
	set := b.sets(callers)
	var all errgroup.Group
	for i := range callers {
		all.Go(func() error {
			for range callerKeys {
				if err := set.Do(ctx, i); err != nil {
					return fmt.Errorf("writing what is to be read: %w", err)
				}
			}
			return nil
		})
	}
	return callers, all.Wait()
}

// mixed gives a caller's operations in a fixed order, in which callers begin at different places.
func (b *Board) mixed(callers []keySet) Work {
	set, get, add, claim := b.sets(callers), b.gets(callers), b.appends(), b.claims()
	order := [...]Work{get, set, get, add, get, set, get, claim, get, set}
	next := make([]int, b.t.Callers)
	for i := range next {
		next[i] = i % len(order)
	}
	return Work{
		Ready: func(ctx context.Context, caller int) error {
			if ready := order[next[caller]].Ready; ready != nil {
				return ready(ctx, caller)
			}
			return nil
		},
		Do: func(ctx context.Context, caller int) error {
			n := next[caller]
			next[caller] = (n + 1) % len(order)
			return order[n].Do(ctx, caller)
		}}
}
