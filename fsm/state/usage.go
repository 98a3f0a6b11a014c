package state

import (
	"sort"

	boardpb "raftboard/fsm/pb"
)

var usageTable = new(plainTable[*boardpb.Usage]) // constant: by the pattern of the namespace

// The default duration of a lease follows from how long work took (SPEC LS-4): three times
// the 95th percentile of enough completions, within bounds.
const (
	minSamples   = 20
	minDerivedMs = 10_000
	p95Times     = 3
	workBuckets  = 40
)

// workEdge is the upper edge of a bucket, in ms: 100, 150, 200, 300, 400, 600 … and for all
// that took longer the longest lease. The edges are part of the state's meaning.
func workEdge(i int) int64 {
	if i >= workBuckets-1 {
		return MaxLeaseMs
	}
	edge := int64(100) << (i / 2)
	return min(edge+edge/2*int64(i%2), MaxLeaseMs)
}

// workBucket is the bucket of a time; an edge belongs to the bucket below it.
func workBucket(ms int64) int {
	return sort.Search(workBuckets-1, func(i int) bool { return ms <= workEdge(i) })
}

// WorkTime is the 95th percentile of the times from claim to complete, and of how many; it
// is the upper edge of a bucket.
func WorkTime(u *boardpb.Usage) (p95 int64, samples uint64) {
	for _, n := range u.GetWork() {
		samples += n
	}
	if samples == 0 {
		return 0, 0
	}
	left := (samples*95 + 99) / 100
	for i, n := range u.Work {
		if n >= left {
			return workEdge(i), samples
		}
		left -= n
	}
	return MaxLeaseMs, samples
}

// leaseDefault is the duration of a claim that names none: what the namespace says, or what
// its work says, or the constant.
func leaseDefault(s *Space, u *boardpb.Usage) int64 {
	if s.LeaseMs > 0 {
		return s.LeaseMs
	}
	if p95, samples := WorkTime(u); samples >= minSamples {
		return min(max(minDerivedMs, p95Times*p95), MaxLeaseMs)
	}
	return DefaultLeaseMs
}

// LeaseDefault is the duration of a claim that names none.
func (x *Txn) LeaseDefault(s *Space) int64 {
	return leaseDefault(s, x.usageOf(s))
}

// LeaseDefault is the same as a reader is told it.
func (b *Board) LeaseDefault(s *Space) int64 { return leaseDefault(s, b.Usage(s)) }

// Usage is what the board remembers of how a namespace is used, or nil.
func (b *Board) Usage(s *Space) *boardpb.Usage {
	u, _ := usageTable.in(b.published).get(s.Pattern.String(), b.at)
	return u
}

func (x *Txn) usageOf(s *Space) *boardpb.Usage {
	u, _ := lookup(x, usageTable, s.Pattern.String())
	return u
}

// Use counts something in the namespace of a key, if it has one.
func (x *Txn) Use(key string, count func(u *boardpb.Usage)) {
	s := x.b.space(key)
	if s == nil {
		return
	}
	room := x.s.usages.next()
	next := &room.Usage
	next.Pattern, next.Work = s.Pattern.String(), room.work[:0]
	if u := x.usageOf(s); u != nil {
		copyUsage(next, u)
	}
	count(next)
	usageTable.put(x, next.Pattern, next, false)
}

// pooledUsage has room for its Work.
type pooledUsage struct {
	boardpb.Usage
	work [workBuckets]uint64
}

// Worked adds one time from claim to complete.
func Worked(u *boardpb.Usage, ms int64) {
	i := workBucket(ms)
	for len(u.Work) <= i {
		u.Work = append(u.Work, 0)
	}
	u.Work[i]++
}

func (x *Txn) commitUsage(at uint64) {
	for _, ch := range usageTable.staged(x).list {
		if ch.drop {
			x.s.hashPutOff()
			x.account(usageTable.on(x.b).drop(at, ch.key), Sum{})
		} else {
			copyUsage(changeInPlace(x, at, usageTable, ch.key, &x.s.unhashedUsage), ch.v)
		}
	}
}

// forgetUsage drops what was counted of namespaces that a new table no longer has.
func (x *Txn) forgetUsage(schema *Schema) {
	kept := map[string]bool{backlogsRecord: !newNamespacesDropBacklogs(x)}
	for _, s := range schema.spaces {
		kept[s.Pattern.String()] = true
	}
	usageTable.on(x.b).index.Scan(func(pattern string, r *Record[*boardpb.Usage]) bool {
		if !kept[pattern] && r.newest().Day == nil {
			usageTable.put(x, pattern, nil, true)
		}
		return true
	})
}

// backlogsRecord names the usage record that holds the board's lists of items. It is not that of a
// namespace, because those are hashed again at every completion.
const backlogsRecord = ""

// Backlogs are the lists of items that the board remembers, the one that was idle longest first.
// Callers must not change them.
func (x *Txn) Backlogs() []*boardpb.Backlog {
	u, _ := lookup(x, usageTable, backlogsRecord)
	return u.GetBacklogs()
}

// Backlogs are the same lists for a reader.
func (b *Board) Backlogs() []*boardpb.Backlog {
	u, _ := usageTable.in(b.published).get(backlogsRecord, b.at)
	return u.GetBacklogs()
}

// PutBacklogs replaces them.
func (x *Txn) PutBacklogs(list []*boardpb.Backlog) {
	if len(list) > 0 {
		usageTable.put(x, backlogsRecord, &boardpb.Usage{Backlogs: list}, false)
	} else if len(x.Backlogs()) > 0 {
		usageTable.put(x, backlogsRecord, nil, true)
	}
}
