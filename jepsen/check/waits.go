package check

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// A job can wait for other items, or sleep. The board suspends the job's item, the parent, and grants it again when
// the wait is over. This file models those waits. Codes such as X1 name the rules in Rules.

// The board may leave the end of a wait to later log entries. A wake-up counts as lost only when both this
// much time and this many entries have passed.
const (
	wakeWithinMs      = 1000
	wakeWithinEntries = 20
)

type waitName struct{ key, name string }

// jobWait is a wait in the model.
type jobWait struct {
	waitName
	items []string // ascending, with the matches of its patterns
	until int64    // the board time of its timeout

	overSince *history.Applied // the command since which the board could end the wait; nil while it must go on
	// possible lists the answers that the wait may give. The board may end a wait late, so there is one answer for each
	// moment at which it could have done so. The list stops growing once seenOver is set.
	possible   [][]terms.WaitRow
	seenOver   bool   // a command has shown that the board ended the wait
	outdatedAt uint64 // the first log entry that changed one of the wait's items after seenOver was set; 0 if none did

	answered bool // an attempt has been told that the wait is over, so its answer is fixed
	// mayGoOn says that the wait was over, but one of its items was retried before any attempt was told. The board may have woken the job by
	// then, and suspends it again when it comes to the wait.
	mayGoOn bool
}

// waitCheck is a plain model of the waits on a board. It expects that a pattern gains no match during a wait,
// that nobody retries a parent, and that children are retried in the name of their parent's job.
type waitCheck struct {
	items     map[string]terms.WaitRow // an item that has not ended has no status
	waits     map[waitName]*jobWait
	waitsFor  map[string][]*jobWait  // by the item that they wait for
	suspended map[string]*jobWait    // by parent
	grantedAt map[attemptName]uint64 // the log entry of each grant
	met       map[State]int          // how often the run has reached each situation that it should cover
	found     []Finding
}

// judgeWaits compares the grants, and what jobs read from their waits, with the model (X1 and X3 to X6).
// Leases checks X2, because it knows who holds an item.
func judgeWaits(h *history.History, a *Order) (map[State]int, []Finding) {
	c := &waitCheck{items: map[string]terms.WaitRow{}, waits: map[waitName]*jobWait{}, waitsFor: map[string][]*jobWait{},
		suspended: map[string]*jobWait{}, grantedAt: map[attemptName]uint64{}, met: map[State]int{}}
	windows, _ := Leases(a)
	grants := map[place]*Window{}
	for _, w := range windows {
		grants[w.granted] = w
	}
	for i := range a.Records {
		r := &a.Records[i]
		for _, w := range c.suspended {
			if w.overSince == nil && r.T >= w.until {
				c.review(w, r)
			}
		}
		switch grant := grants[placeOf(r)]; {
		case grant != nil:
			c.judgeGrant(r, attemptName{grant.Key, grant.Generation})
		case r.OK():
			c.follow(r, a.leases.selected[placeOf(r)].keys)
		// A repeated command changes nothing.
		case r.Result.Replayed:
		case r.Command.GetClaimNext() != nil && r.Result.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT:
			c.judgeEmptyClaim(r)
		case r.Command.GetWaitFor() != nil && r.Result.Code == boardpb.Code_CODE_STALE_LEASE:
			c.met[terms.WaitFenced]++
		}
	}
	c.judgeAnswers(h.Ops)
	for _, key := range slices.Sorted(maps.Keys(c.items)) {
		if matchesAny(key, terms.Parents) && c.items[key].Status != terms.Done {
			c.say(invalid("the workers left before %s was done", key))
			break
		}
	}
	return c.met, c.found
}

func (c *waitCheck) say(f Finding) { c.found = append(c.found, f) }

// follow applies an accepted command to the model. selectedKeys are the items that a cancel or a retry has taken.
func (c *waitCheck) follow(r *history.Applied, selectedKeys []string) {
	switch o := r.Command.Op.(type) {
	case *boardpb.Command_Lead:
		if !o.Lead.Resumed {
			c.met[terms.AcrossElection] += len(c.suspended)
		}
	case *boardpb.Command_Enqueue:
		for _, item := range o.Enqueue.Items {
			c.items[item.Key] = cmp.Or(c.items[item.Key], terms.WaitRow{Key: item.Key})
		}
	case *boardpb.Command_Complete:
		c.change(r, terms.WaitRow{Key: o.Complete.Key, Status: terms.Done, Result: string(o.Complete.Result), By: r.Command.Actor.GetPrincipal()})
	case *boardpb.Command_Fail:
		if o.Fail.Park {
			c.change(r, terms.WaitRow{Key: o.Fail.Key, Status: terms.Parked})
		}
	case *boardpb.Command_CancelItems:
		for _, key := range selectedKeys {
			c.change(r, terms.WaitRow{Key: key, Status: terms.Cancelled})
		}
	case *boardpb.Command_RetryItems:
		for _, key := range selectedKeys {
			c.change(r, terms.WaitRow{Key: key})
		}
	case *boardpb.Command_WaitFor:
		c.judgeWait(r, o.WaitFor)
	}
}

