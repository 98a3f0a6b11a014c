package state

import (
	"math/bits"
	"slices"
	"strings"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
)

// The events of an erased record stay in the feed with their keys, authors, kinds and numbers, so that watches go on. They lose
// the texts that users gave.

// blank removes those texts, and tells whether there were any.
func blank(ev *boardpb.Event) (changed bool) {
	changed = ev.IdempotencyKey != "" || ev.CallId != "" || ev.Label != ""
	ev.IdempotencyKey, ev.CallId, ev.Label = "", "", ""
	if ev.To != "" && ev.Surface == boardpb.Surface_SURFACE_TRANSCRIPT { // any word of a message counts as a name after an @
		ev.To, changed = "", true
	}
	if ev.Reason != "" && !hasBoardsReason(ev) {
		ev.Reason, changed = "", true
	}
	return changed
}

// hasBoardsReason tells whether an event's reason is a name or a word of the board, such as a desk or "purged". Rules and readers
// decide by those.
func hasBoardsReason(ev *boardpb.Event) bool {
	switch ev.Surface {
	case boardpb.Surface_SURFACE_TRANSCRIPT, boardpb.Surface_SURFACE_FILE, boardpb.Surface_SURFACE_PHASE:
		return true
	}
	return isRemoval(ev) || ev.UnfitBytes > 0
}

func isRemoval(ev *boardpb.Event) bool {
	return ev.Kind == boardpb.Kind_KIND_DELETE || ev.Kind == boardpb.Kind_KIND_ERASE
}

// peek reads an event into ev, whose strings then point into the log.
func (l *eventLog) peek(ordinal uint64, ev *boardpb.Event) {
	r := reader{b: l.block(ordinal).textAt(ordinal % blockSize), share: true}
	r.event(ev)
}

// eventIndex is a hash table from keys to the events of a log. A place is an ordinal less base, plus 1, and 0 ends a chain.
type eventIndex struct {
	base    uint64
	newest  []uint32 // by the hash of a key
	earlier []uint32 // for each event, the place of the one before it in its chain
}

func newEventIndex(l *eventLog) eventIndex {
	const leastChains = 1024
	return eventIndex{base: l.first, newest: make([]uint32, 1<<bits.Len64(max(l.len(), leastChains)-1)), earlier: make([]uint32, 0, l.len())}
}

func (in *eventIndex) chain(key string) *uint32 {
	return &in.newest[Subject{}.With(key).sum&uint32(len(in.newest)-1)]
}

// catchUp adds the events that have come since the last call.
func (in *eventIndex) catchUp(l *eventLog) {
	ev := new(boardpb.Event)
	for o := in.base + uint64(len(in.earlier)); o < l.next; o++ {
		in.earlier = append(in.earlier, 0)
		if o < l.first {
			continue
		}
		if l.peek(o, ev); ev.Key != "" {
			chain := in.chain(ev.Key)
			in.earlier[o-in.base], *chain = *chain, uint32(len(in.earlier))
		}
	}
}

// find appends the ordinals of the events of a key. versions are those that count, and 0 among them stands for all.
func (in *eventIndex) find(found []uint64, l *eventLog, key string, versions map[uint64]bool) []uint64 {
	ev := new(boardpb.Event)
	for place := *in.chain(key); place > 0 && in.base+uint64(place) > l.first; place = in.earlier[place-1] {
		o := in.base + uint64(place) - 1
		if l.peek(o, ev); ev.Key != key {
			continue
		}
		if versions[0] || versions[ev.Version] {
			found = append(found, o)
		}
	}
	return found
}

// blankEvents blanks the events that records have in one log.
func (x *Txn) blankEvents(l *eventLog, in *eventIndex, records []erasedRecord) {
	in.catchUp(l)
	byKey := map[string]map[uint64]bool{}
	for _, record := range records {
		if byKey[record.key] == nil {
			byKey[record.key] = map[uint64]bool{}
		}
		byKey[record.key][record.version] = true
	}
	var found []uint64
	for key, versions := range byKey { // sorted below
		found = in.find(found, l, key, versions)
	}
	slices.Sort(found)
	x.blankAt(l, found)
	if l == &x.b.changes {
		x.blankAt(&x.b.notes, x.b.sentNotesOf(found))
	}
}

