package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

// A trigger posts an item whenever an event happens on a key of its pattern, or when its schedule is due.
// This file stores and indexes the triggers of a board.

var triggerTable = new(plainTable[*boardpb.Trigger]) // constant: the table, indexed by name

const lastTriggerEvent = onSchedule

// triggerNames has the names of triggers, by their event and pattern. No schedule is in it.
type triggerNames [lastTriggerEvent + 1]patternMap[*[]string]

// triggerIndex is what a board derives from its triggers.
type triggerIndex struct {
	count      int           // all triggers, with the schedules
	schedules  int           // how many of them are schedules
	byEvent    *triggerNames // nil unless an event can fire a trigger, which keeps most boards small
	catchingUp string        // the lowest name of a trigger that has CatchingUp set, or ""
	stalls     []*stallWatch // one for each trigger on stalls, by name

	// awaited lists the triggers that an item with --after may wait for. The index is rebuilt only when a trigger is added, is
	// removed, or begins or ends catching up. So these records may be stale in fields such as their counts and depths.
	awaited []*boardpb.Trigger
}

func (e *encoder) trigger(board string, v *boardpb.Trigger) Sum {
	e.start('G', board)
	e.message(v, nil)
	return e.sum()
}

// indexTriggers rebuilds the index of the triggers. recounting says that the caller is about to count all items anew, so the
// triggers on stalls need not count theirs.
func (b *board) indexTriggers(recounting bool) {
	index := triggerIndex{}
	triggerTable.on(b).scan(func(name string, r *Record[*boardpb.Trigger]) bool {
		t := r.newest()
		if t.Event == onSchedule { // no event on the board fires it
			index.count++
			index.schedules++
			return true
		}
		if !isSoundTrigger(t) { // only a forged file has such a trigger, and a later check refuses it
			return true
		}
		if index.byEvent == nil {
			index.byEvent = new(triggerNames)
		}
		p, _ := ParsePattern(t.On)
		if names := index.byEvent[t.Event].get(p); names != nil {
			*names = append(*names, name)
		} else {
			index.byEvent[t.Event].add(p, &[]string{name})
		}
		if t.Event == onDone || t.CatchingUp {
			index.awaited = append(index.awaited, t)
		}
		if t.Event == onStalled {
			index.stalls = append(index.stalls, b.watchStalls(r, p, recounting))
		}
		index.count++
		if t.CatchingUp && index.catchingUp == "" {
			index.catchingUp = name
		}
		return true
	})
	b.triggers = index
}

func (x *Txn) commitTriggers(at uint64) {
	outdated := slices.ContainsFunc(triggerTable.staged(x).list, func(ch stagedChange[*boardpb.Trigger]) bool {
		old, existed := triggerTable.on(x.b).get(ch.key)
		return !existed || ch.drop || old.CatchingUp != ch.v.CatchingUp
	})
	commitPlain(x, at, triggerTable, (*encoder).trigger)
	if outdated {
		const recounting = false
		x.b.indexTriggers(recounting)
	}
}

// triggers gives a fork the triggers that existed at its rev and still exist. In the fork, the triggers on stalls start their
// clocks anew, and the schedules are paused.
func (f *forking) triggers() {
	triggerTable.walk(f.then, func(t *boardpb.Trigger) bool {
		if t.Rev > f.then.Rev() {
			return true
		}
		withoutClock := withStall(t, nil)
		return f.carry("trigger", pausedBy(triggerinfo.PausedByFork, withoutClock), 0)
	})
}

// CheckItemPrefix says why a number cannot follow a prefix to make a key, or returns "".
func CheckItemPrefix(prefix string) string {
	if why := CheckKey(prefix + "1"); why != "" {
		return why
	}
	if CheckKey(prefix+strings.Repeat("1", triggeredNameBytes)) != "" {
		return "it leaves no room for the number of an item; shorten it"
	}
	return ""
}

