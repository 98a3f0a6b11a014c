package steer

import (
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// retrier runs one step of a retry: as much of the command as fits into one commit. outdated.go has the part that deals
// with the items which have used a result that the retry discards.
type retrier struct {
	*step
	note    string
	afresh  bool            // the jobs lose their saved steps
	from    string          // the step or wait from which the job runs again
	entered map[string]bool // the keys and patterns that retryPrerequisites has searched in this step

	dependents bool                   // also redo the outdated items: those that have used a discarded result
	redoes     bool                   // select the outdated items, instead of statuses
	ownItem    string                 // the item whose job sent this command, if any
	found      map[string]bool        // the outdated items that this step has met
	counted    map[string]bool        // the items that are in the tally as outdated
	exhausted  map[state.Waiters]bool // the iterators that can find no more outdated items
	witness    map[string]string      // by pattern in After: an item that an earlier step has retried, or "" if there is none
}

func retry(x *state.Txn, op *boardpb.RetryItems) *boardpb.Result {
	r := retrier{step: newStep(x, op.Items, parked), note: op.Note, afresh: op.ForgetSteps, entered: map[string]bool{},
		from: op.FromStep, redoes: op.Outdated, dependents: op.Dependents, found: map[string]bool{}, counted: map[string]bool{},
		exhausted: map[state.Waiters]bool{}, witness: map[string]string{}}
	if !retryIsNarrowerThanUnpark(x) {
		// A finished claim without a post often guards something that must happen once, so a pattern does not undo it.
		r.takesUnposted = r.single() || len(op.Items.Keys) > 0
		r.mayUnpark = isUnparkOfSupervisor(x.Command())
	}
	// An earlier step or command may have retried an item and left its dependents, so visit items of any status.
	r.anyStatus = op.Dependents
	// Queued items may have saved steps to drop, although their status is not selected. For a single key, Pattern is that key.
	if r.afresh && (!r.single() || r.onlyForgets(x.Lease(op.Items.Pattern))) {
		r.anyStatus = true
	}
	if !retryIgnoresOwnItem(x) {
		r.ownItem = board.OriginOfWork(x).Item
	}
	if r.upToRev == 0 {
		r.upToRev = x.Head() // an item that ends again while the retry runs is not retried twice
	}
	if r.redoes {
		return r.runWhere(r.isOutdated, board.FieldNotOutdated, r.visitOutdated)
	}
	if r.from != "" && len(op.Items.Statuses) == 0 {
		r.statuses = []boardpb.ItemStatus{ready, delayed, blocked, parked, cancelled, done}
	}
	visitsUnselected := func(l *boardpb.Lease) bool { return (op.Dependents || r.onlyForgets(l)) && r.mayChange(l) }
	return r.run(r.visit, boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED, visitsUnselected)
}

// isUnparkOfSupervisor tells whether a command is a retry that needs no more than the role supervisor. A supervisor gives items
// another chance, but discards nobody's results or saved steps.
func isUnparkOfSupervisor(c *boardpb.Command) bool {
	op := c.GetRetryItems()
	discards := op.GetDependents() || op.GetForgetSteps() || op.GetOutdated() || op.GetFromStep() != ""
	return op != nil && !discards && state.HasRole(c.Actor, boardpb.Role_ROLE_SUPERVISOR)
}

// onlyForgets tells whether an item is in the queue already, so that the retry only drops the saved steps of its job.
func (r retrier) onlyForgets(l *boardpb.Lease) bool {
	isQueued := l.GetState() == boardpb.LeaseState_LEASE_STATE_FREE
	takesQueued := r.afresh && len(r.items.Statuses) == 0
	return takesQueued && isQueued && r.x.HasSteps(l.Key)
}

// visit retries one item, and with r.dependents also its outdated items. finished is false if a later step must go on with it.
func (r retrier) visit(l *boardpb.Lease) (finished bool, refused *boardpb.Result) {
	// A reviewer is a job that may send the result of an item back, by retrying that item. The board parks an item that was sent
	// back too often. A reviewer that has the item in its After still runs, and may ask for another retry. That retry must be
	// refused first. Otherwise it would redo the item's dependents, including the reviewer, again and again.
	if !redoesBeforeRefusingRound(r.x) && leaseinfo.IsParkedForRounds(l) && l.Rev <= r.upToRev {
		if refused = r.check(l); refused != nil {
			return r.skip(refused)
		}
	}
	// goesBack says that this retry puts the item back into the queue, which discards any result that it has.
	goesBack := r.selects(l)
	if r.onlyForgets(l) {
		r.count(l, boardpb.ListedItem_EFFECT_CHANGED)
		r.listChildren(l)
		if !r.items.DryRun {
			r.changes += weight(len(l.Needs) + len(l.After))
			board.ForgetChildren(r.x, l)
			r.x.ForgetSteps(l)
			// The item is queued already. Requeue is needed only to store the note, or to end a delay or a job's wait.
			if r.note != "" || l.Status() == delayed || l.Wait != "" {
				board.Requeue(r.x, l, r.note)
			}
		}
	}
	if goesBack {
		prerequisitesGoFirst := !r.items.DryRun && len(l.Needs)+len(l.After) > 0 && !r.single()
		if prerequisitesGoFirst && !r.retryPrerequisites(l) {
			return false, nil
		}
		if refused = r.retryOne(r.x.Lease(l.Key)); refused != nil {
			return r.skip(refused)
		}
	}
	if !r.dependents {
		return true, nil
	}
	if isFirstStep := r.items.UpToRev == 0; isFirstStep && r.single() {
		r.countOutdatedJobs(l, goesBack) // an earlier command may have sent the result back
	}
	defer r.scanSince(r.descended)
	return r.redoOutdated(r.sourceOf(r.x.Lease(l.Key), goesBack)), nil
}

// skip ends the visit of an item that cannot be changed. A caller who named only that key gets the refusal.
func (s *step) skip(why *boardpb.Result) (finished bool, refused *boardpb.Result) {
	if s.single() {
		return true, why
	}
	s.tally.Skipped++
	return true, nil
}

// scanSince takes an earlier value of r.descended, and adds the items that were passed since then to r.scanned. A long search for
// outdated items thus ends the step, even if it has changed nothing.
func (r retrier) scanSince(descended int) { r.scanned += r.descended - descended }

func (r retrier) check(l *boardpb.Lease) *boardpb.Result {
	var search state.CycleSearch
	refused := board.CheckRequeue(r.x, l, &search)
	r.scanned += search.Work
	return refused
}

func (r retrier) retryOne(l *boardpb.Lease) *boardpb.Result {
	if r.redoes {
		return r.redoSelected(l)
	}
	if refused := r.check(l); refused != nil {
		return refused
	}
	if r.from != "" && !r.x.HasStepOrAnswer(l.Key, r.from) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: board.FieldNoSuchStep}
	}
	if l.Status() == done && !r.dependents && !tallyOmitsOutdated(r.x) {
		defer r.scanSince(r.descended)
		r.countOutdated(l)
	}
	if l.Status() == done {
		r.countOutdatedJobs(l, true)
	}
	r.count(l, boardpb.ListedItem_EFFECT_CHANGED)
	if r.items.List && r.from == "" && r.startsAfresh(l) {
		r.listChildren(l)
	}
	if !r.items.DryRun {
		r.changes += weight(len(l.Needs) + len(l.After))
		if r.afresh {
			r.x.ForgetSteps(l)
		}
		if r.from != "" {
			r.x.RewindTo(l.Key, r.from)
		}
		if r.startsAfresh(l) {
			board.ForgetChildren(r.x, l)
		}
		board.Requeue(r.x, l, r.note)
	}
	return nil
}

