package state

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

// A firing is a stored event for which triggers still owe items, because the event's commit could not post them all.
//
// While the board has room for those items, a follow-up posts them: a stored record that makes later commits go on with the work.
// The board serves no claim while it has a follow-up, so no worker wrongly finds the queue empty. A full board, however, can get
// room only by granting and purging items. So there the firings wait without a follow-up.

var firingTable = new(plainTable[*boardpb.Firing]) // constant: in the order of their events

func keyOfFiring(f *boardpb.Firing) string { return revKey(f.Rev, numberKey(uint64(f.Sub))) }

func (e *encoder) firing(board string, v *boardpb.Firing) Sum {
	e.start('n', board)
	e.message(v, nil)
	return e.sum()
}

func firingMemory(f *boardpb.Firing) int {
	if f == nil {
		return 0
	}
	return recordMemory*(1+len(f.Triggers)) + int(allocated(uint64(len(f.Value)+len(f.Reason)+len(f.Source)+filelist.Bytes(f.Attachments))))
}

func (b *board) countFirings() {
	b.firingBytes = 0
	firingTable.on(b).scan(func(_ string, r *Record[*boardpb.Firing]) bool {
		b.followFiring(nil, r.newest())
		return true
	})
}

// followFiring updates the counts and indexes when a firing changes from old to f. Either may be nil.
func (b *board) followFiring(old, f *boardpb.Firing) {
	b.firingBytes += firingMemory(f) - firingMemory(old)
	// Each trigger of a firing owes one item, whose key begins with t.Post.
	for _, t := range old.GetTriggers() {
		b.lineage.owed.add(t.Post, 1, -1)
	}
	for _, t := range f.GetTriggers() {
		b.lineage.owed.add(t.Post, 1, +1)
	}
	// Index the cause of the firing, so that the board keeps an invalidation of that cause. Below feature level 5 a firing has no
	// Lineage, and the board may drop the invalidation.
	if either := cmp.Or(f, old); either.GetLineage() != nil {
		b.lineage.firings.move(keyOfFiring(either), old.GetLineage().GetCauseItem(), f.GetLineage().GetCauseItem())
		b.lineage.firings.move(keyOfFiring(either), old.GetRef(), f.GetRef())
		b.followMark(either.Ref)
	}
}

func (x *Txn) commitFirings(at uint64) {
	for _, ch := range firingTable.staged(x).list {
		old, _ := firingTable.on(x.b).get(ch.key)
		x.b.followFiring(old, ch.v)
	}
	referStaged(x, firingTable, (*boardpb.Firing).GetAttachments)
	commitPlain(x, at, firingTable, (*encoder).firing)
}

// firings copies into a fork the firings whose events had happened by the rev of the fork. f.then is the board at that rev.
func (f *forking) firings() {
	firingTable.walk(f.then, func(v *boardpb.Firing) bool {
		if then := f.lineageThen(v.Lineage); then != v.Lineage {
			v = proto.CloneOf(v)
			v.Lineage = then
		}
		return v.Rev <= f.then.Rev() && f.carry("firing", v, 0)
	})
}

func isSoundFiring(f *boardpb.Firing, head uint64) bool {
	ref, why := ParseRef(f.Ref)
	if namesEvent := why == "" && ref.String() == f.Ref && f.Rev <= head; !namesEvent {
		return false
	}
	hasSoundValue := len(f.Value) == 0 || json.Valid(f.Value)
	if !hasSoundValue || !isSoundLineage(f.Lineage) || !areSoundFiles(f.Attachments) {
		return false
	}
	cannotOweItem := func(t *boardpb.Trigger) bool { return !isSoundTrigger(t) || t.Event == onSchedule }
	return len(f.Triggers) > 0 && !slices.ContainsFunc(f.Triggers, cannotOweItem)
}

// PutFiring stages a firing, or removes one that no trigger owes an item any more.
func (x *Txn) PutFiring(f *boardpb.Firing) {
	x.recheckOwed(f)
	const drop = true
	if len(f.Triggers) == 0 {
		firingTable.put(x, keyOfFiring(f), nil, drop)
	} else {
		firingTable.put(x, keyOfFiring(f), f, !drop)
	}
}

// Firings calls each for the firings, the oldest first. What this Txn staged does not show.
func (x *Txn) Firings(each func(*boardpb.Firing) bool) {
	firingTable.on(x.b).scan(func(_ string, r *Record[*boardpb.Firing]) bool { return each(r.newest()) })
}

