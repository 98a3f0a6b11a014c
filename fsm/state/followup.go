package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/filelist"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// One change can affect more items than a log entry may touch. Its commit then stores a follow-up: a record that says
// what is left to do. Later commits do that work. Until the last one is done the board is unsettled: the statuses
// of its items may be out of date, so it grants and removes none. Other changes go on meanwhile, and each kind
// of follow-up allows for them.
//
// Other boards go on between the log entries of such a change. On its own board:
//   - Renewals, completions, failures, plain posts and writes outside the queue go on. But a post or write that matches a
//     trigger waits while the items of earlier firings are being posted (see trigger.PutOff).
//   - These calls wait: claims of items, waits of jobs, steering (cancel, retry and edit), opening and finishing a queue, purges,
//     deletions of items and results, posts with --needs, --after or --child, forking, closing, and changing settings.
//     So does the change of a rule whose last change has yet to reach its groups.
//     A call that times out meanwhile answers unavailable, and has done nothing.
//   - Claims that already wait keep their places, and are served when the change has ended. During steering, the same
//     holds for requests for locks.
//   - A claim that follows a completion in one command or batch gets nothing, and the worker claims again. A batch says so
//     with the field answer_full.
//   - Reads of the queue wait for up to a second, and then show how far the change has got.
//   - The setting keep_done removes no done items.

var followUpTable = new(plainTable[*boardpb.FollowUp]) // constant: the table, indexed by kind and key, which is the order in which they run

// The kinds of follow-up. FollowUp in board.proto says what each has left to do.
const (
	steeringLeft  = boardpb.FollowUp_KIND_STEERING
	countLeft     = boardpb.FollowUp_KIND_COUNT
	unmetLeft     = boardpb.FollowUp_KIND_UNMET
	followersLeft = boardpb.FollowUp_KIND_FOLLOWERS
	unlinkLeft    = boardpb.FollowUp_KIND_UNLINK
	lostLeft      = boardpb.FollowUp_KIND_LOST
	triggersLeft  = boardpb.FollowUp_KIND_TRIGGERS
	outdatedLeft  = boardpb.FollowUp_KIND_OUTDATED
	feederLeft    = boardpb.FollowUp_KIND_FEEDER
	stepsLeft     = boardpb.FollowUp_KIND_JOB_STEPS
	awaitedLeft   = boardpb.FollowUp_KIND_AWAITED
	gatherLeft    = boardpb.FollowUp_KIND_GATHER
	waitsLeft     = boardpb.FollowUp_KIND_JOB_WAITS

	invalidatedLeft = boardpb.FollowUp_KIND_INVALIDATED
	usersLeft       = boardpb.FollowUp_KIND_USERS
	usesLeft        = boardpb.FollowUp_KIND_USES
	rewindLeft      = boardpb.FollowUp_KIND_REWIND
	retireLeft      = boardpb.FollowUp_KIND_RETIRE
	cancelLeft      = boardpb.FollowUp_KIND_CANCEL
	startLeft       = boardpb.FollowUp_KIND_START
)

// isKindAboveLevel4 tells whether a kind of follow-up needs feature level 5 or higher. The kinds are numbered in the order of
// their levels, and triggersLeft is the last one of level 4.
func isKindAboveLevel4(kind boardpb.FollowUp_Kind) bool { return kind > triggersLeft }

// advancesAlone tells whether a commit advances only one follow-up at a time if they are of this kind.
func advancesAlone(kind boardpb.FollowUp_Kind) bool { return isKindAboveLevel4(kind) }

// One commit advances many follow-ups, by a few items each. The follow-ups often touch the same items, and the commit then
// stores each item only once.
const (
	followUpsPerCommit = 256
	itemsPerCommit     = 128
)

func followUpID(kind boardpb.FollowUp_Kind, key string) string { return string(rune('0'+kind)) + key }

func idOfFollowUp(f *boardpb.FollowUp) string { return followUpID(f.Kind, f.Key) }

