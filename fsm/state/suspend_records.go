package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A job may wait for other items or for the clock. Its wait is one JobWait, and one Awaited for each item. This file
// stores and indexes those records, and suspend.go has their rules. An item that a job has posted is its child. A child also has an
// Awaited, in which the name of the wait is empty.

var (
	jobWaitTable = new(plainTable[*boardpb.JobWait]) // constant: the table, indexed by the waiting item and the name
	awaitedTable = new(plainTable[*boardpb.Awaited]) // constant: the table, indexed by those two and the awaited item
)

// These overheads count against the board's size limit, its cap, and thereby also against the memory budget. Each covers a record
// and its indexes, so the memory budget adds no price of its own.
const jobWaitOverhead, awaitedOverhead, awaitedPatternOverhead = 512, 512, 384

func jobWaitID(key, name string) string       { return key + "\x00" + name }
func awaitedID(key, name, item string) string { return key + "\x00" + name + "\x00" + item }
func idOfJobWait(w *boardpb.JobWait) string   { return jobWaitID(w.Key, w.Name) }
func idOfAwaited(a *boardpb.Awaited) string   { return awaitedID(a.Key, a.Name, a.Item) }

func (e *encoder) jobWait(board string, w *boardpb.JobWait) Sum {
	e.start('0', board)
	e.message(w, nil)
	return e.sum()
}

func (e *encoder) awaited(board string, a *boardpb.Awaited) Sum {
	e.start('1', board)
	e.message(a, nil)
	return e.sum()
}

// jobWaitBytes is what a wait, which may be nil, counts for against the board's cap.
func jobWaitBytes(w *boardpb.JobWait) uint64 {
	if w == nil {
		return 0
	}
	id := len(w.Key) + len(w.Name)
	patterns := len(w.Patterns)*(awaitedPatternOverhead+id) + 2*textBytes(w.Patterns)
	names := len(w.NewestWork) + len(w.KeptWork) + len(w.DoubtfulWait) + len(w.OutdatedBy) + textBytes(w.Forgotten)
	return uint64(jobWaitOverhead + 3*id + patterns + names + textBytes(w.Circle))
}

// awaitedBytes is the same for what a wait knows of an item.
func awaitedBytes(a *boardpb.Awaited) uint64 {
	if a == nil {
		return 0
	}
	id := len(a.Key) + len(a.Name) + len(a.Item)
	bytes := awaitedOverhead + 3*id + len(a.Assignee) + len(a.By) + len(a.Reason) + len(a.Step)
	for _, ref := range pinnedRefs(a) {
		bytes += linkMemory + id + 2*len(ref)
	}
	return max(uint64(bytes), a.PaidBytes)
}

func pinnedRefs(a *boardpb.Awaited) []string {
	if a.GetRetired() {
		return nil
	}
	return withRef(withRef(nil, a.GetResultRef()), a.GetInputRef())
}

// suspendIndex is what a board derives from those records.
// It follows the committed records only.
type suspendIndex struct {
	waits    links                  // from an item or an open pattern to the ids of its waits; the record of a child counts as a wait
	patterns patternMap[*openWaits] // exactly the open patterns that are heads in waits
	pins     links                  // from a version to the ids of the Awaited that keep it; a retired record keeps none
	asked    links                  // like waits, but only for the unfinished items that have an assignee
}

// openPatterns are the patterns of an active wait that also take in the items which are posted now. A pattern that stands
// for the job's own children does not. The wait may be nil.
func openPatterns(w *boardpb.JobWait) (open []string) {
	if !isActiveWait(w) {
		return nil
	}
	for i, pattern := range w.Patterns {
		if !standsForChildren(w, i) {
			open = append(open, pattern)
		}
	}
	return open
}

func standsForChildren(w *boardpb.JobWait, pattern int) bool { return w.OfChildren&(1<<pattern) != 0 }

// followWait updates the indexes when a wait changes from old to w. Either may be nil.
func (b *board) followWait(id string, old, w *boardpb.JobWait) {
	if isActiveWait(old) == isActiveWait(w) {
		return
	}
	for _, watch := range b.triggers.stalls {
		watch.followWait(id, isActiveWait(w))
	}
	s := &b.suspend
	for _, text := range openPatterns(old) {
		s.waits.remove(text, id)
		s.countOpen(text, old, -1)
	}
	for _, text := range openPatterns(w) {
		s.waits.add(text, id)
		s.countOpen(text, w, +1)
	}
}

