package state

import "sort"

// A sample of the ready items takes from each line, which is the items of one priority in one section of the queue. It has
// the first sampledHead items of the line, and sampledRest more that are spread over its rest.
const sampledHead, sampledRest = 64, 32

// SampleClaimable calls each for a bounded sample of the items that FirstClaimable chooses from. The last one of a line is among them.
func (x *Txn) SampleClaimable(p Pattern, spaces []*Space, principal string, after uint64, each func(key string)) {
	sample := func(s *section) {
		if x.holdOf(s.rules, 1, 1).Why == "" {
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

func (c *lineList) sample(after, end uint64, each func(key string)) {
	from := func(pos uint64) (first inLine) {
		c.Ascend(inLine{pos: pos}, func(item inLine) bool { first = item; return false })
		return first
	}
	for range sampledHead {
		item := from(after + 1)
		if after = item.pos; after == 0 {
			return
		}
		each(item.key)
	}
	rest := uint64(sort.Search(int(end-after), func(n int) bool { return from(after+1+uint64(n)).pos == 0 }))
	for i := range uint64(sampledRest) {
		each(from(after + rest*(i+1)/sampledRest).key)
	}
}