// sentNotesOf returns the ordinals of the notes that say that the writes of files among some changes were sent. Such a note has
// no key, but the rev and the texts of its change.
func (b *board) sentNotesOf(changes []uint64) (notes []uint64) {
	ev := new(boardpb.Event)
	for _, change := range changes {
		if b.changes.peek(change, ev); ev.Kind != boardpb.Kind_KIND_DELIVERED {
			continue
		}
		for o, end := b.notes.seekOr(ev.Rev, 0), b.notes.seekOr(ev.Rev+1, 0); o < end; o++ {
			notes = append(notes, o)
		}
	}
	slices.Sort(notes)
	return slices.Compact(notes)
}

// blankAt blanks the events with some ordinals, which ascend. Views share the blocks and their list, so both are copied.
func (x *Txn) blankAt(l *eventLog, ordinals []uint64) {
	ev := new(boardpb.Event)
	ordinals = slices.DeleteFunc(slices.Clone(ordinals), func(o uint64) bool { l.peek(o, ev); return !blank(ev) })
	if len(ordinals) > 0 {
		l.blocks = slices.Clone(l.blocks)
	}
	for len(ordinals) > 0 {
		old := l.block(ordinals[0])
		n, _ := slices.BinarySearch(ordinals, old.base+blockSize)
		l.blocks[(old.base-l.blocks[0].base)/blockSize] = x.blankedBlock(l, old, ordinals[:n])
		ordinals = ordinals[n:]
	}
}

// blankedBlock copies a block with some events blanked, and without the texts of those that have left the log.
func (x *Txn) blankedBlock(l *eventLog, old *eventBlock, ordinals []uint64) *eventBlock {
	next := &eventBlock{base: old.base, put: make([]eventPut, len(old.put))}
	end := min(l.next, old.base+blockSize)
	text, ev := make([]byte, 0, old.end(end-old.base)), new(boardpb.Event)
	for o := max(l.first, old.base); o < end; o++ {
		put, written := old.put[o-old.base], old.textAt(o-old.base)
		if len(ordinals) > 0 && ordinals[0] == o {
			ordinals = ordinals[1:]
			l.peek(o, ev)
			blank(ev)
			sum := x.s.enc.event(x.b.name, ev)
			x.account(put.sum, sum)
			l.bytes -= uint64(len(written) - len(x.s.enc.written()))
			put.sum, written = sum, x.s.enc.written()
		}
		text = append(text, written...)
		put.end = uint32(len(text))
		next.put[o-old.base] = put
	}
	next.text.Store(new(text[:cap(text)]))
	if old.read.Load() != nil {
		next.read.Store(new(make([]atomic.Pointer[boardpb.Event], len(old.put))))
	}
	return next
}

// goneKeys lists the keys that match a pattern and have events but no record, and the patterns of changed rules that it covers.
// hasText tells whether one of those events is still to be blanked. The commit that removed a key does not count, or each erasure
// would leave a reason for another.
func goneKeys(p Pattern, changes, notes *eventLog, exists func(key string) bool) (keys []string, hasText bool) {
	isGone := map[string]bool{}
	for _, l := range []*eventLog{changes, notes} {
		var removalRev uint64
		l.matchBack(p, func(ev *boardpb.Event) {
			gone, known := isGone[ev.Key]
			switch {
			case !gone && isRuleChangeUnder(p, ev):
				key := strings.Clone(ev.Key)
				gone, isGone[key] = true, true
				keys = append(keys, key)
			case !known:
				key := strings.Clone(ev.Key)
				gone = CheckKey(key) == "" && !exists(key) // the Key of an event may also be a pattern, a lock or a ref
				isGone[key] = gone
				if gone {
					keys = append(keys, key)
				}
			}
			if isRemoval(ev) {
				removalRev = ev.Rev
			}
			if gone && ev.Rev != removalRev {
				hasText = hasText || blank(ev)
			}
		})
	}
	return keys, hasText
}

// matchBack calls each for the events whose Key matches a pattern, newest first. It reads only the blocks and the events in
// which the longest fixed part of the pattern occurs. each must not keep the event.
func (l *eventLog) matchBack(p Pattern, each func(*boardpb.Event)) {
	ev := new(boardpb.Event)
	fixed := slices.MaxFunc(strings.Split(p.String(), "*"), func(a, b string) int { return len(a) - len(b) })
	for _, b := range slices.Backward(l.blocks) {
		first, end := max(l.first, b.base), min(l.next, b.base+blockSize)
		if first >= end || !strings.Contains(sharedString((*b.text.Load())[:b.end(end-b.base)]), fixed) {
			continue
		}
		for o := end; o > first; o-- {
			if !strings.Contains(sharedString(b.textAt(o-1-b.base)), fixed) {
				continue
			}
			if l.peek(o-1, ev); p.Match(ev.Key) {
				each(ev)
			}
		}
	}
}