// countOpen adds a wait to those of one of its open patterns, or with sign -1 takes it away.
func (s *suspendIndex) countOpen(pattern string, w *boardpb.JobWait, sign int) {
	p, why := ParsePattern(pattern)
	if why != "" { // only a forged file has a bad one
		return
	}
	open := s.patterns.get(p)
	if open == nil {
		open = &openWaits{pattern: pattern}
		s.patterns.add(p, open)
	}
	open.count += sign
	open.nameBytes += sign * (len(w.Key) + len(w.Name))
	if open.count == 0 {
		s.patterns.remove(p)
	}
}

// followAwaited updates the indexes when the record of an awaited item changes from old to a. Either may be nil.
func (b *board) followAwaited(id string, old, a *boardpb.Awaited) {
	s := &b.suspend
	wait := id[:strings.LastIndexByte(id, 0)] // the id of the wait, which is the record's id without the awaited item
	if was, is := askedKey(old), askedKey(a); was != is {
		for _, watch := range b.triggers.stalls {
			watch.countAsked(b, wait, was, -1)
			watch.countAsked(b, wait, is, +1)
		}
	}
	if old.GetRetired() == a.GetRetired() {
		s.waits.move(indexedWait(wait, a), awaitedKey(old), awaitedKey(a))
	} else {
		s.waits.move(indexedWait(wait, old), awaitedKey(old), "")
		s.waits.move(indexedWait(wait, a), "", awaitedKey(a))
	}
	s.asked.move(wait, askedKey(old), askedKey(a))
	for _, ref := range pinnedRefs(old) {
		s.pins.remove(ref, id)
	}
	for _, ref := range pinnedRefs(a) {
		s.pins.add(ref, id)
	}
}

// awaitedKey is the key of the awaited item. It is "" if the record is nil, or is about a whole pattern.
func awaitedKey(a *boardpb.Awaited) string {
	if strings.Contains(a.GetItem(), "*") {
		return ""
	}
	return a.GetItem()
}

// askedKey is the key of the awaited item if that has an assignee and has not ended. Otherwise it is "", as it is for the record
// of a child, which has no wait name.
func askedKey(a *boardpb.Awaited) string {
	isOfLiveWait := a.GetName() != "" && !a.Retired
	if !isOfLiveWait || a.Assignee == "" || a.Status != awaitedPending {
		return ""
	}
	return a.Item
}

// indexSuspensions must run before the items are indexed, because retention leaves out the awaited ones.
// It must run after the triggers are indexed, whose counts it fills.
func (b *board) indexSuspensions() {
	b.suspend = suspendIndex{}
	jobWaitTable.on(b).scan(func(id string, r *Record[*boardpb.JobWait]) bool {
		b.followWait(id, nil, r.newest())
		return true
	})
	awaitedTable.on(b).scan(func(id string, r *Record[*boardpb.Awaited]) bool {
		b.followAwaited(id, nil, r.newest())
		return true
	})
}

func (x *Txn) commitJobWaits(at uint64) {
	for _, ch := range jobWaitTable.staged(x).list {
		old, _ := jobWaitTable.on(x.b).get(ch.key)
		x.b.followWait(ch.key, old, ch.v)
	}
	commitPlain(x, at, jobWaitTable, (*encoder).jobWait)
}

// commitAwaited commits the staged Awaited records. Retention must not remove an item that has such a record. So it also takes an
// item off the lists of retention when the item gets its first record, and puts it back when it loses its last.
func (x *Txn) commitAwaited(at uint64) {
	b := x.b
	for _, ch := range awaitedTable.staged(x).list {
		old, _ := awaitedTable.on(b).get(ch.key)
		var item *boardpb.Lease
		if comesOrGoes := old == nil || ch.drop || old.Retired != ch.v.Retired; comesOrGoes && b.schema.Retains() {
			itemKey := ch.key[strings.LastIndexByte(ch.key, 0)+1:] // the last part of the id
			item = b.lease(itemKey)
		}
		if item == nil || b.space(item.Key) == nil {
			b.followAwaited(ch.key, old, ch.v)
			continue
		}
		// Take the item off the lists and enter it anew. followExpiry skips either step if the item is awaited at that moment.
		b.followExpiry(b.space(item.Key), item, -1)
		b.followAwaited(ch.key, old, ch.v)
		b.followExpiry(b.space(item.Key), item, +1)
	}
	commitPlain(x, at, awaitedTable, (*encoder).awaited)
}

func (b *board) isAwaited(key string) bool { return b.firstWaitFor(key) != "" }

// firstWaitFor is the id of a wait for a key, or of its mark as a child, or "". Retired records do not count.
func (b *board) firstWaitFor(key string) (id string) {
	if b.suspend.waits.pairs.Len() > 0 {
		eachPair(&b.suspend.waits.pairs, key+"\x00", func(_, first string) bool {
			if !strings.HasPrefix(first, retiredPrefix) {
				id = first
			}
			return false
		})
	}
	return id
}

