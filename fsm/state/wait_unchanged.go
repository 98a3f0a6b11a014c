package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A client may wait for changes since an old rev. The feed of events may no longer reach back to that rev, or may have too many
// events since then for one command to read. The board then looks at the watched records themselves, to see whether
// the client has missed anything.

// sinceCheck looks for records that changed after a rev. It gives up when it has looked at too many.
type sinceCheck struct {
	b     *board
	names Pattern
	loop  string // the waiting session, whose own writes are no news
	rev   uint64
	left  int // how many more records it may look at, from MaxRecordsSeen down; below 0, the check has failed
}

// unchangedSince tells whether the committed records prove that no other loop changed what is watched after a rev.
func (x *Txn) unchangedSince(w Watched, loop string, rev uint64) bool {
	c := &sinceCheck{b: x.b, names: w.names, loop: loop, rev: rev, left: MaxRecordsSeen}
	switch w.surface {
	case boardpb.Surface_SURFACE_KV:
		return c.noneForgotten() && c.invalidationsAreOld() && allMatching(c, entryTable.on(x.b), c.versionsAreKnown)
	case boardpb.Surface_SURFACE_LEASE:
		return c.noneForgotten() && allMatching(c, leaseTable.on(x.b), func(l storedLease) bool { return l.now.Rev <= rev })
	case boardpb.Surface_SURFACE_PHASE:
		return x.b.head.executionRev <= rev && allMatching(c, phaseTable.on(x.b), func(p *phaseRecord) bool { return p.now.Rev <= rev })
	}
	return c.deskIsSilent()
}

// look counts one record, and tells whether the check may go on.
func (c *sinceCheck) look() bool {
	c.b.meter.spend(1)
	c.left--
	return c.left >= 0
}

// allMatching tells whether every record with a watched name passes a test.
func allMatching[V any](c *sinceCheck, t *Table[V], test func(V) bool) bool {
	if c.names.Literal() {
		v, found := t.get(c.names.text)
		return !found || test(v)
	}
	prefix, all := c.names.Prefix(), true
	t.index.Ascend(prefix, func(name string, r *Record[V]) bool {
		if !strings.HasPrefix(name, prefix) {
			return false
		}
		all = c.look() && (!c.names.Match(name) || test(r.newest()))
		return all
	})
	return all
}

// noneForgotten rules out that a watched key changed and then left no record, as a purged one does.
func (c *sinceCheck) noneForgotten() bool {
	if c.b.head.forgottenRev <= c.rev {
		return true
	}
	// The board may have forgotten keys since the rev. Only a single watched key is safe, if its record reaches back to the rev.
	k, _ := entryTable.on(c.b).get(c.names.text)
	return k != nil && k.versions[0].Rev <= c.rev
}

// versionsAreKnown tells whether the board still has each version of k after the rev, and the waiting loop wrote them all.
func (c *sinceCheck) versionsAreKnown(k *Key) bool {
	var e boardpb.Entry
	for _, v := range slices.Backward(k.versions) {
		if v.Rev <= c.rev {
			return true
		}
		v.readHeader(&e)
		if e.Loop != c.loop || !c.look() {
			return false
		}
	}
	// All retained versions are after the rev. None is missing only if the oldest of them is the first that the key ever had.
	return e.First
}

// invalidationsAreOld tells whether no other loop has invalidated a watched key after the rev. That needs a check of its own,
// because an invalidation writes no new version.
func (c *sinceCheck) invalidationsAreOld() bool {
	from, old := Ref{Kind: RefKey, Key: c.names.Prefix()}.String(), true
	markTable.on(c.b).index.Ascend(from, func(text string, r *Record[*boardpb.Invalidation]) bool {
		if !strings.HasPrefix(text, from) {
			return false
		}
		ref, _ := ParseRef(text)
		isNews := r.newest().Rev > c.rev && r.newest().Loop != c.loop && c.names.Match(ref.Key)
		old = c.look() && !isNews
		return old
	})
	return old
}

// deskIsSilent tells whether no watched desk (a channel of the transcript) has a message after the rev. It goes back from the
// newest message. Archiving cannot hide news, because the desk of an archived message has a later message that summarizes it.
func (c *sinceCheck) deskIsSilent() bool {
	silent := true
	messageTable.on(c.b).index.Reverse(func(_ string, r *Record[*boardpb.Posted]) bool {
		m := r.newest().Message
		if m.Rev <= c.rev {
			return false
		}
		silent = c.look() && !c.names.Match(m.Desk)
		return silent
	})
	return silent
}
