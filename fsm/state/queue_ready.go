package state

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// readyQueue holds the keys of ready items. Items with the same assignee and the same queue rules form a section. A claim
// may take either any item of a section or none, so it never looks at an item that it cannot have.
type readyQueue struct {
	plain   section    // without an assignee or a rule
	steered sectionMap // all other sections, by the text of their name; a section goes with its last item
}

// queueOf makes a namespace's queue when it is first needed, because most namespaces never have an item.
func (b *board) queueOf(space *Space) *readyQueue {
	if b.queues[space.Number] == nil {
		b.queues[space.Number] = new(readyQueue)
	}
	return b.queues[space.Number]
}

// sectionName identifies a section. Its text is the assignee and the patterns of the rules, with a NUL before each pattern. The
// text is "" for the plain section.
type sectionName struct {
	text  string
	rules []*ruleIndex // those of text, in the same order; the list is shared, so nobody changes it
}

// section holds keys by priority and position.
// A fair rule makes groups of items take turns. Under such a rule, the section also keeps a list of each group's items, called a
// lane.
type section struct {
	rules      []*ruleIndex // all that match its items, sorted by pattern
	byPriority []lineList   // LastPriority+1 lists, or nil until the first item: most namespaces never have one
	size       int          // the lengths of those lists together
	fair       *ruleIndex   // the innermost fair one of rules, or nil while there are no lanes; see queue_turns_order.go
	turns      turnList     // one for each group with a lane here, the next one first; empty while fair is nil

	// These two are nil or empty unless the groups of the lanes have limits of their own.
	limiting []*ruleIndex // those of rules that set such limits
	heads    queuedList   // the first item of each lane whose group may start one
}

// inLine is an item among those of its priority.
type inLine struct {
	pos uint64 // its Lease.QueuePos, which is above 0; a list finds and orders its items by this alone
	key string
}

func (a inLine) Before(b inLine) bool { return a.pos < b.pos }

// queued is an item in a queue. The position 0 means that there is none.
type queued struct {
	priority uint32 // at most LastPriority; the lowest is granted first
	pos      uint64 // its Lease.QueuePos, which decides within a priority
	key      string
}

func (a queued) before(b queued) bool {
	if a.pos == 0 || b.pos == 0 { // any item comes before none
		return a.pos > 0
	}
	return a.priority < b.priority || a.priority == b.priority && a.pos < b.pos
}

// follow adds an item if it is ready, or with sign -1 takes it out.
func (q *readyQueue) follow(in sectionName, l *boardpb.Lease, sign int) {
	switch item := (queued{Priority(l), l.QueuePos, l.Key}); {
	case item.pos == 0: // only a ready item has a position
	case sign > 0:
		q.add(in, item)
	default:
		q.remove(in, item)
	}
}

// section returns the section of a name, which it makes if need be.
func (q *readyQueue) section(name sectionName) *section {
	if name.text == "" {
		return &q.plain
	}
	s, found := q.steered.Get(name.text)
	if !found {
		s = &section{rules: name.rules}
		q.steered.Set(name.text, s)
	}
	return s
}

func (q *readyQueue) add(in sectionName, item queued) {
	s := q.section(in)
	if s.byPriority == nil {
		s.byPriority = make([]lineList, LastPriority+1)
	}
	s.byPriority[item.priority].Set(inLine{item.pos, item.key})
	s.size++
	if s.fair != nil {
		s.addToLane(item)
	}
}

func (q *readyQueue) remove(in sectionName, item queued) {
	s := q.section(in)
	if s.size > 0 && s.byPriority[item.priority].Delete(inLine{pos: item.pos}) {
		s.size--
		if s.fair != nil {
			s.removeFromLane(item)
		}
	}
	if s.size == 0 && in.text != "" {
		q.steered.Delete(in.text)
	}
}

// maxSkipped is how many items of one priority and section a claim may pass over.
const maxSkipped = 64

// first is the most urgent item whose position is above after. It passes over the keys for which skip returns true. skip may be
// nil.
func (s *section) first(after uint64, skip func(key string) bool) (item queued) {
	for i := 0; i < len(s.byPriority) && item.pos == 0; i++ {
		skipped := 0
		s.byPriority[i].Ascend(inLine{pos: after + 1}, func(next inLine) bool {
			if skip != nil && skip(next.key) {
				skipped++
				return skipped < maxSkipped
			}
			item = queued{uint32(i), next.pos, next.key}
			return false
		})
	}
	return item
}