// HasJobWaits tells whether any job of the board may have waits or children.
func (x *Txn) HasJobWaits() bool { return !isEmpty(x, jobWaitTable) }

// IsAwaited tells whether an item was a child or in a wait before this Txn.
func (x *Txn) IsAwaited(key string) bool { return x.b.isAwaited(key) }

// KeptFor returns the key of an item whose job still needs what a key holds, or "". A job needs its children, the done items in
// its waits, and the versions that its waits have pinned. What this Txn staged does not show.
func (x *Txn) KeptFor(key string) (parent string) {
	if isEmpty(x, awaitedTable) {
		return ""
	}
	first := func(_, id string) bool {
		parent, _, _ = strings.Cut(id, "\x00")
		return false
	}
	eachPair(&x.b.suspend.pins.pairs, key+"@", first)
	if l, id := x.Lease(key), x.b.firstWaitFor(key); id != "" && (isDone(l) || l.GetChildOf() != 0) {
		first(key, id)
	}
	return parent
}

// JobWait returns a wait of an item, or nil. Change only a copy of it.
func (x *Txn) JobWait(key, name string) *boardpb.JobWait {
	if isEmpty(x, jobWaitTable) {
		return nil
	}
	w, _ := lookup(x, jobWaitTable, jobWaitID(key, name))
	if w == nil || x.dropsWaitsOf(key, w.Generation) {
		return nil
	}
	return w
}

// Awaited returns what a wait knows of an item, or nil. Without a name, it is the job's record of a child.
func (x *Txn) Awaited(key, name, item string) *boardpb.Awaited {
	a, _ := lookup(x, awaitedTable, awaitedID(key, name, item))
	if a == nil || x.dropsWaitsOf(key, a.Generation) {
		return nil
	}
	return a
}

// storeJobWait stages a record, or drops it if w is nil.
func (x *Txn) storeJobWait(id string, w *boardpb.JobWait) {
	x.s.budget.Spend(limits.ChangeWork)
	old, _ := lookup(x, jobWaitTable, id)
	x.head.liveBytes += jobWaitBytes(w) - jobWaitBytes(old)
	jobWaitTable.put(x, id, w, w == nil)
}

func (x *Txn) putJobWait(w *boardpb.JobWait) { x.storeJobWait(idOfJobWait(w), w) }

// storeAwaited stages a record, or drops it if a is nil.
func (x *Txn) storeAwaited(id string, a *boardpb.Awaited) {
	x.s.budget.Spend(2 * limits.ChangeWork)
	old, _ := lookup(x, awaitedTable, id)
	if dropsMark := a == nil && old != nil && old.Name == ""; dropsMark {
		x.noteUnmarking(old.Key, old.Item)
	}
	x.head.liveBytes += awaitedBytes(a) - awaitedBytes(old)
	awaitedTable.put(x, id, a, a == nil)
}

func (x *Txn) putAwaited(a *boardpb.Awaited) {
	for _, text := range [...]*string{&a.Item, &a.Assignee, &a.By, &a.ResultRef, &a.Reason, &a.Step} {
		*text = strings.Clone(*text) // a shared string would keep the whole lease in memory
	}
	x.storeAwaited(idOfAwaited(a), a)
}

// The fields of a Lease that belong to waits, in its packed form.
const (
	waitTag, sleepingTag, firstAssigneeTag, childOfTag, questionTag = 63, 72, 65, 66, 73
	keptWorkTag, doubtfulWaitTag                                    = 68, 69
)

func (e *encoder) writeSuspension(l *boardpb.Lease) {
	e.textField(waitTag, l.Wait)
	e.flagField(sleepingTag, l.Sleeping)
	e.textField(firstAssigneeTag, l.FirstAssignee)
	e.added(childOfTag, l.ChildOf)
	e.flagField(questionTag, l.Question)
	e.textField(keptWorkTag, l.KeptWork)
	e.textField(doubtfulWaitTag, l.DoubtfulWait)
}

func (r *reader) suspension(l *boardpb.Lease) {
	l.Wait, l.FirstAssignee, l.KeptWork, l.DoubtfulWait = "", "", "", ""
	if r.has(waitTag) {
		l.Wait = r.str()
	}
	l.Sleeping = r.added(sleepingTag) != 0
	if r.has(firstAssigneeTag) {
		l.FirstAssignee = r.str()
	}
	l.ChildOf = r.added(childOfTag)
	l.Question = r.added(questionTag) != 0
	if r.has(keptWorkTag) {
		l.KeptWork = r.str()
	}
	if r.has(doubtfulWaitTag) {
		l.DoubtfulWait = r.str()
	}
}
