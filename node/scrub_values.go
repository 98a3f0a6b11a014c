package node

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"time"

	"raftboard/fsm/values"
	"raftboard/internal/concurrent"
	"raftboard/node/valuefile"
)

const (
	scrubValuesPause = 250 * time.Millisecond // for a long operation to end, or for the cleanups after a collection
	// If a scrub finds more removed values than this that are not freed yet, a collection is cheaper than encrypting them.
	worthCollectingBytes = 32 << 20
)

// scrubValues is the ScrubStep for the file of large values.
func (n *Node) scrubValues(ctx context.Context, _ uint64) error {
	store := n.stores.Values
	if store == nil {
		return nil
	}
	scrub, err := store.BeginScrub()
	if err == nil {
		defer scrub.End()
		err = n.keepLiveValues(ctx, scrub)
	}
	if err == nil {
		err = n.overwriteRemovedValues(ctx, scrub)
	}
	if err != nil {
		return fmt.Errorf("the file of large values cannot be scrubbed: %w; check the volume of %s", err, n.stores.Where)
	}
	return nil
}

// keepLiveValues waits for the end of a fork or a restore, whose values would otherwise be taken for removed ones.
func (n *Node) keepLiveValues(ctx context.Context, scrub *valuefile.Scrub) error {
	view := n.fsm.WholeView()
	for ; view == nil; view = n.fsm.WholeView() {
		if err := concurrent.Sleep(ctx, scrubValuesPause); err != nil {
			return err
		}
	}
	view.EachStoredValue(func(ref *values.Ref) bool {
		scrub.Keep(ref)
		return ctx.Err() == nil
	})
	runtime.KeepAlive(view) // a View shows its records only while it is reachable
	return ctx.Err()
}

func (n *Node) overwriteRemovedValues(ctx context.Context, scrub *valuefile.Scrub) error {
	for range collectionsToFree {
		if isComplete, err := scrub.Overwrite(ctx, worthCollectingBytes); isComplete || err != nil {
			return err
		}
		n.fsm.ForgetReplaced()
		runtime.GC()
		if err := concurrent.Sleep(ctx, scrubValuesPause); err != nil {
			return err
		}
	}
	_, err := scrub.Overwrite(ctx, math.MaxInt64)
	return err
}