func (e *encoder) followUp(board string, f *boardpb.FollowUp) Sum {
	e.start('o', board)
	e.message(f, nil)
	return e.sum()
}

func (x *Txn) commitFollowUps(at uint64) {
	referStaged(x, followUpTable, editedFiles)
	commitPlain(x, at, followUpTable, (*encoder).followUp)
}

// Budget is the work budget of the current log entry: how much work it may still do.
func (s *State) Budget() *limits.Budget { return &s.budget }

// Budget is State.Budget.
func (x *Txn) Budget() *limits.Budget { return &x.s.budget }

// Unsettled tells whether the board has follow-ups, or gets one from this Txn.
func (x *Txn) Unsettled() bool { return x.LeavesFollowUps() || x.s.Unsettled(x.b.name) }

// LeavesFollowUps tells whether this Txn has stored or advanced a follow-up.
func (x *Txn) LeavesFollowUps() bool { return x.changed&(1<<followUpTable.position) != 0 }

// Unsettled tells whether a board has follow-ups.
func (s *State) Unsettled(board string) bool { return s.unsettled[board] }

// Unsettled tells whether the statuses of items may be out of date for a moment. The board may be nil.
func (b *Board) Unsettled() bool { return b != nil && followUpTable.in(b.published).len() > 0 }

// Unsettled tells whether any board has follow-ups.
func (v *View) Unsettled() bool { return v.unsettled }

// UnsettledBoards lists the boards whose follow-ups can go on, by name.
func (s *State) UnsettledBoards() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.unsettled)), s.AwaitsCaller)
}

// waitsToSettle tells whether a deadline is the timeout of a wait on an unsettled board. Such a wait must not time out, since
// a follow-up may be about to unblock its item.
func (s *State) waitsToSettle(d Deadline) bool { return d.Kind == DeadlineWait && s.unsettled[d.Board] }

// AnyUnsettled tells whether any board has follow-ups.
func (s *State) AnyUnsettled() bool { return len(s.unsettled) > 0 }

func (s *State) noteFollowUps(b *board) {
	if followUpTable.on(b).len() > 0 {
		s.unsettled[b.name] = true
	} else {
		delete(s.unsettled, b.name)
	}
}

func (x *Txn) followUp(kind boardpb.FollowUp_Kind, key string) *boardpb.FollowUp {
	if !x.Unsettled() {
		return nil
	}
	f, _ := lookup(x, followUpTable, followUpID(kind, key))
	return f
}

func (x *Txn) putFollowUp(f *boardpb.FollowUp) {
	x.s.budget.Spend(3 * limits.ReadWork)
	f.Key = strings.Clone(f.Key) // clone, or the key would keep its whole source record in memory
	followUpTable.put(x, idOfFollowUp(f), f, false)
}

func (x *Txn) endFollowUp(f *boardpb.FollowUp) {
	x.s.budget.Spend(limits.ReadWork)
	followUpTable.put(x, idOfFollowUp(f), nil, true)
}

// resumeAt stores that a follow-up goes on at a key, or ends it if that is "".
func (x *Txn) resumeAt(f *boardpb.FollowUp, from string) {
	if from == "" {
		x.endFollowUp(f)
		return
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: f.Kind, Key: f.Key, From: from, Matched: f.Matched, PostedPos: f.PostedPos, RemovedPos: f.RemovedPos, Recheck: f.Recheck})
}

