package toolset

import (
	"context"
	"encoding/json"
	"slices"
	"sync/atomic"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/inprocess"
)

// The depth of an item counts the triggers that led to it. A cycle of triggers ends only if each
// write inherits the depth of the item that its writer works on. The board usually finds that item
// among the leases of the writer's loop (its session on the board). Two kinds of writes must name the item themselves: posts
// and bb_steer, which run outside the loop, and the writes of an agent that a worker started, which may come
// after bb_finish.
//
// There are two ways to name the item. client.InJob says which item a call comes from, and client.UnderItem makes the writes
// inherit its depth. An item is "deep" if its depth is above 0. Only a deep item is named with client.UnderItem.

// depthSample is how many of a loop's items we look at to find the least depth. The board uses the same limit.
const depthSample = 16

// Depths remembers whether an agent's items have a depth, which saves a bridge (the MCP server beside one agent) from
// reading that each time. It is correct only if no other process claims items in the agent's loop.
type Depths struct {
	claimed  atomic.Bool // the agent has got an item
	deep     atomic.Bool // triggers have led to an item that the agent got
	itemRead atomic.Bool // deep is known for Agent.Item
}

func (d *Depths) note(depth uint32) {
	if d == nil {
		return
	}
	d.claimed.Store(true)
	if depth > 0 {
		d.deep.Store(true)
	}
}

// mayBeDeep tells whether triggers may have led to an item of the agent. A nil Depths cannot rule that out.
func (d *Depths) mayBeDeep() bool { return d == nil || d.deep.Load() }

// mayHaveClaimed tells whether the agent may have got an item. A nil Depths cannot rule that out.
func (d *Depths) mayHaveClaimed() bool { return d == nil || d.claimed.Load() }

// underItem returns the context for the writes of a tool, which names the agent's item where the
// board needs that.
func (a *Agent) underItem(ctx context.Context, tool string, input json.RawMessage) (context.Context, error) {
	outsideLoop := tool == "bb_post" || tool == "bb_steer"
	if a.Item != nil { // a worker started the agent, so its item is known
		ctx = client.InJob(ctx, a.Item.Key)
		writes := outsideLoop || slices.Contains([]string{"bb_write", "bb_append", "bb_send", "msg_post"}, tool)
		if !writes {
			return ctx, nil
		}
		key, err := a.ownItemIfDeep(inprocess.Patient(ctx))
		return inheritDepth(ctx, key, err)
	}
	if !outsideLoop { // the board finds the item among the loop's leases
		return ctx, nil
	}
	return a.underHeldItem(ctx, tool, input)
}

// underHeldItem is underItem for an agent that claims its own items. It asks the board which items the agent holds, if the
// call may need the key or the depth of one.
func (a *Agent) underHeldItem(ctx context.Context, tool string, input json.RawMessage) (context.Context, error) {
	mayBeDeep := a.Depths.mayBeDeep()
	mayNeedItem := mayBeDeep || namesItsJob(tool, input) && a.Depths.mayHaveClaimed()
	if !mayNeedItem {
		return ctx, nil
	}
	items, err := a.heldItems(inprocess.Patient(ctx))
	if len(items) == 1 {
		ctx = client.InJob(ctx, items[0].Key)
	}
	if len(items) == 0 || !mayBeDeep {
		return ctx, err
	}
	key, err := a.shallowestIfDeep(inprocess.Patient(ctx), items)
	return inheritDepth(ctx, key, err)
}

// inheritDepth returns a context whose writes inherit the depth of the item with that key. If the search for an item with a
// depth found no key, it returns ctx and the search's error, if any.
func inheritDepth(ctx context.Context, key string, err error) (context.Context, error) {
	if key == "" {
		return ctx, err
	}
	return client.UnderItem(ctx, key), nil
}

// namesItsJob tells whether the board needs to know which item a call comes from. Finding that out costs a round trip.
func namesItsJob(tool string, input json.RawMessage) bool {
	if tool != "bb_steer" {
		return tool == "bb_post"
	}
	var in struct {
		Action string `json:"action"`
	}
	_ = json.Unmarshal(input, &in) // the tool explains bad input
	return in.Action == "retry"
}

// ownItemIfDeep returns the key of the item for which a worker has started the agent. It returns "" if that item's depth is 0.
func (a *Agent) ownItemIfDeep(ctx context.Context) (string, error) {
	known := a.Depths
	if known == nil {
		known = &Depths{}
	}
	if !known.itemRead.Load() {
		row, err := a.item(ctx, a.Item.Key)
		if err != nil {
			return "", unlessUnreadable(err)
		}
		depth, err := a.depthOf(ctx, row.GetLease())
		if err != nil {
			return "", err
		}
		known.note(depth)
		known.itemRead.Store(true)
	}
	if !known.deep.Load() {
		return "", nil
	}
	return a.Item.Key, nil
}

// heldItems lists the items that the agent's loop holds.
func (a *Agent) heldItems(ctx context.Context) ([]*boardpb.Lease, error) {
	loop := a.loopID(ctx)
	if loop == "" {
		return nil, nil
	}
	status, _, err := a.board().LoopStatus(ctx, loop, client.ReadOptions{})
	return slices.DeleteFunc(slices.Clone(status.GetLeases()), func(l *boardpb.Lease) bool { return !l.Posted }), unlessUnreadable(err)
}

// shallowestIfDeep returns the key of the item with the least depth, which is the one that the
// board would choose. It returns "" if that depth is 0.
func (a *Agent) shallowestIfDeep(ctx context.Context, items []*boardpb.Lease) (string, error) {
	depths := make([]uint32, min(len(items), depthSample))
	err := concurrent.Each(len(depths), a.atOnce(), func(i int) (err error) {
		depths[i], err = a.depthOf(ctx, items[i])
		return err
	})
	if err != nil || slices.Min(depths) == 0 {
		return "", err
	}
	return items[slices.Index(depths, slices.Min(depths))].Key, nil
}

func (a *Agent) depthOf(ctx context.Context, item *boardpb.Lease) (uint32, error) {
	if item.GetPostedVersion() == 0 {
		return 0, nil
	}
	// Read the one version that is the item's input.
	const limit = 1
	beforeVersion := item.PostedVersion + 1
	input, _, err := a.board().History(ctx, item.Key, limit, beforeVersion, client.ReadOptions{})
	if len(input.GetEntries()) == 0 {
		return 0, unlessUnreadable(err)
	}
	return max(input.Entries[0].Depth, item.Lineage.GetDepth()), nil
}

// unlessUnreadable returns err, unless it says that a loop or an item is gone or hidden. The write then goes on
// without a depth, because no retry would find one.
func unlessUnreadable(err error) error {
	switch client.CodeOf(err) {
	case boardpb.Code_CODE_NOT_FOUND, boardpb.Code_CODE_COMPACTED, boardpb.Code_CODE_LOOP_ENDED, boardpb.Code_CODE_FORBIDDEN,
		boardpb.Code_CODE_UNDECLARED_NAMESPACE, boardpb.Code_CODE_WRONG_MODE:
		return nil
	}
	return err
}
