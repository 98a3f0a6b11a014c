package state

import (
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A claim whose pattern covers only a part of a namespace gets a queue of its own, so it does not have
// to look at the items that it cannot take. The first such claim builds the queue from the keys with
// the pattern's prefix, and commits keep it current. These queues are a cache: they give the same
// answers whenever they were built, so nodes need not agree on which ones exist.
const (
	maxPatternQueues = 2 * MaxBoardWaits
	// A queue is dropped when it has had no claim for N + patternQueueIdle changes, where N is the number of the board's items.
	// Keeping it current has then cost more than building it again.
	patternQueueIdle = 4096
	// Overlapping patterns hold an item several times. Together they may hold this many times the board's items.
	patternQueueCopies = 8
)

type patternQueue struct {
	pattern Pattern
	ready   readyQueue              // the ready items that match, except those that the open commit has granted (board.taken)
	counts  boardpb.NamespaceCounts // of the stored leases that match, whatever their status
	used    uint64                  // the cache's clock at the last claim, or at the last sweep while a claim waited
}

type patternQueues struct {
	all       []*patternQueue           // at most 2*maxPatternQueues, and half as many after a sweep
	byPattern patternMap[*patternQueue] // the same queues as all
	clock     uint64                    // it rises with each change and claim, and is never below swept or a queue's used
	swept     uint64                    // the clock at the last sweep
}

// FirstMatching is the key of the most urgent item of a pattern that anybody may claim, or "". It looks only at queue positions
// above after. It also returns the counts of the pattern, which the caller must not keep. What this Txn staged does not show.
func (x *Txn) FirstMatching(p Pattern, after uint64) (key string, counts *boardpb.NamespaceCounts) {
	q := x.b.patternQueue(p)
	const anybody = "" // as the claimant, it gets no item that has an assignee
	return choose(q.ready.offers(x, nil, anybody, after, nil)), &q.counts
}

// patternQueue returns the queue of a pattern, and builds it if the cache lacks it.
func (b *board) patternQueue(p Pattern) *patternQueue {
	c := &b.patterns
	c.clock++
	if q := c.byPattern.get(p); q != nil {
		q.used = c.clock
		return q
	}
	c.byPattern.meter = b.meter
	q := &patternQueue{pattern: p, used: c.clock}
	b.eachMatching(p, func(l *boardpb.Lease) { q.follow(b.sectionOf(l.Key, leaseinfo.Audience(l)), l, +1) })
	// Earlier commands of the open commit have claimed these items, although their stored records still say that they are ready.
	for _, l := range b.taken {
		q.ready.follow(b.sectionOf(l.Key, leaseinfo.Audience(l)), l, -1)
	}
	c.clock += q.counts.Ready / patternQueueCopies // large queues bring the next sweep nearer
	c.sweep(b)
	q.used = c.clock
	c.add(q)
	return q
}

func (q *patternQueue) follow(in sectionName, l *boardpb.Lease, sign int) {
	CountItem(&q.counts, l, sign)
	q.ready.follow(in, l, sign)
}

func (c *patternQueues) add(q *patternQueue) {
	c.all = append(c.all, q)
	c.byPattern.add(q.pattern, q)
}

// follow adds a lease record to the queues that match it, or with sign -1 takes it out.
func (c *patternQueues) follow(in sectionName, l *boardpb.Lease, sign int, b *board) {
	if len(c.all) == 0 {
		return
	}
	c.byPattern.matching(l.Key, func(q *patternQueue) { q.follow(in, l, sign) })
	c.clock++
	c.sweep(b)
}

// sweep now and then drops the idle queues, and the least recently used ones beyond the bounds.
func (c *patternQueues) sweep(b *board) {
	if c.clock-c.swept < patternQueueIdle && len(c.all) < 2*maxPatternQueues {
		return
	}
	all := c.all
	items := leaseTable.on(b).len()
	for _, q := range all {
		if b.wanted.byPattern.get(q.pattern) != nil { // a waiting claim may need this queue at any time, so it counts as used
			q.used = c.clock
		}
	}
	// Empty the cache, and put the queues back while they fit, the most recently used first.
	slices.SortFunc(all, func(a, b *patternQueue) int { return int(b.used - a.used) })
	*c = patternQueues{clock: c.clock, swept: c.clock, byPattern: patternMap[*patternQueue]{meter: c.byPattern.meter}}
	room := patternQueueCopies * items
	for _, q := range all[:min(len(all), maxPatternQueues)] {
		room -= int(q.counts.Ready)
		if room < 0 || c.clock-q.used > uint64(items+patternQueueIdle) {
			break
		}
		c.add(q)
	}
	// The rest is dropped. Rules that make groups of items take turns have pointers into these queues (lanes), which would
	// otherwise keep them in memory.
	for _, q := range all[len(c.all):] {
		q.ready.steered.Ascend("", func(_ string, s *section) bool { s.dropLanes(); return true })
	}
}

// claimedPattern is the pattern of the last claim, which the next one mostly has too.
type claimedPattern struct {
	pattern Pattern
	schema  *Schema // the schema that spaces were taken from, or nil if spaces is not filled in yet
	spaces  []*Space
}

// ClaimPattern is ParsePattern with a cache for the pattern of the last claim.
func (x *Txn) ClaimPattern(text string) (p Pattern, why string) {
	if last := x.s.claimed.pattern; text == last.text && text != "" {
		return last, ""
	}
	p, why = ParsePattern(text)
	x.s.claimed = claimedPattern{pattern: p}
	return p, why
}

// ClaimedSpaces are the leased namespaces that a claim's pattern overlaps. Callers must not change the list.
func (x *Txn) ClaimedSpaces(p Pattern) []*Space {
	last := &x.s.claimed
	if last.pattern.text != p.text || last.schema != x.b.schema {
		spaces := slices.DeleteFunc(x.b.schema.Meets(p), func(s *Space) bool { return s.Mode != boardpb.Mode_MODE_LEASED })
		*last = claimedPattern{p, x.b.schema, spaces}
	}
	return last.spaces
}