// AdvanceFollowUps does some of the work of the board's follow-ups, and at least one item even if the work budget is spent. It
// takes only follow-ups of one kind, the first in the table. The Txn must be new, and no cancel, retry or edit may be running.
func (x *Txn) AdvanceFollowUps() {
	advancing := x.nextFollowUps()
	x.settling = true
	first := advancing[0]
	switch first.Kind {
	case countLeft:
		x.countGroups(advancing)
	case outdatedLeft:
		x.advanceOutdated(first)
	case stepsLeft:
		x.dropSteps(first)
	case awaitedLeft:
		x.withdrawer = first.CauseItem
		x.tellWaitsFrom(first.Key, first.From, 0)
	case gatherLeft:
		x.advanceGathering(first)
	case waitsLeft:
		x.dropWaits(first)
	case feederLeft:
		x.advanceFeeder(first)
	case invalidatedLeft:
		x.advanceInvalidated(first)
	case usersLeft:
		x.advanceUsers(first)
	case usesLeft:
		x.dropUses(first.Key, first.From)
	case rewindLeft:
		x.forgetOutput(first.Key)
		x.advanceRewind(first)
	case retireLeft:
		x.advanceRetiring(first)
	case handUpLeft:
		x.handUp(first)
	case upgradeLeft:
		x.advanceUpgrade(first)
	case startLeft:
		x.advanceStart(first)
	case childrenLeft:
		x.advanceChildren(first)
	case piecesLeft:
		x.sweepPieces(first.Key, x.Lease(first.Key), first.From)
	case erasingLeft:
		x.endFollowUp(first)
	case groupsLeft:
		x.advanceGroups(first)
	case earlyLeft:
		x.advanceEarly(first)
	default:
		x.advanceTogether(advancing)
	}
}

// nextFollowUps lists the follow-ups that the next commit advances. They are all of one kind.
func (x *Txn) nextFollowUps() []*boardpb.FollowUp {
	var next []*boardpb.FollowUp
	followUpTable.on(x.b).scan(func(_ string, r *Record[*boardpb.FollowUp]) bool {
		f := r.newest()
		if len(next) > 0 && f.Kind != next[0].Kind {
			return false
		}
		if f.Kind != triggersLeft { // package trigger advances that kind, after all others
			next = append(next, f)
		}
		return len(next) < followUpsPerCommit && !advancesAlone(f.Kind)
	})
	return next
}

// advanceTogether advances follow-ups of the kind unmetLeft, followersLeft, unlinkLeft or lostLeft, which often touch the same
// items.
func (x *Txn) advanceTogether(advancing []*boardpb.FollowUp) {
	changed := leaseEdits{x: x, byKey: map[string]*boardpb.Lease{}}
	// The follow-up that is farthest behind chooses the items, so that all of them work on the same items.
	slices.SortStableFunc(advancing, func(a, b *boardpb.FollowUp) int {
		return cmp.Or(slices.Compare(a.Edges, b.Edges), strings.Compare(a.From, b.From))
	})
	for _, f := range advancing {
		switch f.Kind {
		case unmetLeft:
			x.advanceUnmet(f, &changed)
		case followersLeft:
			x.advanceFollowers(f)
		case unlinkLeft:
			x.advanceUnlink(f, &changed)
		default:
			x.advanceLost(f, &changed)
		}
		// These two kinds can still update the items that are in changed already, which costs nothing more.
		goesOnWithoutBudget := f.Kind == unmetLeft || f.Kind == lostLeft
		if x.s.budget.Spent() && !goesOnWithoutBudget {
			break
		}
	}
	changed.put()
}

// changeRev is the rev to record when an item's status changes. While x.settling is set, a commit of follow-ups emits no event,
// and so gets no new rev. It uses the board's current one.
func (x *Txn) changeRev() uint64 {
	if x.settling {
		return x.Head()
	}
	return x.Rev()
}

// walkKeys walks an index whose elements are pairs of the form head + "\x00" + key. It calls each for the keys of one head,
// starting at from. It returns the first key for which each returned false, or "" if it reached the end.
func (x *Txn) walkKeys(pairs pairIndex, head, from string, each func(key string) bool) (next string) {
	prefix := head + "\x00"
	pairs.Ascend(prefix+from, func(pair string) bool {
		key, found := strings.CutPrefix(pair, prefix)
		x.s.budget.Spend(limits.KeyWork)
		if found && !each(key) {
			next = key
		}
		return found && next == ""
	})
	return next
}

