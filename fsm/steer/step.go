package steer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

const (
	ready     = boardpb.ItemStatus_ITEM_STATUS_READY
	delayed   = boardpb.ItemStatus_ITEM_STATUS_DELAYED
	blocked   = boardpb.ItemStatus_ITEM_STATUS_BLOCKED
	held      = boardpb.ItemStatus_ITEM_STATUS_HELD
	parked    = boardpb.ItemStatus_ITEM_STATUS_PARKED
	done      = boardpb.ItemStatus_ITEM_STATUS_DONE
	cancelled = boardpb.ItemStatus_ITEM_STATUS_CANCELLED
)

// Apply runs a command of this package. It returns nil for any other.
func Apply(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	if items := selectionOf(c); items != nil && !items.DryRun && !callerSendsEachStep(x) {
		return begin(x)
	}
	return takeStep(x)
}

func takeStep(x *state.Txn) *boardpb.Result {
	switch o := x.Command().Op.(type) {
	case *boardpb.Command_CancelItems:
		return cancel(x, o.CancelItems)
	case *boardpb.Command_RetryItems:
		return retry(x, o.RetryItems)
	case *boardpb.Command_EditItems:
		return edit(x, o.EditItems)
	case *boardpb.Command_QueueSet:
		return setRule(x, o.QueueSet)
	}
	return nil
}

// descentShare raises the limit of a step that has to walk far along prerequisites or dependents: it may change one item for
// every descentShare items that it has passed. A long chain is then walked a few times, and not once for every SteerPerStep of
// its items.
const descentShare = 16

// step is as much of a cancel, retry or edit as fits into one commit. It walks the selected keys in order, and its answer
// has the key at which the next step begins. (It has nothing to do with the saved steps of a job.)
type step struct {
	x     *state.Txn
	items *boardpb.Selection
	// pattern is set only if items has no list of keys.
	pattern state.Pattern
	// statuses begins as those of items, or as the command's default if it names none. It may share memory with the command, so
	// it must not be changed in place.
	statuses []boardpb.ItemStatus
	// An item that has changed after upToRev is not selected, and 0 sets no limit. A retry without one takes the board's rev at
	// its first step. The answer carries it on to the next step.
	upToRev uint64
	// isAdmin says that the caller may change items whoever has posted them.
	isAdmin bool
	// tally is never nil, and counts only what this step does.
	tally *boardpb.Tally

	// listed is empty unless items asks for a list. It stops growing once listedBytes, its size, has passed maxListedBytes.
	listed      []*boardpb.ListedItem
	listedBytes int

	takesUnposted bool // a key that was claimed without a post counts as an item
	mayUnpark     bool // the caller may change anybody's parked and delayed items

	scanned      int  // keys that were looked at, plus any further work that they took
	waitsVisited int  // records of jobs' waits that a retry has looked at
	changes      int  // changes so far, which full limits; a large change counts several times
	descended    int  // items that were passed on the way to prerequisites or dependents
	unbounded    bool // the step must run to the end of the selection
	anyStatus    bool // run also considers the items whose keys match but which are not selected
}

func newStep(x *state.Txn, items *boardpb.Selection, byDefault ...boardpb.ItemStatus) *step {
	actor := x.Command().Actor
	s := &step{x: x, items: items, statuses: items.Statuses, upToRev: items.UpToRev, tally: &boardpb.Tally{},
		isAdmin: state.HasRole(actor, boardpb.Role_ROLE_ORCHESTRATOR) || state.HasRole(actor, boardpb.Role_ROLE_OPERATOR)}
	if len(s.statuses) == 0 {
		s.statuses = byDefault
	}
	if len(items.Keys) == 0 {
		s.pattern, _ = state.ParsePattern(items.Pattern) // checked before
	}
	return s
}

// single tells whether the caller named one key, and so wants a refusal instead of a count.
func (s *step) single() bool { return len(s.items.Keys) == 0 && s.pattern.Literal() }

// names tells whether a key matches the selection's pattern, or is in its list of keys.
func (s *step) names(key string) bool {
	if len(s.items.Keys) == 0 {
		return s.pattern.Match(key)
	}
	_, found := slices.BinarySearch(s.items.Keys, key)
	return found
}

