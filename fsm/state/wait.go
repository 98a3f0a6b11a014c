package state

import (
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
)

var waitTable = new(plainTable[*boardpb.Wait]) // constant: by number

// A claim that waits is a record of the board, in the order in which waits began, so it outlives
// a leader and the connection it came on (SPEC LS-16).

// Served is a wait that is over, as whoever holds its call must hear of it.
type Served struct {
	Board string
	ID    string          // the identity of the claim, as WaitID makes it
	R     *boardpb.Result // what it came to; nil: the board is gone, ask again
}

// WaitID names a claim by its identity: that of its answer among those that are remembered.
func WaitID(principal, loop string, seq uint64, key string) string {
	if seq > 0 {
		return loop + "/" + strconv.FormatUint(seq, 16)
	}
	return principal + "!" + key
}

func waitID(w *boardpb.Wait) string {
	return WaitID(Waiter(w), w.Loop, w.Seq, w.IdempotencyKey)
}

// Waiter is the principal that a wait is of.
func Waiter(w *boardpb.Wait) string {
	if w.ActingFor != "" {
		return w.ActingFor
	}
	return w.Principal
}

// waitOrder finds waits without a walk through all of them.
type waitOrder struct {
	keys  stringSet // key NUL number: of claims of keys
	next  stringSet // number: of claims of whatever comes next
	news  stringSet // number: of loops that wait for news
	locks links     // by key, then number: of requests for locks on paths
	loops map[string][]uint64
	ids   map[string]uint64

	byPattern patternMap[*patternLine] // those of next once more
	uneven    int                      // claims of several keys, and takeovers

	watched  map[uint64][]Watched // by number: what waits for news watch beside files, if anything
	patterns int                  // in watched
}

// prepare makes the maps at a board's first wait, which keeps an empty board small.
func (o *waitOrder) prepare() {
	if o.ids == nil {
		o.loops, o.ids, o.watched = map[string][]uint64{}, map[string]uint64{}, map[uint64][]Watched{}
	}
}

// ClaimedKeys are the keys that a claim names.
func ClaimedKeys(o *boardpb.Claim) []string {
	switch {
	case o == nil:
		return nil
	case len(o.Keys) > 0:
		return o.Keys
	}
	return []string{o.Key}
}

func (s *State) followWait(b *board, w *boardpb.Wait, there bool) {
	b.wanted.prepare()
	change, deadline := b.wanted.keys.Delete, s.deadlines.Delete
	if there {
		change = b.wanted.keys.Insert
	}
	for _, key := range ClaimedKeys(w.Claim) {
		change(key + "\x00" + numberKey(w.Number))
	}
	if isUneven(w.Claim) && there {
		b.wanted.uneven++
	} else if isUneven(w.Claim) {
		b.wanted.uneven--
	}
	if w.Next != nil {
		b.followPatternWait(w, there)
	}
	if w.Lock != nil {
		s.followLockWait(b, w, there)
	}
	d := Deadline{w.UntilTMs, b.name, DeadlineWait, strconv.FormatUint(w.Number, 10)}
	if there {
		switch {
		case w.Next != nil:
			b.wanted.next.Insert(numberKey(w.Number))
		case w.Files != nil:
			b.wanted.news.Insert(numberKey(w.Number))
			if watched := watchedOf(w.Files); watched != nil {
				b.wanted.watched[w.Number] = watched
				b.wanted.patterns += len(watched)
			}
		}
		b.wanted.loops[w.Loop] = append(b.wanted.loops[w.Loop], w.Number)
		b.wanted.ids[waitID(w)] = w.Number
		s.deadlines.Set(d)
		s.delays.Set(d)
		return
	}
	deadline(d)
	s.delays.Delete(d)
	b.wanted.next.Delete(numberKey(w.Number))
	b.wanted.news.Delete(numberKey(w.Number))
	delete(b.wanted.ids, waitID(w))
	b.wanted.patterns -= len(b.wanted.watched[w.Number])
	delete(b.wanted.watched, w.Number)
	var rest []uint64
	for _, n := range b.wanted.loops[w.Loop] {
		if n != w.Number {
			rest = append(rest, n)
		}
	}
	if b.wanted.loops[w.Loop] = rest; rest == nil {
		delete(b.wanted.loops, w.Loop)
	}
}

