package state

import (
	"math"
	"slices"
	"sort"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

var entryTable = new(plainTable[*Key]) // constant: by key

// series is versions of one thing, oldest first, each with its digest. A longer one shares the
// array with the one it was made from, which readers may hold: nothing in it is ever changed.
type series[V hashed] struct {
	versions []V
	total    Sum
	waste    int // dropped versions that the array still holds
}

type hashed interface{ digest() Sum }

func (s *series[V]) push(v V) {
	if s.versions == nil {
		s.versions = make([]V, 0, 2) // an item that is done at the first attempt has two earlier states
	}
	s.versions, s.total = append(s.versions, v), s.total.plus(v.digest())
}

// dropOldest gives up the oldest version. The array is not cleared but copied, when a quarter of
// it is dead.
func (s *series[V]) dropOldest() {
	s.total = s.total.minus(s.versions[0].digest())
	s.versions = s.versions[1:]
	if s.waste++; s.waste*4 > len(s.versions) {
		s.versions, s.waste = roomy(s.versions), 0
	}
}

// roomy is a copy with room for as many as are dropped before the next one.
func roomy[T any](s []T) []T { return append(make([]T, 0, len(s)+len(s)/4+2), s...) }

// FindVersion is the place of the first version that is n or above, or their number.
func FindVersion[V interface{ GetVersion() uint64 }](versions []V, n uint64) int {
	if len(versions) == 0 || n <= versions[0].GetVersion() {
		return 0
	}
	if i := n - versions[0].GetVersion(); i < uint64(len(versions)) && versions[i].GetVersion() == n {
		return int(i) // nearly always
	}
	return sort.Search(len(versions), func(i int) bool { return versions[i].GetVersion() >= n })
}

// Key is the retained versions of one key, oldest first. It is immutable: a new version
// makes a new Key that shares the array.
type Key struct {
	series[*packed]
	marks *keyMarks     // nil for most keys
	link  version[*Key] // its place in the table, which so needs no allocation
	first [2]*packed    // room for the versions that most keys have: one, or the input and the result of an item
}

// keyMarks is what only a few keys need. It is immutable.
type keyMarks struct {
	deleted  uint64 // the newest version that is a tombstone; 0: none
	base     uint64 // the newest version before the appended items at the end
	appended bool   // see HasAppended
	miss     func() // notes a look at a Key as of a rev that it does not reach back to

	intact *series[*packed] // the versions that are not erased; nil if that is all of them
}

// newKey is a copy of a Key, or of nil an empty one, to be changed and put.
func newKey(k *Key) *Key {
	next := new(Key)
	if k != nil {
		next.series, next.marks = k.series, k.marks
	}
	if len(next.versions) < len(next.first) {
		next.versions, next.waste = append(next.first[:0], next.versions...), 0
	}
	return next
}

// dropOldest gives up the oldest version. Nobody else may have the Key yet.
func (k *Key) dropOldest() {
	k.dropIntact()
	k.series.dropOldest() // it has copied a list as short as first
	clear(k.first[:])
}

// recheckAppended runs after an appended version was given up. A node that loads a history takes it for a list only if such a
// version is left, and all nodes must agree. Nobody else may have the Key yet.
func (k *Key) recheckAppended() {
	isAppended := func(p *packed) bool { return p.Appended && p.Version > k.deleted() }
	if k.HasAppended() && !slices.ContainsFunc(k.versions, isAppended) {
		marks := *k.marks
		marks.appended, marks.base = false, 0
		k.marks = &marks
	}
}

// putKey makes a Key from newKey the newest of its record.
func (b *board) putKey(at uint64, key string, k *Key) {
	k.link.stamp, k.link.value = at, k
	entryTable.on(b).link(key, &k.link)
}

// add appends a version. Nobody else may have the Key yet.
func (k *Key) add(e *packed) {
	intact := k.intactWith(e)
	switch n := len(k.versions); {
	case e.Deleted:
		k.marks = &keyMarks{deleted: e.Version}
	case e.Appended && (!k.HasAppended() || !k.versions[n-1].Appended):
		k.marks = &keyMarks{deleted: k.deleted(), appended: true}
		if n > 0 && !k.versions[n-1].Deleted {
			k.marks.base = k.versions[n-1].Version
		}
	}
	k.push(e)
	if intact != nil {
		k.setIntact(intact)
	}
}

// droppedIn lists the versions that a later Key no longer has. It reads none of them: they are rarely in the cache.
func (k *Key) droppedIn(later *Key) []*packed {
	if later == nil {
		return k.versions
	}
	if &later.versions[0] == &k.versions[0] {
		return nil
	}
	if i := slices.Index(k.versions, later.versions[0]); i >= 0 {
		return k.versions[:i]
	}
	return k.versions[:FindVersion(k.versions, later.versions[0].Version)] // all, unless the later one's oldest was erased
}

func (k *Key) deleted() uint64 {
	if k.marks == nil {
		return 0
	}
	return k.marks.deleted
}

func (k *Key) unreached() bool { return k.marks != nil && k.marks.miss != nil }

func (k *Key) look() {
	if k.unreached() {
		k.marks.miss()
	}
}

// HasAppended tells whether an item was appended to this owned or leased key since it was last deleted.
// Such a key keeps all its versions, as a key of an append namespace does.
func (k *Key) HasAppended() bool { return k != nil && k.marks != nil && k.marks.appended }

func (k *Key) newest() *packed {
	k.look()
	return k.versions[len(k.versions)-1]
}

// Newest is the current version, which may be a tombstone. Each call makes a new message.
func (k *Key) Newest() *boardpb.Entry { return k.newest().entry() }

// ReadNewest is Newest into a message of the caller.
func (k *Key) ReadNewest(e *boardpb.Entry) { k.newest().readEntry(e) }

// NewestRev is the rev of the newest version.
func (k *Key) NewestRev() uint64 { return k.newest().Rev }

// Live tells whether the key has a value now. Like Deleted and NewestVersion, it takes nil.
func (k *Key) Live() bool { return k != nil && !k.newest().Deleted }

// Deleted tells whether the current version is a tombstone.
func (k *Key) Deleted() bool { return k != nil && k.newest().Deleted }

// NewestVersion is the number of the current version, or 0.
func (k *Key) NewestVersion() uint64 {
	if k == nil {
		return 0
	}
	return k.newest().Version
}

// OldestVersion is the number of the oldest version that is retained.
func (k *Key) OldestVersion() uint64 { return k.History().list[0].Version }

// Versions are the retained ones, oldest first. It makes a message of each; History makes none.
func (k *Key) Versions() []*boardpb.Entry { return k.History().Messages() }

// Version returns one retained version, or nil. Numbers have no gap but one in a fork, above
// what it was forked from.
func (k *Key) Version(n uint64) *boardpb.Entry { return k.version(n).entry() }

// Retains tells whether Version has one. It takes nil.
func (k *Key) Retains(n uint64) bool { return k != nil && k.version(n) != nil }

func (k *Key) version(n uint64) *packed {
	if i := k.Find(n); i < len(k.versions) && k.versions[i].Version == n {
		return k.versions[i]
	}
	return nil
}

// Was tells whether a version was given, as far as that is known: those in a gap never were, and
// a tombstone is none that says anything.
func (k *Key) Was(n uint64) bool {
	if oldest := k.versions[0].Version; n < oldest {
		return n > 0
	}
	e := k.version(n)
	return e != nil && !e.Deleted
}

// Find is the place of the first retained version that is n or above.
func (k *Key) Find(n uint64) int { return k.History().Find(n) }

// EntryBytes is what a version counts for against the board's cap. A tombstone counts for
// nothing: they are bounded by number, and a delete must make room for its like.
func EntryBytes(e *boardpb.Entry) uint64 {
	if isTombstone(e) {
		return 0
	}
	return uint64(entryOverhead + len(e.Key) + len(e.Value) + len(e.Source) + len(e.Summary) + len(e.Author) + textBytes(e.Cites) + filelist.Bytes(e.Attachments))
}

func textBytes(texts []string) (n int) {
	for _, s := range texts {
		n += len(s)
	}
	return n
}

// states is a lease or a phase over time: what it is now, and its earlier states, each with the
// rev it began at. It is immutable.
type states[V dated] struct {
	now  V
	past series[V]
}

type dated interface {
	comparable
	hashed
	GetRev() uint64
}

func (r *states[V]) current() (now V) {
	if r != nil {
		now = r.now
	}
	return now
}

func (r *states[V]) sum() Sum {
	if r == nil {
		return Sum{}
	}
	return r.now.digest().plus(r.past.total)
}

// all are the earlier states and the one of now.
func (r *states[V]) all() []V { return append(slices.Clip(r.past.versions), r.now) }

// at is the state of a rev, or the oldest one that is kept, which is younger.
func (r *states[V]) at(rev uint64) (state V, reached bool) {
	if r.now.GetRev() <= rev {
		return r.now, true
	}
	past := r.past.versions
	switch n := sort.Search(len(past), func(i int) bool { return past[i].GetRev() > rev }); {
	case n > 0:
		return past[n-1], true
	case len(past) > 0:
		return past[0], false
	}
	return r.now, false
}

// replacedAt is the rev that replaced the earlier state i.
func (r *states[V]) replacedAt(i int) uint64 {
	if i+1 < len(r.past.versions) {
		return r.past.versions[i+1].GetRev()
	}
	return r.now.GetRev()
}

type (
	leaseRecord = states[*packed]
	phaseRecord = states[hashedPhase]
	dataRecord  = series[hashedData]
)

type hashedPhase struct {
	*boardpb.Phase
	sum Sum
}

type hashedData struct {
	*boardpb.PhaseData
	sum Sum
}

func (p hashedPhase) digest() Sum { return p.sum }
func (d hashedData) digest() Sum  { return d.sum }

// stateOf names what earlier states are of. Among replaced versions they have a kind where those
// of keys have their number, which is neither of the two.
type stateOf struct {
	kind uint64
	key  string
}

const (
	ofLease uint64 = 0
	ofPhase uint64 = math.MaxUint64
)

// succeed changes a copy of a record. A change that took a rev leaves the state before it behind,
// with the digest it has from now on; a renewal does not. Earlier states go when there are too
// many, when this Txn gave them up, and when the board is full: they are its oldest history.
func succeed[V dated](x *Txn, of stateOf, next *states[V], was, now V) {
	if next.now = now; was.GetRev() != now.GetRev() {
		next.past.push(was)
		x.head.liveBytes += pastOverhead
	}
	lost := x.lostStates[of]
	for n := len(next.past.versions); n > 0 && (lost > 0 || n >= x.b.leaseStates() || x.head.liveBytes > x.b.maxBytes() || n > statesAtBudget && x.s.atBudget()); n-- {
		if lost > 0 {
			lost--
		} else {
			x.head.liveBytes -= pastOverhead
		}
		next.past.dropOldest()
	}
}

// dropState gives up the oldest state that this Txn has not given up yet, if a given rev
// replaced it. If nothing is staged for the record, it stages what unchanged makes of its state.
func dropState[V dated, R, S any](x *Txn, of stateOf, t *table[R, S], rec *states[V], replaced uint64, unchanged func(V) S) {
	n := x.lostStates[of]
	if rec == nil || n >= len(rec.past.versions) || rec.replacedAt(n) != replaced {
		return
	}
	if x.lostStates == nil {
		x.lostStates = map[stateOf]int{}
	}
	x.lostStates[of] = n + 1
	x.head.liveBytes -= pastOverhead
	if t.staged(x).lookup(of.key) == nil {
		t.put(x, of.key, unchanged(rec.now), false) // so that Commit comes by
	}
}

// followStates keeps the order of earlier states, among the replaced versions of keys.
func followStates[V dated](b *board, of stateOf, old, rec *states[V]) {
	var before, after []V
	if old != nil {
		before = old.past.versions
	}
	if rec != nil {
		after = rec.past.versions
	}
	for i, s := range before {
		if len(after) > 0 && after[0].GetRev() <= s.GetRev() {
			break
		}
		b.old.Delete(replaced{old.replacedAt(i), of.kind, b.keyRef(of.key)})
	}
	from := 0
	if old != nil && len(after) > 0 {
		from = len(after) - 1 // a change adds one at most
		if n := len(before); n > 0 && before[n-1] == after[from] {
			return
		}
	}
	for i := from; i < len(after); i++ {
		b.meter.spend(1)
		b.old.Set(replaced{rec.replacedAt(i), of.kind, b.keyRef(of.key)})
	}
}
