package trigger

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// catchUp posts items for the records that existed before a trigger was added with Existing, as many as fit into one
// commit. Every later event fires by itself, so it takes only records that are older than the trigger. No record is then
// missed or posted twice, whatever is written meanwhile.
type catchUp struct {
	*poster
	trigger *boardpb.Trigger
	on      state.Pattern
	// stopped says that this commit can take no more. The stored trigger's FromKey and FromNumber then name the first record that
	// has not been dealt with, and a later commit begins there.
	stopped bool
}

func (p *poster) catchUp(t *boardpb.Trigger) {
	c := catchUp{poster: p, trigger: t}
	c.on, _ = state.ParsePattern(t.On) // checked when it was added
	switch t.Event {
	case onDone:
		c.endings(boardpb.ItemStatus_ITEM_STATUS_DONE)
	case onParked:
		c.endings(boardpb.ItemStatus_ITEM_STATUS_PARKED)
	case onInvalidated:
		c.invalidations()
	case onQuestion:
		// Questions in messages come first, and then those of jobs. Only the second walk sets FromKey, so with a FromKey the
		// first is complete.
		if t.FromKey == "" {
			c.questions()
		}
		if !c.stopped && p.x.HasJobWaits() {
			c.questionsOfJobs()
		}
	default:
		c.writes()
	}
	if !c.stopped {
		t = p.x.EditTrigger(t.Name)
		t.CatchingUp, t.FromKey, t.FromNumber = false, "", 0
		// Items that come after this trigger's items may have waited for the catching up, so they must be checked again.
		p.x.RecheckFeeders()
	}
}

// visit posts the item for one record; f is nil if the record gets no item. key and number are the record's position in the walk.
// The number is a version or a message's number, or 0 if the key is enough. If the commit must end first, visit stores that
// position in the trigger, so that the next commit goes on there, and returns false.
func (c *catchUp) visit(key string, number uint64, f *boardpb.Firing) bool {
	if f != nil && isOfErased(c.x, f) {
		f = nil
	}
	if f != nil {
		f.Lineage = lineageOf(c.x, f, c.trigger.Event)
	}
	c.stopped = !c.mayGoOn() || f != nil && !c.post(f, c.trigger)
	if c.stopped {
		t := c.x.EditTrigger(c.trigger.Name)
		t.FromKey, t.FromNumber = strings.Clone(key), number
	}
	c.passed++
	c.x.Budget().Spend(limits.ReadWork)
	return !c.stopped
}

func (c *catchUp) writes() {
	prefix := c.on.Prefix()
	c.x.EntryKeys(max(prefix, c.trigger.FromKey), func(key string) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		// These versions made up the key's value before the trigger was added.
		versions := c.x.ItemsBefore(key, c.trigger.Rev)
		if planted.Bug("M62") { // a bug that fault tests can turn on: it also takes versions newer than the trigger
			versions = c.x.ItemsBefore(key, c.x.Rev())
		}
		if key == c.trigger.FromKey {
			versions = versions.Slice(versions.Find(c.trigger.FromNumber), versions.Len())
		}
		if !c.on.Match(key) || versions.Len() == 0 {
			return c.visit(key, 0, nil)
		}
		for i := 0; i < versions.Len() && !c.stopped; i++ {
			// What a trigger has posted fires no trigger.
			if e := versions.At(i); e.Triggered {
				c.visit(key, e.Version, nil)
			} else {
				c.visit(key, e.Version, &boardpb.Firing{Ref: state.EntryRef(e), Key: key, Author: e.Author, Value: e.Value, Source: e.Source, Attachments: e.Attachments})
			}
		}
		return !c.stopped
	})
}

func (c *catchUp) endings(wanted boardpb.ItemStatus) {
	prefix := c.on.Prefix()
	c.x.ItemKeys(max(prefix, c.trigger.FromKey), func(key string, status boardpb.ItemStatus) bool {
		var f *boardpb.Firing
		if status == wanted && c.on.Match(key) {
			// An item without an attempt was posted as parked, because too many triggers in a row led to it. It fires nothing.
			if l := c.x.Lease(key); len(l.GetPrevious()) > 0 && c.x.EndedBefore(key, c.trigger.Rev) {
				f = ofEnding(c.x, key, l.Generation, l.Previous[0].Owner)
			}
		}
		return strings.HasPrefix(key, prefix) && c.visit(key, 0, f)
	})
}

func (c *catchUp) invalidations() {
	prefix := state.Ref{Kind: state.RefKey, Key: c.on.Prefix()}.String()
	c.x.Invalidations(max(prefix, c.trigger.FromKey), func(mark *boardpb.Invalidation) bool {
		var f *boardpb.Firing
		if ref, why := state.ParseRef(mark.Ref); why == "" && mark.Rev < c.trigger.Rev && c.on.Match(ref.Key) {
			f = ofInvalidation(c.x, mark, ref)
		}
		return strings.HasPrefix(mark.Ref, prefix) && c.visit(mark.Ref, 0, f)
	})
}

func (c *catchUp) questions() {
	c.x.OpenQuestions(c.trigger.FromNumber, func(p *boardpb.Posted) bool {
		var f *boardpb.Firing
		if c.on.Match(p.Message.Author.GetId()) {
			f = ofQuestion(p.Message)
		}
		return p.Message.Rev < c.trigger.Rev && c.visit("", p.Message.Sequence, f)
	})
}

func (c *catchUp) questionsOfJobs() {
	c.x.ItemKeys(c.trigger.FromKey, func(key string, _ boardpb.ItemStatus) bool {
		var f *boardpb.Firing
		if input := inputOfQuestion(c.x, key); input != nil && input.Rev < c.trigger.Rev && c.on.Match(input.Author) {
			f = ofQuestionOfJob(c.x, key)
		}
		return c.visit(key, 0, f)
	})
}