func (x *Txn) commitWaits(at uint64) {
	for i := range waitTable.staged(x).list {
		ch := &waitTable.staged(x).list[i]
		if old, ok := waitTable.on(x.b).get(ch.key); ok {
			x.s.followWait(x.b, old, false)
		}
		if !ch.drop {
			x.s.followWait(x.b, ch.v, true)
		}
	}
	commitPlain(x, at, waitTable, (*encoder).wait)
}

// Wait returns a wait by its number, or nil.
func (x *Txn) Wait(number uint64) *boardpb.Wait {
	w, _ := lookup(x, waitTable, numberKey(number))
	return w
}

// WaitByID returns the wait of an identity, or nil. What this Txn staged does not show.
func (x *Txn) WaitByID(id string) *boardpb.Wait {
	n := x.b.wanted.ids[id]
	if n == 0 {
		return nil
	}
	return x.Wait(n)
}

// PutWait adds a wait behind all others; one command adds one at most.
func (x *Txn) PutWait(w *boardpb.Wait) {
	w.Number = 1
	if _, last, ok := waitTable.on(x.b).index.Max(); ok {
		w.Number = last.newest().Number + 1
	}
	waitTable.put(x, numberKey(w.Number), w, false)
}

// EndWait forgets a wait; what it came to is told to whoever holds its call.
func (x *Txn) EndWait(w *boardpb.Wait, r *boardpb.Result) {
	x.s.results.leave() // the answer outlives the command
	waitTable.put(x, numberKey(w.Number), nil, true)
	x.served = append(x.served, Served{x.b.name, waitID(w), r})
}

// WaitCount is how many claims wait on the board, and how many of a loop.
func (x *Txn) WaitCount(loop string) (board, own int) {
	return waitTable.on(x.b).len(), len(x.b.wanted.loops[loop])
}

// WaitsOf lists the waits of a loop; with "" all of the board.
func (x *Txn) WaitsOf(loop string) (out []*boardpb.Wait) {
	if loop == "" {
		waitTable.on(x.b).index.Scan(func(number string, _ *Record[*boardpb.Wait]) bool {
			if w, there := lookup(x, waitTable, number); there {
				out = append(out, w)
			}
			return true
		})
		for i := range waitTable.staged(x).list {
			ch := &waitTable.staged(x).list[i]
			if _, old := waitTable.on(x.b).get(ch.key); !old && !ch.drop {
				out = append(out, ch.v)
			}
		}
		return out
	}
	for _, n := range x.b.wanted.loops[loop] {
		if w := x.Wait(n); w != nil {
			out = append(out, w)
		}
	}
	return out
}

// numbersNaming lists the waits that name a key, as keys of their table.
func (x *Txn) numbersNaming(key string) (named []string) {
	from := key + "\x00"
	x.b.wanted.keys.Ascend(from, func(at string) bool {
		if len(at) != len(from)+8 || at[:len(from)] != from {
			return false
		}
		named = append(named, at[len(from):])
		return true
	})
	return named
}

// WaitsNaming lists the waiting claims that name a key, in the order in which they began. A wait that
// this Txn began does not show.
func (x *Txn) WaitsNaming(key string) (out []*boardpb.Wait) {
	for _, number := range x.numbersNaming(key) {
		if w, there := lookup(x, waitTable, number); there {
			out = append(out, w)
		}
	}
	return out
}

// Waiting calls each, in the order in which they began, for the waits that a key may be for:
// those that name it, and those of the next item, whose pattern is not looked at.
func (x *Txn) Waiting(key string, each func(w *boardpb.Wait) bool) {
	named := x.numbersNaming(key)
	call := func(number string) bool {
		w, _ := lookup(x, waitTable, number)
		return w == nil || each(w)
	}
	going := true
	x.b.wanted.next.Scan(func(number string) bool {
		for going && len(named) > 0 && named[0] < number {
			going = call(named[0])
			named = named[1:]
		}
		going = going && call(number)
		return going
	})
	for going && len(named) > 0 {
		going = call(named[0])
		named = named[1:]
	}
}

// Stirs tells whether this Txn changed what may be news to every loop that waits, or to those that
// watch more than files.
func (x *Txn) Stirs() (news, more bool) {
	news = len(fileTable.staged(x).list)+len(memberTable.staged(x).list) > 0 || x.head.closedRev != x.b.head.closedRev
	return news, len(x.events) > 0 && len(x.b.wanted.watched) > 0
}