func isSoundTrigger(t *boardpb.Trigger) bool {
	hasKnownEvent := t.Event > 0 && t.Event <= lastTriggerEvent
	hasSoundAuthor := t.Author != "" && len(t.Author) <= MaxPrincipal
	if !hasSoundCause(t) || !hasKnownEvent || !hasSoundAuthor {
		return false
	}
	return CheckName(t.Name) == "" && CheckItemPrefix(t.Post) == "" && hasSoundStall(t)
}

func (s *soundness) triggers() {
	count := triggerTable.on(s.b).len()
	triggerTable.on(s.b).scan(func(name string, r *Record[*boardpb.Trigger]) bool {
		return s.must(count <= limits.MaxTriggers && isSoundTrigger(r.newest()), "the trigger %q is not valid", name)
	})
	firingTable.on(s.b).scan(func(_ string, r *Record[*boardpb.Firing]) bool {
		return s.must(isSoundFiring(r.newest(), s.b.head.rev), "an event that waits for its item is not valid")
	})
}

// HasTriggers tells whether the board had any before this Txn.
func (x *Txn) HasTriggers() bool { return x.b.triggers.count > 0 }

// TriggerCount is how many triggers the board had before this Txn.
func (x *Txn) TriggerCount() int { return x.b.triggers.count }

// Trigger returns a trigger as this Txn leaves it, or nil. Callers must not change it.
func (x *Txn) Trigger(name string) *boardpb.Trigger {
	t, _ := lookup(x, triggerTable, name)
	return t
}

// PutTrigger stages a new trigger.
func (x *Txn) PutTrigger(t *boardpb.Trigger) { triggerTable.put(x, t.Name, t, false) }

// EditTrigger stages a trigger that exists, and returns it to be changed.
func (x *Txn) EditTrigger(name string) *boardpb.Trigger {
	if triggerTable.staged(x).lookup(name) == nil {
		x.PutTrigger(proto.CloneOf(x.Trigger(name)))
	}
	return x.Trigger(name)
}

// DropTrigger removes a trigger.
func (x *Txn) DropTrigger(name string) { triggerTable.put(x, name, nil, true) }

// CatchingUp is the first trigger that is still handling the records that were written before it was added, or nil.
func (x *Txn) CatchingUp() *boardpb.Trigger { return x.Trigger(x.b.triggers.catchingUp) }

// TriggersOn lists the triggers that an event on a key matches, by name. What this Txn staged does not show.
func (x *Txn) TriggersOn(event boardpb.TriggerEvent, key string) (found []*boardpb.Trigger) {
	if x.b.triggers.byEvent == nil {
		return nil
	}
	x.b.triggers.byEvent[event].matching(key, func(names *[]string) {
		for _, name := range *names {
			t, _ := triggerTable.on(x.b).get(name)
			found = append(found, t)
		}
	})
	if len(found) > 1 {
		slices.SortFunc(found, func(a, b *boardpb.Trigger) int { return strings.Compare(a.Name, b.Name) })
	}
	return found
}

// TakeNewEvents returns the events that were emitted since its last call.
func (x *Txn) TakeNewEvents() []*boardpb.Event {
	events := x.events[x.matched:]
	x.matched = len(x.events)
	return events
}

// FindTrigger returns the first trigger that passes a test, or nil. It includes removed triggers that have yet to post items for
// earlier events.
func (x *Txn) FindTrigger(test func(*boardpb.Trigger) bool) (found *boardpb.Trigger) {
	// among searches a list, and tells whether the search must go on.
	among := func(list ...*boardpb.Trigger) bool {
		if i := slices.IndexFunc(list, test); i >= 0 && found == nil {
			found = list[i]
		}
		return found == nil
	}
	triggerTable.on(x.b).scan(func(_ string, r *Record[*boardpb.Trigger]) bool { return among(r.newest()) })
	x.Firings(func(f *boardpb.Firing) bool { return among(f.Triggers...) })
	return found
}

// Triggers calls each for the triggers, by name. Callers must not change them.
func (b *Board) Triggers(each func(*boardpb.Trigger) bool) { triggerTable.all(b.published, each) }
