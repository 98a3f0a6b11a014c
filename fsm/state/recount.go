package state

import (
	"github.com/tidwall/btree"

	boardpb "raftboard/fsm/pb"
)

// recount derives the counts and queues of a table that changed. Linear in the board: an
// operator's act, or a restore.
func (b *board) recount() {
	b.unpublished = 1<<len(tables) - 1
	b.last.key, b.last.space = "", nil
	b.counts, b.uncounted = make([]*boardpb.NamespaceCounts, len(b.schema.spaces)), nil
	b.queues, b.patterns, b.neededBy = make([]readyQueue, len(b.schema.spaces)), patternQueues{}, links{}
	b.after, b.followers, b.locks, b.sentBack = afterIndex{}, links{}, links{}, links{}
	b.indexRules()
	b.expiring, b.statuses = nil, statusIndex{}
	if len(b.schema.retaining) > 0 {
		b.expiring = make([]expiringItems, len(b.schema.spaces))
	}
	for i, space := range b.schema.spaces {
		b.counts[i] = &boardpb.NamespaceCounts{Pattern: space.Pattern.String()}
	}
	b.old, b.tombs, b.citing = newReplaced(), btree.Set[string]{}, btree.Set[string]{}
	b.named, b.shared, b.idle = newReplaced(), nil, btree.Set[string]{}
	b.paths = btree.Map[string, uint64]{}
	fileTable.on(b).scan(func(_ string, r *Record[*boardpb.File]) bool {
		if f := r.newest(); !f.Deleted {
			b.paths.Set(f.Path, f.Number)
		}
		return true
	})
	b.authors = newAuthors()
	items := make([]datedItem, 0, entryTable.on(b).len()) // most keys hold one
	entryTable.on(b).scan(func(key string, r *Record[*Key]) bool {
		k, space := r.newest(), b.space(key)
		for _, e := range currentOf(space, k) {
			items = append(items, datedItem{e.Rev, b.item(space, key, e)})
		}
		if k.newest().Deleted {
			b.followTomb(key, nil, nil)
		} else {
			b.count(key, func(c *boardpb.NamespaceCounts) { c.Entries++ })
		}
		b.followVersions(key, nil, k)
		b.followCites(nil, k)
		return true
	})
	b.orderCurrent(items)
	sparedTable.on(b).scan(func(_ string, r *Record[*boardpb.Entry]) bool { b.cite(r.newest(), true); return true })
	messageTable.on(b).scan(func(_ string, r *Record[*boardpb.Posted]) bool {
		b.cite(messageEntry(r.newest().Message), true)
		return true
	})
	l := new(boardpb.Lease)
	b.retried = 0
	var followers []*boardpb.Lease // their groups count the items by themselves, so they come last
	leaseTable.on(b).scan(func(key string, r *Record[*leaseRecord]) bool {
		rec := r.newest()
		rec.now.readLease(l)
		b.retried += retriedStates(rec, l)
		followStates(b, stateOf{ofLease, key}, nil, rec)
		b.count(key, func(c *boardpb.NamespaceCounts) { countLease(c, l, 1) })
		b.indexItem(l, rec.now)
		b.followNeeds(key, nil, l)
		b.followSentBack(key, nil, l.Retried)
		b.followTomb(key, nil, nil)
		if len(activeAfter(l)) > 0 {
			followers = append(followers, CloneLease(l))
		}
		return true
	})
	for _, l := range followers {
		b.followAfter(l.Key, nil, l.After)
	}
	phaseTable.on(b).scan(func(id string, r *Record[*phaseRecord]) bool {
		followStates(b, stateOf{ofPhase, id}, nil, r.newest())
		return true
	})
	markTable.on(b).scan(func(ref string, _ *Record[*boardpb.Invalidation]) bool { b.followMark(ref); return true })
}