// sectionsFor calls each for the sections, apart from the plain one, whose items are open to all or assigned to a principal.
// The text of principal may have additions to the name: its disk limits, and a suffix if it takes items with files (see Claimant).
func (q *readyQueue) sectionsFor(principal string, each func(*section)) {
	if q.steered.Len() == 0 {
		return
	}
	q.sectionsWithDiskLimits(principal, each)
	principal, _ = leaseinfo.CutDiskLimits(principal)
	bare, takesFiles := strings.CutSuffix(principal, leaseinfo.WithFiles)
	// The audiences are: anybody, this principal, anybody who takes files, and this principal if it takes files.
	audiences := []string{"", bare, leaseinfo.WithFiles, principal}
	if !takesFiles {
		audiences = audiences[:2]
	}
	for _, assignee := range audiences {
		q.steered.Ascend(assignee, func(name string, s *section) bool {
			to, _, _ := strings.Cut(name, "\x00")
			if to == assignee {
				each(s)
			}
			return to == assignee
		})
	}
}

// offers appends the candidates for the next claim of a principal. Each section that the principal may take from offers its first
// item with a position above after. A section under a fair rule also offers the first item of the group whose turn it is.
func (q *readyQueue) offers(x *Txn, offers []offer, principal string, after uint64, skip func(key string) bool) []offer {
	// The plain section has no rules. So only the budgets of a batch that is being claimed can keep its items out.
	if q.plain.size > 0 && x.fitsBatch(nil) {
		x.b.claimedLast = &q.plain // Prefetch expects the next claims there
		offers = append(offers, offer{queued: q.plain.first(after, skip)})
	}
	q.sectionsFor(principal, func(s *section) {
		x.s.meter.spend(1)
		if x.holdOnOneClaim(s.rules).Why != "" {
			return
		}
		x.b.claimedLast = s
		if s.isLimited() {
			offers = s.limitedOffers(x, offers, after, skip)
			return
		}
		offers = append(offers, offer{queued: s.first(after, skip), rules: s.rules})
		if isFair := s.buildLanes(); isFair {
			offers = append(offers, offer{queued: s.firstInTurn(after, skip), rules: s.rules, inTurn: true})
		}
	})
	return offers
}

// holdOnOneClaim tells what keeps one more item under these rules from being claimed. Hold.Why is "" if nothing does.
func (x *Txn) holdOnOneClaim(rules []*ruleIndex) Hold {
	const grants, leases = 1, 1
	return x.holdOf(rules, grants, leases)
}

// hold tells which rule keeps a principal from the ready items of a queue. It is meant for a queue in which offers found no item.
func (q *readyQueue) hold(x *Txn, principal string) (h Hold) {
	if q.plain.size > 0 {
		h = x.holdOnOneClaim(nil)
	}
	q.sectionsFor(principal, func(s *section) {
		if h.Why == "" {
			h = x.holdOnOneClaim(s.rules)
		}
		if h.Why == "" && s.isLimited() {
			h = s.holdByGroups(x)
		}
	})
	return h
}

// regroup moves the items of a pattern to their new sections after its rule was added or removed, or has begun or ceased to be fair or to
// limit its groups.
func (q *readyQueue) regroup(b *board, p Pattern) {
	for _, name := range append([]string{""}, q.steered.Keys()...) {
		from := sectionName{text: name}
		s := q.section(from)
		moving := s.matching(p)
		if len(moving) == 0 {
			continue
		}
		s.dropLanes()
		// The moving items had the same rules, and have all gained or lost the same one. So they all go to one section.
		assignee, _, _ := strings.Cut(name, "\x00")
		to := b.sectionOf(moving[0].key, assignee)
		switch target := q.section(to); {
		case to.text == name: // an earlier iteration has already moved them here
		case len(moving) == s.size && target.size == 0: // the whole section moves
			target.byPriority, target.size = s.byPriority, s.size
			s.byPriority, s.size = nil, 0
			q.steered.Delete(name)
		default:
			for _, item := range moving {
				q.remove(from, item)
				q.add(to, item)
			}
		}
	}
}

