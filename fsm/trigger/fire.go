package trigger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/filelist"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A trigger's item is normally posted in the commit of its event. If the log entry's work budget is spent or the board is
// full, the event is stored as a firing instead. The trigger then "owes" the item, and Advance posts it later.

// itemsPerCommit bounds a commit that posts owed items, because a client that watches the board gets all events of a commit in
// one message.
const itemsPerCommit = 128

// Fire posts the items for the events that the Txn has staged, and stores a firing for those that must wait. If the board has
// no room for the item of a plain write (see isPlainWrite), or not even for the firing of a completion, Fire returns the refusal,
// and the caller must discard the Txn.
func Fire(x *state.Txn) *boardpb.Result {
	if !x.HasTriggers() || x.ClosedRev() > 0 {
		return nil
	}
	firings := newFirings(x)
	if len(firings) == 0 {
		return nil
	}
	defer x.TakeNewEvents() // drop the events of the posts below, so that they fire no triggers
	p := poster{x: x}
	var owedBytes uint64 // the room that the postponed items will need
	for _, f := range firings {
		p.mayRefuse = f.Triggers[0].Event == onWrite && isPlainWrite(x.Command())
		for len(f.Triggers) > 0 && !x.Budget().Spent() && p.post(f, f.Triggers[0]) {
			f.Triggers = f.Triggers[1:]
		}
		if len(f.Triggers) == 0 {
			continue
		}
		if p.mayRefuse {
			for _, t := range f.Triggers {
				owedBytes += state.OwedItemBytes(f, t)
			}
			if r := board.RoomFor(x, f.Key, owedBytes); r != nil {
				return r
			}
		} else if completesItem(x.Command()) {
			if r := board.RoomForFiring(x, f); r != nil {
				return r
			}
		}
		store(x, f)
		x.FollowUpTriggers(true)
	}
	return nil
}

// RoomForGrant refuses a claim whose answer r has granted an item, if parking that item would store a firing for which there is
// no room. Otherwise it returns nil. Such a firing holds a copy of the input, and nothing can refuse a failure or an expiry, so
// only the claim can keep a failing backlog within the memory budget. The caller must discard the Txn after a refusal.
func RoomForGrant(x *state.Txn, r *boardpb.Result) *boardpb.Result {
	c := x.Command()
	if c.GetClaim() == nil && c.GetClaimNext() == nil || x.FiringsLeaveRoomFor(0) {
		return nil
	}
	for _, one := range append([]*boardpb.Result{r}, r.Results...) {
		isGranted := x.Lease(one.Key).GetGeneration() != x.LeaseBefore(one.Key).GetGeneration()
		if triggers := x.TriggersOn(onParked, one.Key); isGranted && len(triggers) > 0 {
			return board.RoomForFiring(x, &boardpb.Firing{Key: one.Key, Triggers: triggers})
		}
	}
	return nil
}

// PutOff answers "busy" to a write that matches a trigger while items of earlier writes are still owed. Otherwise it returns
// nil. Claims wait until no item is owed, so a steady stream of such writes could keep every worker idle. Several writes could
// also be promised the same free room for their items.
func PutOff(x *state.Txn) *boardpb.Result {
	if !x.HasTriggers() || !x.PostsFirings() || !isPlainWrite(x.Command()) {
		return nil
	}
	c := x.Command()
	keys := []string{c.GetSet().GetKey(), c.GetAppend().GetKey()}
	for _, op := range c.GetTxn().GetOps() {
		keys = append(keys, op.GetSet().GetKey(), op.GetAppend().GetKey())
	}
	for _, item := range c.GetEnqueue().GetItems() {
		keys = append(keys, item.GetKey())
	}
	if slices.ContainsFunc(keys, func(key string) bool { return key != "" && len(x.TriggersOn(onWrite, key)) > 0 }) {
		return board.BusyWithItems(x.BoardName())
	}
	return nil
}

// isPlainWrite tells whether a command writes without ending an attempt. Only such a write needs room for its
// items, because a full board gets room back only when attempts end.
func isPlainWrite(c *boardpb.Command) bool {
	if o := c.GetTxn(); o != nil {
		return !slices.ContainsFunc(o.Ops, func(op *boardpb.TxnOp) bool {
			return op.GetComplete() != nil || op.GetFail() != nil || op.GetRelease() != nil
		})
	}
	return c.GetSet() != nil || c.GetAppend() != nil || c.GetEnqueue() != nil
}

func completesItem(c *boardpb.Command) bool {
	return c.GetComplete() != nil || slices.ContainsFunc(c.GetTxn().GetOps(), func(op *boardpb.TxnOp) bool { return op.GetComplete() != nil })
}

// Record stores firings for the events that the Txn has staged after Fire ran, such as those from serving the claims that
// waited.
func Record(x *state.Txn) {
	if !x.HasTriggers() || x.ClosedRev() > 0 {
		return
	}
	for _, f := range newFirings(x) {
		store(x, f)
		x.FollowUpTriggers(true)
	}
}

func store(x *state.Txn, f *boardpb.Firing) {
	x.Budget().Spend(limits.ChangeWork + limits.ReadWork*len(f.Triggers) + (len(f.Value)+filelist.Bytes(f.Attachments))/bytesPerUnit)
	x.PutFiring(f)
}

// Advance posts some of the items that triggers owe: first those of stored firings, then those for records that are older than
// their trigger. It makes progress even if the work budget is spent. The board calls it for as long as a follow-up (a record
// of unfinished work) asks for that, and Advance ends the follow-up when it finds no more items, or no room. The Txn must be
// new.
func Advance(x *state.Txn) {
	defer x.TakeNewEvents()
	x.Budget().Spend(limits.ReadWork)
	p := poster{x: x, mayDiscard: true}
	found := false // whether any item is owed
	// The memory of the firings does not count meanwhile, so that it cannot keep their own items from fitting.
	x.WithoutFirings(func() {
		x.Firings(func(f *boardpb.Firing) bool {
			found = true
			return p.postOwed(f)
		})
	})
	if t := x.CatchingUp(); t != nil && !found {
		found = true
		p.catchUp(t)
	}
	stuck := p.full && p.posted == 0
	if stuck {
		x.Discard() // the failed post may have dropped old history to make room; undo that, since it did not help
	}
	x.FollowUpTriggers(found && !stuck)
}

// postOwed posts as many items of a stored firing as the commit can take, and tells whether that was all of them.
func (p *poster) postOwed(f *boardpb.Firing) bool {
	left := f.Triggers
	for len(left) > 0 && p.mayGoOn() && p.post(f, left[0]) {
		left = left[1:]
	}
	if len(left) == 0 {
		p.x.PutFiring(&boardpb.Firing{Rev: f.Rev, Sub: f.Sub}) // a firing without triggers removes the stored one
	} else if len(left) < len(f.Triggers) {
		rest := proto.CloneOf(f)
		rest.Triggers = left
		store(p.x, rest)
	}
	return len(left) == 0
}

// mayGoOn tells whether the commit may take another record. It always may take its first, so that it makes progress.
func (p *poster) mayGoOn() bool {
	isFirst := p.posted+p.passed == 0
	return isFirst || p.posted < itemsPerCommit && !p.x.Budget().Spent()
}