// Firings is Txn.Firings for a reader.
func (b *Board) Firings(each func(*boardpb.Firing) bool) { firingTable.all(b.published, each) }

// FollowUpTriggers begins or ends the follow-up that posts the items which triggers owe.
func (x *Txn) FollowUpTriggers(wanted bool) {
	switch f := x.followUp(triggersLeft, ""); {
	case wanted && f == nil:
		x.putFollowUp(&boardpb.FollowUp{Kind: triggersLeft})
	case !wanted && f != nil:
		x.endFollowUp(f)
	}
}

// PostsFirings tells whether the board has both firings and the follow-up that posts their items.
func (x *Txn) PostsFirings() bool { return x.b.firingBytes > 0 && x.followUp(triggersLeft, "") != nil }

// OnlyTriggersLeft tells that the follow-up which posts owed items is the only one left. It runs after all others.
func (x *Txn) OnlyTriggersLeft() bool {
	return followUpTable.on(x.b).len() == 1 && x.followUp(triggersLeft, "") != nil
}

// noteOwedItems adds b to s.owing if b is open and its triggers have items to post, and otherwise removes it.
func (s *State) noteOwedItems(b *board) {
	if (b.firingBytes > 0 || b.triggers.catchingUp != "") && b.head.closedRev == 0 {
		s.owing[b.name] = true
	} else if len(s.owing) > 0 {
		delete(s.owing, b.name)
	}
}

// OwingBoards lists the open boards whose triggers have items to post, by name.
func (s *State) OwingBoards() []string { return slices.Sorted(maps.Keys(s.owing)) }

// OwedItemBytes is about what the item of a firing counts against the board's cap.
func OwedItemBytes(f *boardpb.Firing, t *boardpb.Trigger) uint64 {
	const fieldNames = 160
	texts := 3*len(f.Ref) + len(f.Key) + len(f.Author) + 2*len(t.Name) + len(t.Author) + len(t.Post) + triggeredNameBytes
	return uint64(entryOverhead + leaseOverhead + fieldNames + texts + len(f.Value) + len(f.Reason) + len(f.Source) + filelist.Bytes(f.Attachments))
}

// HasRoomForOwedItem tells cheaply whether the item of a board's oldest firing fits now.
func (s *State) HasRoomForOwedItem(board string) (fits bool) {
	if len(s.owing) == 0 || !s.owing[board] {
		return false
	}
	x := s.BeginTxn(board, nil)
	x.Firings(func(f *boardpb.Firing) bool {
		need := OwedItemBytes(f, f.Triggers[0])
		x.WithoutFirings(func() { fits = x.HasRoom(need) })
		return false
	})
	return fits
}

// WithoutFirings runs f as if no firing took any memory. Otherwise the firings could fill the memory budget, and their own items
// would never fit.
func (x *Txn) WithoutFirings(f func()) {
	held := x.s.firingsMemory()
	x.s.memory -= held
	defer func() { x.s.memory += held }()
	f()
}

func (s *State) firingsMemory() (memory uint64) {
	for name := range s.owing { // the sum does not depend on the order
		memory += uint64(s.boards[name].firingBytes)
	}
	return memory
}

// ShortageForFiring is nil if the reserve of the memory budget has room for the firing of an item's end. A firing holds a copy of a
// value and of each trigger, so a backlog that is worked off on a full board could take many times the budget. Stored firings
// count against the reserve only here: the results that fire no trigger must still fit, because they let a pipeline drain.
func (x *Txn) ShortageForFiring(f *boardpb.Firing) *BudgetError {
	return x.shortageBesideFirings(uint64(stagedMemory(x, firingTable, firingMemory) + firingMemory(f)))
}

// FiringsLeaveRoomFor tells whether the firing of a result of this size would fit.
func (x *Txn) FiringsLeaveRoomFor(resultBytes uint64) bool {
	return x.b.firingBytes == 0 || x.shortageBesideFirings(2*recordMemory+allocated(resultBytes)) == nil
}

func (x *Txn) shortageBesideFirings(added uint64) *BudgetError {
	memory := x.memoryWith(0) + added
	exempt := x.s.ExemptMemory()
	exempt -= min(exempt, x.s.firingsMemory())
	if firingsGrowUnchecked(x) || x.s.memoryLoad(memory, exempt) != beyondReserve {
		return nil
	}
	return &BudgetError{Memory: memory}
}