// startsAfresh tells whether a retried job runs from its start, and so forgets all its children.
func (r retrier) startsAfresh(l *boardpb.Lease) bool {
	return r.afresh || l.Status() == done && !r.x.GoesBack(l.Key)
}

// descent is an item on the way down to the prerequisites that go before it.
type descent struct {
	key   string
	waits []string // the keys and patterns of the item's Needs and After that are still to be searched
	from  string   // if waits[0] is a pattern: the key at which its search goes on
}

func (r retrier) descentOf(l *boardpb.Lease) descent {
	d := descent{key: l.Key, waits: slices.Concat(l.Needs, l.After)}
	if !r.redoes {
		return d
	}
	// An outdated item may also be made from the work of its parent, from the cause of its trigger, and from the items that its job has waited for.
	for _, by := range [...]string{l.Lineage.GetOutdatedJob(), lineage.OutdatedBy(l)} {
		if by != "" {
			d.waits = append(d.waits, by)
		}
	}
	d.waits = append(d.waits, r.x.WithdrawnAnswers(l.Key)...)
	return d
}

// retryPrerequisites retries the selected items that l waits for, and theirs before them. Otherwise a worker could
// claim l between two steps, and run it on old results. It keeps its own stack, because a chain may be very long.
func (r retrier) retryPrerequisites(l *boardpb.Lease) (finished bool) {
	r.entered[l.Key] = true
	for path := []descent{r.descentOf(l)}; !r.full(); {
		if next := r.nextPrerequisite(&path[len(path)-1]); next != nil {
			r.entered[next.Key] = true
			path = append(path, r.descentOf(next))
			continue
		}
		key := path[len(path)-1].key
		path = path[:len(path)-1]
		if len(path) == 0 {
			return true
		}
		r.retryOne(r.x.Lease(key)) // a refused item is counted later, when the step reaches its key
	}
	return false
}

// goesFirst tells whether a prerequisite, which may be nil, is retried before the item that waits for it.
func (r retrier) goesFirst(l *boardpb.Lease) bool {
	if r.redoes {
		isWithdrawn := r.isOutdated(l) || lineage.StandingOf(l) == lineage.Invalidated
		return isWithdrawn && r.mayChange(l) && r.inScope(l)
	}
	return r.selects(l) && r.mayChange(l)
}

// nextPrerequisite returns the next item that must be retried before the item d.key, or nil.
func (r retrier) nextPrerequisite(d *descent) (next *boardpb.Lease) {
	consider := func(key string) {
		if l := r.x.Lease(key); !r.entered[key] && r.goesFirst(l) {
			next = l
		}
	}
	for next == nil && len(d.waits) > 0 {
		entry := d.waits[0]
		r.descended++
		if !strings.Contains(entry, "*") {
			consider(entry)
		} else if d.from != "" || !r.entered[entry] { // the search of this pattern goes on, or begins
			r.entered[entry] = true
			p, _ := state.ParsePattern(entry)
			itemKeys := r.x.ItemKeys
			if r.redoes {
				itemKeys = r.x.OutdatedKeys
			}
			itemKeys(max(p.Prefix(), d.from), func(key string, status boardpb.ItemStatus) bool {
				r.descended++
				if statusFits := r.redoes || slices.Contains(r.statuses, status); statusFits && p.Match(key) && state.Covers(p, r.x.Lease(key)) {
					consider(key)
				}
				return next == nil && strings.HasPrefix(key, p.Prefix())
			})
			if next != nil {
				d.from = next.Key + "\x00" // the next call goes on just after this key
				return next
			}
		}
		d.waits = d.waits[1:]
		d.from = ""
	}
	return next
}