// change records an item's new state, and updates the waits for that item.
func (c *waitCheck) change(r *history.Applied, item terms.WaitRow) {
	was := c.items[item.Key]
	c.items[item.Key] = item
	for _, w := range c.waitsFor[item.Key] {
		if was.Status != "" && !w.answered {
			w.withdraw(was)
		}
		if w.seenOver {
			w.outdatedAt = cmp.Or(w.outdatedAt, r.Index)
		} else {
			c.review(w, r)
		}
	}
}

// withdraw rules out the answers that have a row which no longer holds.
func (w *jobWait) withdraw(row terms.WaitRow) {
	hasRow := func(rows []terms.WaitRow) bool { return slices.Contains(rows, row) }
	if slices.ContainsFunc(w.possible, hasRow) {
		w.possible = slices.DeleteFunc(w.possible, hasRow)
		w.mayGoOn, w.seenOver, w.outdatedAt = true, false, 0
	}
}

// review notes whether the board could end a wait now, and with which answer.
func (c *waitCheck) review(w *jobWait, r *history.Applied) {
	var rows []terms.WaitRow
	// A pending wait can end only by its timeout. A wait without items is a sleep, and so is always pending.
	pending := len(w.items) == 0
	for _, key := range w.items {
		row := cmp.Or(c.items[key], terms.WaitRow{Key: key, Status: terms.Missing})
		if row.Status == "" {
			row.Status = terms.TimedOut // an answer at this moment would say that of an unfinished item
			pending = true
		}
		rows = append(rows, row)
	}
	if pending && r.T < w.until {
		w.overSince = nil
		return
	}
	w.overSince = cmp.Or(w.overSince, r)
	w.possible = append(w.possible, rows)
}

func (c *waitCheck) begin(r *history.Applied, o *boardpb.WaitFor) *jobWait {
	w := &jobWait{waitName: waitName{o.Key, o.Name}, until: math.MaxInt64}
	if o.TimeoutMs != nil {
		w.until = r.T + *o.TimeoutMs
	}
	for _, item := range o.Items {
		if !strings.Contains(item, "*") {
			w.items = append(w.items, item)
			continue
		}
		for key := range c.items {
			if matchesAny(key, item) {
				w.items = append(w.items, key)
			}
		}
	}
	slices.Sort(w.items)
	for _, key := range w.items {
		c.waitsFor[key] = append(c.waitsFor[key], w)
	}
	c.waits[w.waitName] = w
	c.review(w, r)
	return w
}

// judgeWait follows an accepted wait_for. The board either suspends the item, or answers that the wait is over.
func (c *waitCheck) judgeWait(r *history.Applied, o *boardpb.WaitFor) {
	w := c.waits[waitName{o.Key, o.Name}]
	if w == nil {
		w = c.begin(r, o)
	}
	if w.mayGoOn {
		w.mayGoOn = false
		c.review(w, r)
	}
	switch {
	case r.Result.Field != leaseinfo.FieldSuspended:
		c.judgeEnd(r, w)
		w.answered = true
	case w.seenOver:
		c.say(violation("X5", "%s was suspended at its wait %s, which was over already", w.key, w.name).causedBy(r))
	default:
		c.suspended[w.key] = w
	}
}

// judgeEnd checks X3 for a command which shows that the board has ended a wait: the wait must not have ended early.
func (c *waitCheck) judgeEnd(r *history.Applied, w *jobWait) {
	if !w.seenOver && len(w.possible) == 0 {
		c.say(violation("X3", "%s went on at %d, before its wait %s was over", w.key, r.T, w.name).causedBy(r))
	}
	w.seenOver = true
}

func (c *waitCheck) judgeGrant(r *history.Applied, attempt attemptName) {
	c.grantedAt[attempt] = r.Index
	if status := c.items[attempt.key].Status; status != "" {
		c.say(violation("X6", "%s was granted again, although it is %s and nobody retried it", attempt.key, status).causedBy(r))
	}
	w := c.suspended[attempt.key]
	if w == nil {
		return
	}
	delete(c.suspended, w.key)
	if w.mayGoOn {
		return
	}
	c.judgeEnd(r, w)
	if len(w.items) == 0 {
		c.met[terms.Slept]++
	} else if r.T < w.until {
		c.met[terms.Woken]++
	}
}

// judgeEmptyClaim checks X1 for a claim that found nothing: no matching parent may be overdue for its wake-up.
func (c *waitCheck) judgeEmptyClaim(r *history.Applied) {
	for _, key := range slices.Sorted(maps.Keys(c.suspended)) {
		w := c.suspended[key]
		overdue := w.overSince != nil && r.T > w.overSince.T+wakeWithinMs && r.Index > w.overSince.Index+wakeWithinEntries
		if overdue && matchesAny(key, r.Command.GetClaimNext().Pattern) {
			c.say(violation("X1", "a claim found nothing at %d, although the wait %s of %s has been over since %d, in entry %d",
				r.T, w.name, key, w.overSince.T, w.overSince.Index).causedBy(r))
			delete(c.suspended, key) // one finding is enough
		}
	}
}