// isItem tells whether a record, which may be nil, is an item for this command.
func (s *step) isItem(l *boardpb.Lease) bool {
	return l.GetPosted() || s.takesUnposted && l != nil && slices.Contains([]boardpb.ItemStatus{done, parked, delayed}, l.Status())
}

// selects tells whether an item, which may be nil, belongs to the selection.
func (s *step) selects(l *boardpb.Lease) bool { return s.matches(l) && !s.letsSleep(l) }

func (s *step) matches(l *boardpb.Lease) bool {
	if !s.isItem(l) || !slices.Contains(s.statuses, l.Status()) {
		return false
	}
	return !s.changedSince(l) && s.names(l.Key) && s.isAsShown(l)
}

// changedSince tells whether an item has changed after the rev to which the command is limited, if there is one.
func (s *step) changedSince(l *boardpb.Lease) bool { return s.upToRev != 0 && l.Rev > s.upToRev }

// letsSleep tells whether this is a retry that must not end the sleep of a job. Whoever sends an etag has seen the item, and means it.
func (s *step) letsSleep(l *boardpb.Lease) bool {
	return s.keepsTimeOf(l) && s.x.Command().GetRetryItems() != nil && len(s.items.Etags) == 0
}

// mayChange tells whether the caller is an administrator or has posted an item. The poster of a job's item may also
// cancel the job's children. It may not edit them, because the edited input would pass for what the worker wrote.
func (s *step) mayChange(l *boardpb.Lease) bool {
	if s.isAdmin || s.mayUnpark && canBeUnparked(l) {
		return true
	}
	if s.takesUnposted && !l.Posted { // its record may still name the poster of an item that was deleted
		return false
	}
	return board.Poster(s.x, l) == board.Caller(s.x) ||
		s.x.Command().GetCancelItems() != nil && l.Lineage.GetParentPoster() == board.Caller(s.x)
}

func canBeUnparked(l *boardpb.Lease) bool { return l.Status() == parked || l.Status() == delayed }

// notAllowed refuses an item that the caller may not change. If only the feature level is in the way, the text says so. The code
// stays, because the board records it.
func (s *step) notAllowed(l *boardpb.Lease) *boardpb.Result {
	refused := board.NotPoster(s.x, l)
	if retryIsNarrowerThanUnpark(s.x) && isUnparkOfSupervisor(s.x.Command()) && canBeUnparked(l) {
		refused.Message = fmt.Sprintf("%s was posted by %s; a supervisor may retry it from feature level %d on, and the cluster is at level %d",
			l.Key, refused.Holder, state.Level7, s.x.Cluster().Level)
		hint.Set(refused, hint.RaiseLevel())
	}
	return refused
}

// inScope tells whether the caller's token covers an item. That is known only of those that the caller has named.
func (s *step) inScope(l *boardpb.Lease) bool {
	return board.Admit(s.x.Cluster(), s.x.Command().Actor, board.Reach{Board: s.x.BoardName(), Keys: []string{l.Key}}) == nil
}

// full tells whether the step has changed as much as it may.
func (s *step) full() bool {
	return !s.unbounded && s.changes >= max(cmp.Or(s.x.Budget().StepItems, state.SteerPerStep), s.descended/descentShare)
}

// change is what a command does to one item. It returns a refusal that ends the command, or finished false if
// the step is full and the next one must begin with the same item.
type change func(l *boardpb.Lease) (finished bool, r *boardpb.Result)

