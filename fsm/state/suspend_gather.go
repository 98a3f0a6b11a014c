package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// When a job begins a wait (see suspend.go), the board has to find the items of that wait. This is called gathering, and may take
// several log entries. Between them, a stored FollowUp says how far it has got. Gathering goes through these passes.
const (
	passOfKeys         = iota // the keys that the wait names one by one
	passOfEarlierRound        // the items that the wait had before it was interrupted
	passOfFirstPattern        // and one more for each further pattern
)

func passesOf(w *boardpb.JobWait) uint32 { return passOfFirstPattern + uint32(len(w.Patterns)) }

// maxCircleKeys bounds what a wait stores of a circle, which is a cycle of items that would each wait for the next.
const maxCircleKeys = 16

// gatherer is the part of the gathering that one commit does. It changes its wait and its follow-up in place.
type gatherer struct {
	x    *Txn
	wait *boardpb.JobWait  // the gatherer's own copy; it is in the state waitGathering until the end of gather
	at   *boardpb.FollowUp // how far the gathering has got; at.Needs has the named keys that are left
	room *allowance        // how many more keys this commit may handle

	lacksRoom bool // the record of an item did not fit, so the gathering stops and the wait is interrupted

	// For each item that waits for the job, directly or not, this has the next item on the way to the job. It is nil until the gathering
	// meets an item that waits itself.
	waitsFor map[string]string
}

func (x *Txn) advanceGathering(f *boardpb.FollowUp) {
	w := x.JobWait(f.Key, x.Lease(f.Key).GetWait())
	if w.GetState() != waitGathering {
		x.endFollowUp(f)
		return
	}
	x.gather(proto.CloneOf(w), &boardpb.FollowUp{Kind: f.Kind, Key: f.Key, Needs: f.Needs, Pass: f.Pass, From: f.From, Matched: f.Matched})
}

func (x *Txn) gather(w *boardpb.JobWait, at *boardpb.FollowUp) {
	g := gatherer{x: x, wait: w, at: at, room: x.newAllowance()}
	for at.Pass < passesOf(w) && g.goesOn() {
		switch at.Pass {
		case passOfKeys:
			g.takeKeys()
		case passOfEarlierRound:
			g.takeEarlierRound()
		default:
			g.takePattern(int(at.Pass - passOfFirstPattern))
		}
		if g.goesOn() {
			at.Pass, at.From, at.Matched = at.Pass+1, "", false
		}
	}
	x.s.budget.Spend(limits.KeyWork * len(at.Needs))
	x.keepFollowUp(at, g.room.isUsedUp && !g.lacksRoom)
	if g.lacksRoom {
		x.interruptForRoom(w)
		return
	}
	if !g.room.isUsedUp {
		w.State = waitWaiting
	}
	x.settleWait(w)
}

func (g *gatherer) goesOn() bool { return !g.room.isUsedUp && !g.lacksRoom && g.wait.Circle == nil }

// reaches tells whether this commit still has time for a key. If not, the next commit begins at that key.
func (g *gatherer) reaches(key string) bool {
	g.x.s.budget.Spend(limits.KeyWork)
	g.at.From = key
	return g.goesOn() && g.room.take()
}

func (g *gatherer) takeKeys() {
	// This pass needs no key to go on from, because it removes each key from the list.
	for len(g.at.Needs) > 0 && g.reaches("") {
		if key := g.at.Needs[0]; g.x.expects(g.wait, key) {
			g.lacksRoom = !g.x.noteExpected(g.wait, key, g.room)
		} else {
			g.take(key)
		}
		g.at.Needs = g.at.Needs[1:]
	}
}

// takeEarlierRound keeps an item in the wait even if it has been deleted since, so that the job hears of that.
func (g *gatherer) takeEarlierRound() {
	if g.wait.Round == 1 {
		return
	}
	g.x.eachAwaited(g.wait.Key, g.wait.Name, "", g.at.From, func(a *boardpb.Awaited) bool {
		switch {
		case !g.reaches(a.Item):
			return false
		case awaitedKey(a) == "": // the record is of a failed pattern, which a later pass checks anew
			g.x.storeAwaited(idOfAwaited(a), nil)
		default:
			g.take(a.Item)
		}
		return true
	})
}

