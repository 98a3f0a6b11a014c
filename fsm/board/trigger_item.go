package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// originSample is how many items of a loop are looked at for the origin of its work.
const originSample = 16

// OriginOfWork is the origin of the item under which the Txn's command runs: the deepest that it names, or else one
// that its loop holds. Of several such items the shallowest counts, so that no depth grows by mere company.
func OriginOfWork(x *state.Txn) (origin state.Origin) {
	c, named := x.Command(), false
	consider := func(key string) {
		if x.Lease(key).GetPosted() {
			if o := x.OriginOf(key); o.Depth >= origin.Depth {
				origin, named = o, true
			}
		}
	}
	consider(c.GetUnderItem())
	consider(c.GetComplete().GetKey())
	for _, ref := range namedLeases(c) {
		if ref.GetGeneration() > 0 {
			consider(ref.Key)
		}
	}
	if named {
		return origin
	}
	for i, key := range itemsOfLoop(x, originSample) {
		if o := x.OriginOf(key); i == 0 || o.Depth < origin.Depth {
			origin = o
		}
	}
	return origin
}

// PostTriggered posts an item under a key that has no record, for which the caller has made room. With a reason, it
// parks the item at once.
func PostTriggered(x *state.Txn, input *boardpb.Entry, parkReason string) {
	x.PutEntry(input, false)
	followPost(x, input.Key, nil, nil)
	x.Counters().Sets++
	ev := x.NewEvent()
	ev.Kind, ev.Surface, ev.Key, ev.Version = boardpb.Kind_KIND_POST, kvSurface, input.Key, input.Version
	x.Emit(ev)
	if parkReason == "" {
		return
	}
	l := x.CloneLease(x.Lease(input.Key))
	l.State, l.Reason, l.EndedTMs, l.EndedWallMs = parked, parkReason, x.T(), x.Wall()
	x.PutLease(l)
	x.Counters().Parks++
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_PARK, Surface: leaseSurface, Key: l.Key, Generation: l.Generation, Reason: parkReason, To: orchestratorRole})
}