// matching lists the items of a pattern.
func (s *section) matching(p Pattern) (items []queued) {
	for priority := range s.byPriority {
		s.byPriority[priority].Scan(func(next inLine) bool {
			if p.Match(next.key) {
				items = append(items, queued{uint32(priority), next.pos, next.key})
			}
			return true
		})
	}
	return items
}

// CoversAll tells whether a pattern covers all keys of the namespaces, so that it can use their queues and counts as its own.
func CoversAll(p Pattern, spaces []*Space) bool {
	for _, s := range spaces {
		if !p.Covers(s.Pattern) {
			return false
		}
	}
	return true
}

// queuesOf calls each for the queues that hold the ready items of a pattern. spaces are the leased namespaces that it overlaps.
func (x *Txn) queuesOf(p Pattern, spaces []*Space, each func(*readyQueue)) {
	if !CoversAll(p, spaces) {
		each(&x.b.patternQueue(p).ready)
		return
	}
	for _, space := range spaces {
		each(x.b.queueOf(space))
	}
}

// FirstClaimable is the key of the next item of a pattern, with a position above after, that a principal may claim
// now, or "". The items that this Txn staged do not show, but its grants count against the rules.
func (x *Txn) FirstClaimable(p Pattern, spaces []*Space, principal string, after uint64) string {
	return x.FirstClaimableExcept(p, spaces, principal, after, nil)
}

// FirstClaimableExcept is FirstClaimable without the keys that skip is true for. It gives up after a few dozen of them.
func (x *Txn) FirstClaimableExcept(p Pattern, spaces []*Space, principal string, after uint64, skip func(key string) bool) string {
	return x.chooseFrom(make([]offer, 0, 4), p, spaces, principal, after, skip)
}

// FirstClaimableWithStaged is FirstClaimable with the items that this Txn has made ready.
func (x *Txn) FirstClaimableWithStaged(p Pattern, spaces []*Space, principal string) string {
	offers := make([]offer, 0, 4)
	x.stagedClaimable(principal, func(l *boardpb.Lease) {
		if p.Match(l.Key) {
			offers = append(offers, offer{queued: queued{Priority(l), l.QueuePos, l.Key}, rules: x.b.rulesOf(l.Key)})
		}
	})
	return x.chooseFrom(offers, p, spaces, principal, 0, nil)
}

func (x *Txn) chooseFrom(offers []offer, p Pattern, spaces []*Space, principal string, after uint64, skip func(key string) bool) string {
	x.queuesOf(p, spaces, func(q *readyQueue) { offers = q.offers(x, offers, principal, after, skip) })
	// A shortcut for the usual case under a fair rule: one section has made both offers, and the group whose turn it is wins.
	if len(offers) == 2 && offers[1].inTurn && offers[1].pos > 0 {
		return offers[1].key
	}
	return choose(offers)
}

// PatternHold names a rule that keeps a principal from ready items of a pattern.
func (x *Txn) PatternHold(p Pattern, spaces []*Space, principal string) (h Hold) {
	x.queuesOf(p, spaces, func(q *readyQueue) {
		if h.Why == "" {
			h = q.hold(x, principal)
		}
	})
	return h
}

// Claimable tells whether the next claim of a principal may take an item. The queues apply the same three
// tests to a whole section.
func (x *Txn) Claimable(l *boardpb.Lease, principal string) bool {
	return isReady(l) && leaseinfo.InAudience(leaseinfo.Audience(l), principal) && x.HoldOn(l.Key).Why == ""
}

// stagedClaimable calls each for the items that this Txn has changed and that a principal may claim.
func (x *Txn) stagedClaimable(principal string, each func(*boardpb.Lease)) {
	for _, ch := range x.leasesOfStep() {
		if x.Claimable(ch.v, principal) {
			each(ch.v)
		}
	}
}

// Claimant is the name to pass wherever the queues take a principal. A bare principal gets no item with files.
//
// A worker that does not know attachments would run an item without its files. The queues therefore treat files as
// a part of the assignee, which keeps such items in sections that this worker never looks at.
func (x *Txn) Claimant(principal string, takesAttachments bool) string {
	if takesAttachments && x.HasAttachments() {
		return principal + leaseinfo.WithFiles
	}
	return principal
}
