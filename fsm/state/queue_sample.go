package state

import "sort"

// The ready queue is divided into sections, by assignee and rules. Within a section, the items of one priority form a line, in
// the order of their queue positions. A sample takes the first sampledHead items of each line, and sampledRest more that are
// spread evenly over the positions of the remainder.
const sampledHead, sampledRest = 64, 32

// SampleClaimable calls each for a bounded sample of the items that FirstClaimable chooses from. The sample includes the last
// item of each line. It leaves out the items at queue positions up to after.
func (x *Txn) SampleClaimable(p Pattern, spaces []*Space, principal string, after uint64, each func(key string)) {
	sample := func(s *section) {
		switch {
		case x.holdOnOneClaim(s.rules).Why != "":
		case s.isLimited():
			s.sampleOpen(x, after, each)
		default:
			for i := range s.byPriority {
				s.byPriority[i].sample(after, x.NextQueuePos(), each)
			}
		}
	}
	x.queuesOf(p, spaces, func(q *readyQueue) {
		sample(&q.plain)
		q.sectionsFor(principal, sample)
	})
}

// sample calls each for the sample of one line, from the positions between after and end.
func (c *lineList) sample(after, end uint64, each func(key string)) {
	// from returns the first item at or behind a position. If there is none, the result has the position 0.
	from := func(pos uint64) (first inLine) {
		c.Ascend(inLine{pos: pos}, func(item inLine) bool { first = item; return false })
		return first
	}
	for range sampledHead {
		item := from(after + 1)
		if item.pos == 0 { // the line has ended
			return
		}
		after = item.pos
		each(item.key)
	}
	// rest is the distance from the last item that was taken to the last item of the line.
	rest := uint64(sort.Search(int(end-after), func(n int) bool { return from(after+1+uint64(n)).pos == 0 }))
	for i := range uint64(sampledRest) {
		each(from(after + rest*(i+1)/sampledRest).key)
	}
}