// ChangesWork tells whether this Txn may have changed who is at work: a wait began or ended, a loop or
// a member did, or an item is no longer put off. To look who is costs as much as there are loops, and
// most commands only renew one.
func (x *Txn) ChangesWork() bool {
	if len(waitTable.staged(x).list)+len(memberTable.staged(x).list)+len(ruleTable.staged(x).list) > 0 || x.changesTimedGroups() {
		return true
	}
	for i := range loopTable.staged(x).list {
		ch := &loopTable.staged(x).list[i]
		if old, _ := loopTable.on(x.b).get(ch.key); old.GetState() != ch.v.GetState() {
			return true
		}
	}
	for i := range leaseTable.staged(x).list {
		if was := x.b.packedLease(leaseTable.staged(x).list[i].key); was != nil && was.status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED {
			return true
		}
	}
	return false
}

// NewsAwaited tells whether a loop waits for news, or did before this Txn.
func (x *Txn) NewsAwaited() bool {
	return x.b.wanted.news.Len() > 0 || slices.ContainsFunc(waitTable.staged(x).list, func(ch stagedChange[*boardpb.Wait]) bool { return ch.v.GetFiles() != nil })
}

// WaitForNews lists the waits of loops for news, in the order in which they began.
func (x *Txn) WaitForNews() (out []*boardpb.Wait) {
	x.b.wanted.news.Scan(func(number string) bool {
		if w, there := lookup(x, waitTable, number); there {
			out = append(out, w)
		}
		return true
	})
	return out
}

// Delayed tells whether an item waits for its time, so that there will be work without anybody's doing.
func (x *Txn) Delayed() bool {
	n := 0
	for _, c := range x.b.counts {
		n += int(c.Delayed)
	}
	for i := range leaseTable.staged(x).list {
		ch := &leaseTable.staged(x).list[i]
		if isDelayed(x.b.lease(ch.key)) {
			n--
		}
		if isDelayed(ch.v) {
			n++
		}
	}
	return n > 0 || x.anyRateUsedUp()
}

// ChangedLease is a key whose lease a Txn has changed. Lease is nil if the record goes.
type ChangedLease struct {
	Key   string
	Lease *boardpb.Lease
}

// ChangedLeases lists the keys of LeaseChanges.
func (x *Txn) ChangedLeases() (keys []string) {
	for _, c := range x.LeaseChanges() {
		keys = append(keys, c.Key)
	}
	return keys
}

// LeaseChanges lists the leases that this Txn has changed so far, in the order in which it did.
func (x *Txn) LeaseChanges() []ChangedLease {
	if waitTable.on(x.b).len() == 0 {
		return nil // nobody asks
	}
	changed := make([]ChangedLease, len(x.leasesOfStep()))
	for i, ch := range x.leasesOfStep() {
		changed[i] = ChangedLease{ch.key, ch.v}
	}
	return changed
}

// As runs f as if the command were another one: what it grants and emits is that one's.
func (x *Txn) As(c *boardpb.Command, f func()) {
	mine := x.cmd
	x.cmd = c
	defer func() { x.cmd = mine }()
	f()
}

// TakeServed gives the waits that ended since it was asked last, and forgets them.
func (s *State) TakeServed() []Served {
	served := s.served
	s.served = nil
	return served
}

// Waits calls each for the claims that wait, in the order in which they will be served.
func (b *Board) Waits(each func(w *boardpb.Wait) bool) {
	waitTable.in(b.published).ascend("", b.at, func(_ string, w *boardpb.Wait) bool { return each(w) })
}

func (e *encoder) wait(board string, v *boardpb.Wait) Sum {
	e.start('Z', board)
	e.message(v, nil)
	return e.sum()
}

// ofOneKind tells that a wait says what it is for.
func ofOneKind(w *boardpb.Wait) bool {
	kinds := 0
	for _, there := range []bool{w.Claim != nil, w.Next != nil, w.Files != nil, w.Lock != nil} {
		if there {
			kinds++
		}
	}
	return kinds == 1
}

// AwaitedByName tells whether a waiting claim names the key. What this Txn staged does not show.
func (x *Txn) AwaitedByName(key string) (found bool) {
	if x.b.wanted.keys.Len() == 0 {
		return false
	}
	prefix := key + "\x00"
	x.b.wanted.keys.Ascend(prefix, func(at string) bool {
		found = strings.HasPrefix(at, prefix)
		return false
	})
	return found
}