// takePattern takes the items of the wait's pattern number i. A pattern may stand for the job's own children, which are the items
// that it has posted. Those are recorded like the items of a wait with the name "", so only these records are visited then.
func (g *gatherer) takePattern(i int) {
	x, w := g.x, g.wait
	p, _ := ParsePattern(w.Patterns[i])
	visit := func(key string) bool {
		if !strings.HasPrefix(key, p.Prefix()) || !g.reaches(key) {
			return false
		}
		if key == w.Key || !p.Match(key) {
			return true
		}
		x.s.budget.Spend(2 * limits.ReadWork)
		l := x.Lease(key)
		isOwn := standsForChildren(w, i) || x.Awaited(w.Key, w.Name, key) != nil
		if isOwn || l.GetPosted() && !isOthersChild(w, l) {
			g.at.Matched = true
			g.take(key)
		} else if l.GetPosted() { // an older child of some job, which the wait must not take for its own
			g.failPattern(p, boardpb.Awaited_STATUS_MISSING)
		}
		return true
	}
	if standsForChildren(w, i) {
		x.eachAwaited(w.Key, "", p.Prefix(), g.at.From, func(mark *boardpb.Awaited) bool { return visit(mark.Item) })
		return
	}
	// Visit the keys of the pattern, and then check whether the pattern as a whole has failed.
	x.LeaseKeys(max(p.Prefix(), g.at.From), visit)
	switch {
	case !g.goesOn(): // the visit was cut short, so it is too early to say
	case x.mayHaveRemoved(p, x.Lease(w.Key)):
		g.failPattern(p, boardpb.Awaited_STATUS_REMOVED)
	case !g.at.Matched:
		g.failPattern(p, boardpb.Awaited_STATUS_MISSING)
	}
}

// failPattern counts a pattern as one failed item of the wait, unless it has been counted already.
func (g *gatherer) failPattern(p Pattern, status boardpb.Awaited_Status) {
	if g.x.Awaited(g.wait.Key, g.wait.Name, p.text) == nil {
		g.wait.Failed++
		g.x.putAwaited(g.x.newAwaited(g.wait, p.text, status))
	}
}

// take adds an item to the wait, and checks whether that closes a circle.
func (g *gatherer) take(key string) {
	g.x.s.budget.Spend(3 * limits.ReadWork)
	if g.x.noteAwaited(g.wait, key, g.room) == recordLacksRoom {
		g.lacksRoom = true
		return
	}
	if l := g.x.Lease(key); l.Pending() && WaitsForItems(l) {
		g.wait.Circle = g.circleThrough(key)
	}
}

// circleThrough looks for a circle that leads from the job through one of its awaited items back to the job. It returns the first
// keys of that circle, or nil.
func (g *gatherer) circleThrough(key string) []string {
	if g.waitsFor == nil {
		g.findWaiters()
	}
	if g.waitsFor[key] == "" {
		return nil
	}
	circle := []string{g.wait.Key}
	for ; key != g.wait.Key && len(circle) < maxCircleKeys; key = g.waitsFor[key] {
		circle = append(circle, strings.Clone(key))
	}
	return circle
}

// findWaiters fills g.waitsFor by a breadth-first search from the job.
func (g *gatherer) findWaiters() {
	g.waitsFor = map[string]string{}
	search := CycleSearch{entered: map[string]bool{}}
	for todo := []*boardpb.Lease{g.x.Lease(g.wait.Key)}; len(todo) > 0; todo = todo[1:] {
		search.waitersOf(g.x, todo[0], func(l *boardpb.Lease) bool {
			g.x.s.budget.Spend(2 * limits.ReadWork)
			if l.Pending() && l.Key != g.wait.Key && g.waitsFor[l.Key] == "" {
				g.waitsFor[l.Key] = todo[0].Key
				todo = append(todo, l)
			}
			return true
		})
	}
	// Each commit repeats this search. So after a long search it may handle more items, or gathering would hardly advance.
	g.room.free += len(g.waitsFor) / 32
}

// eachAwaited visits the committed records of a wait whose items begin with a prefix, from one item on.
func (x *Txn) eachAwaited(key, name, prefix, from string, each func(*boardpb.Awaited) bool) {
	within := awaitedID(key, name, prefix)
	awaitedTable.on(x.b).index.Ascend(awaitedID(key, name, max(prefix, from)), func(id string, r *Record[*boardpb.Awaited]) bool {
		return strings.HasPrefix(id, within) && each(r.newest())
	})
}

// mayHaveRemoved tells whether items of a pattern are gone that a job may expect. Two kinds count: done items that retention has
// removed, unless somebody has purged their run since, and any items that were removed after the job was posted. The board counts
// removed items only by groups of keys, so it answers yes when in doubt.
func (x *Txn) mayHaveRemoved(p Pattern, job *boardpb.Lease) bool {
	removed, _ := lookup(x, removedTable, removedKey)
	return slices.ContainsFunc(removed.GetGroups(), func(g *boardpb.RemovedGroup) bool {
		return (g.DoneWallMs != 0 || g.RemovedPos > job.PostedPos) && p.Overlaps(groupPattern(g))
	})
}

// UnfinishedPattern is a pattern of a wait to which a trigger or an open queue has promised more items, or "".
func (x *Txn) UnfinishedPattern(w *boardpb.JobWait) string {
	for i, text := range w.Patterns {
		p, _ := ParsePattern(text)
		if !standsForChildren(w, i) && (x.IsOpen(p) || x.awaitsList(nil, p) || x.IsFed(&boardpb.Lease{After: []string{text}})) {
			return text
		}
	}
	return ""
}