// run takes the step. It calls visit for the selected items that the caller may change. It also calls visit for an unselected item
// that has extraStatus, if wantsExtra accepts that item. With s.anyStatus, wantsExtra is asked about items of every status.
func (s *step) run(visit change, extraStatus boardpb.ItemStatus, wantsExtra func(*boardpb.Lease) bool) *boardpb.Result {
	if r := cmp.Or(s.refuseIfChanged(), s.refuse(extraStatus)); r != nil {
		return r
	}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: s.tally, Version: s.upToRev}
	var refused *boardpb.Result
	s.walk(func(key string, status boardpb.ItemStatus) bool {
		s.scanned++
		if s.full() || s.scanned > state.SteerScan && !s.unbounded {
			// The step has reached its limit. It stops at this key, unless the next step would then misjudge the item.
			if status == extraStatus && s.wouldResume(s.x.Lease(key), wantsExtra) {
				return true
			}
			out.Key = key
			return false
		}
		statusFits := s.anyStatus || status == extraStatus || slices.Contains(s.statuses, status)
		if !statusFits || !s.names(key) {
			return true
		}
		finished, l := true, s.x.Lease(key)
		if s.items.List {
			s.listIfAsleep(l)
		}
		switch {
		case s.selects(l) && !s.mayChange(l):
			s.tally.Forbidden++
		case s.selects(l), s.offers(l, extraStatus) && wantsExtra(l):
			finished, refused = visit(l)
		}
		if !finished {
			out.Key = key
		}
		return finished && refused == nil
	})
	s.x.Budget().Spend(2*limits.ChangeWork*s.changes + limits.ReadWork*(1+s.scanned+s.descended+len(s.items.Keys)))
	if refused != nil {
		return refused
	}
	out.Listed = s.listed
	return out
}

// offers tells whether run asks wantsExtra about an unselected item.
func (s *step) offers(l *boardpb.Lease, extraStatus boardpb.ItemStatus) bool {
	return l.Posted && (s.anyStatus || l.Status() == extraStatus)
}

// wouldResume tells whether the next step, if it began at l, would wrongly assume that this step had left l's dependents
// unfinished.
func (s *step) wouldResume(l *boardpb.Lease, wantsExtra func(*boardpb.Lease) bool) bool {
	return l.Dependents > 0 && !s.selects(l) && !wantsExtra(l)
}

// refuse returns a refusal if the pattern can have no items, or if it is a single key that cannot be changed. Otherwise it
// returns nil.
func (s *step) refuse(extraStatus boardpb.ItemStatus) *boardpb.Result {
	if len(s.items.Keys) > 0 {
		return nil
	}
	if _, r := board.LeasedSpaces(s.x, s.pattern); r != nil || !s.single() {
		return r
	}
	switch l := s.x.Lease(s.items.Pattern); {
	// An earlier step has ended the item, and the board's limit on finished items has removed it since.
	case !s.isItem(l) && s.items.From != "" && !laterStepNeedsItem(s.x):
		return nil
	case !s.isItem(l):
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: s.items.Pattern, Field: board.FieldItem}
	case !s.mayChange(l):
		return s.notAllowed(l)
	// The item is selected, or this is a cancel and the item is cancelled already.
	case s.selects(l), extraStatus == cancelled && l.Cancelled:
		return nil
	// This command visits unselected items too, so it goes on. The exception is its first step, if the item has a wanted status.
	case s.anyStatus && (s.items.From != "" || !slices.Contains(s.statuses, l.Status())):
		return nil
	// The item has a wanted status but is not selected, so it has changed after upToRev.
	case slices.Contains(s.statuses, l.Status()):
		r := board.WrongStatus(l)
		r.Field = "changed since you looked"
		return r
	default:
		return board.WrongStatus(l)
	}
}

// walk visits the keys that may belong to the selection, starting at s.items.From. It gives each the status from before this
// step.
func (s *step) walk(each func(key string, status boardpb.ItemStatus) bool) {
	if len(s.items.Keys) == 0 {
		prefix := s.pattern.Prefix()
		s.x.ItemKeys(max(prefix, s.items.From), func(key string, status boardpb.ItemStatus) bool {
			// Skip the locks on paths, which are not items. A lock may have ended with an item that this step has cancelled, and
			// no step can begin at a lock's key.
			isLock := state.IsLock(key) && !walksVisitLocks(s.x)
			inRange := strings.HasPrefix(key, prefix) && (!s.single() || key == prefix)
			return inRange && (isLock || each(key, status))
		})
		return
	}
	for _, key := range s.items.Keys {
		if l := s.x.LeaseBefore(key); key >= s.items.From && l != nil && !each(key, l.Status()) {
			return
		}
	}
}

// keepsTimeOf tells whether a command on many items must leave the delay of l alone, because it is the sleep or timeout
// of a waiting job. Somebody who ends all delays after an outage does not mean those.
func (s *step) keepsTimeOf(l *boardpb.Lease) bool { return l.GetWait() != "" && !s.single() }