// changePrice is how much of the work budget it costs to store an item, including its lists Needs and After.
func changePrice(l *boardpb.Lease) int {
	return limits.ChangeWork + len(l.GetNeeds()) + 3*limits.ReadWork*len(l.GetAfter())
}

// affords tells whether this commit can change all the items that visit yields. atLeast is a lower bound on their number. If
// the commit can, affords has charged the work budget for them. A cancel, retry or edit (x.steering) always leaves such
// changes to a follow-up.
func (x *Txn) affords(atLeast int, visit func(each func(*boardpb.Lease) bool)) bool {
	left := x.s.budget.Left()
	if x.steering || atLeast*limits.ChangeWork > left {
		return false
	}
	var price, readingPrice int
	visit(func(l *boardpb.Lease) bool {
		price += changePrice(l)
		readingPrice += limits.ReadWork
		return price <= left
	})
	if price > left {
		x.s.budget.Spend(readingPrice) // nothing changes, but the items have been read
		return false
	}
	x.s.budget.Spend(price)
	return true
}

// leaseEdits collects changes to the counts of items, so that each item is read and staged once.
type leaseEdits struct {
	x     *Txn
	byKey map[string]*boardpb.Lease // the copy for each key that was asked for; nil for a key without a record
	order []*boardpb.Lease          // the values of byKey that are not nil, in the order in which put stages them
}

// takesAnotherItem tells whether a commit that has changed so many items may change one more.
func (x *Txn) takesAnotherItem(taken int) bool {
	return taken == 0 || taken < itemsPerCommit && !x.s.budget.Spent()
}

// takes tells whether this commit can change an item: either it has changed that item already, or it has room for one more.
func (c *leaseEdits) takes(key string) bool {
	return c.byKey[key] != nil || c.x.takesAnotherItem(len(c.order))
}

// of returns a copy to change, or nil if the key has no record.
func (c *leaseEdits) of(key string) *boardpb.Lease {
	l, known := c.byKey[key]
	if !known {
		if l = c.x.b.lease(key); l != nil {
			c.order = append(c.order, l)
		}
		c.byKey[key] = l
		c.x.s.budget.Spend(changePrice(l))
	}
	return l
}

func (c *leaseEdits) put() {
	for _, l := range c.order {
		if l.Status() != c.x.b.packedLease(l.Key).status() {
			l.Rev = c.x.changeRev()
		}
		c.x.PutLease(l)
	}
}

// followUps checks the follow-ups of a board that was loaded.
func (s *soundness) followUps() {
	followUpTable.on(s.b).scan(func(_ string, r *Record[*boardpb.FollowUp]) bool {
		f := r.newest()
		_, why := ParsePattern(f.Key)
		isOfItems := f.Kind > steeringLeft && f.Kind <= groupsLeft && f.Kind != triggersLeft
		hasSoundKey := why == "" || isKindAboveLevel4(f.Kind)
		mayListMore := f.Kind == gatherLeft || f.Kind == cancelLeft
		hasSoundLists := slices.IsSorted(f.Edges) && (len(f.Needs) <= MaxNeeds || mayListMore)
		isSoundForItems := isOfItems && hasSoundKey && hasSoundLists
		isSoundForTriggers := f.Kind == triggersLeft && f.Key == ""
		isSoundForSteering := f.Kind == steeringLeft && f.Key == "" && f.Command != nil
		s.bytes += f.OwedBytes
		s.must(f.OwedBytes == 0 || f.Kind == awaitedLeft && f.OwedBytes <= s.b.head.liveBytes, "the room for the waits for %q is not valid", f.Key)
		s.must(filelist.Check(editedFiles(f)) == "", "the files of an edit are not valid")
		return s.must(isSoundForItems || isSoundForTriggers || isSoundForSteering, "the follow-up of %q is not valid", f.Key)
	})
	s.must(steeredTable.on(s.b).len() <= maxSteered, "it has too many counts of steering commands")
}
