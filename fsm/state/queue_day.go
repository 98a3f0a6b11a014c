package state

import (
	"bytes"
	"cmp"
	"strings"

	"raftboard/fsm/dayhistory"
	boardpb "raftboard/fsm/pb"
)

// A board keeps a day of history of its queues, with one series for each prefix of keys and one row of counts for each minute
// (see package dayhistory). The series are stored in usageTable, because a table of their own would make every board larger. The
// other records there are named after the patterns of namespaces, and no series can have such a name. Each series has two
// records: a small one for the present minute, which commits change in place, and one with its earlier minutes.
const (
	sharedSeries  = "/" // for keys without a series of their own; any other is named after its prefix, such as claims/monday/
	earlierSuffix = " earlier"

	// If the wall clock is set back by up to this many minutes, events go on counting in the newest row. If it is set back
	// further, the rows that now lie in the future are dropped.
	clockSlackMinutes = 60
)

// daySize is how many series a board has, and their price in the memory budget.
type daySize struct {
	series int32 // without the shared one; at most dayhistory.MaxSeries
	memory int32 // in bytes, for both records of each series, the shared one included
}

func (size *daySize) add(u *boardpb.Usage, sign int32) {
	if u.GetDay() != nil {
		size.memory += sign * int32(recordMemory+allocated(uint64(2*len(u.Pattern)+len(u.Day.Earlier))))
	}
	if isSeries(u) && u.Pattern != sharedSeries {
		size.series += sign
	}
}

func isSeries(u *boardpb.Usage) bool { return strings.HasSuffix(u.GetPattern(), "/") }

func (x *Txn) countEventInDay(ev *boardpb.Event) {
	if column := dayhistory.ColumnOf(ev.Kind); column > 0 && !lacksDayHistory(x) && !isOfPhaseOrLock(ev) {
		x.daySeries(ev.Key).Newest[column]++
	}
}

func isOfPhaseOrLock(ev *boardpb.Event) bool {
	return ev.Surface == boardpb.Surface_SURFACE_PHASE || IsLock(ev.Key)
}

// countLeaseInDay runs before the new lease is stored.
func (x *Txn) countLeaseInDay(key string, old, l *boardpb.Lease) {
	staysInColumn := old.Pending() == l.Pending() && isHeld(old) == isHeld(l)
	if staysInColumn || lacksDayHistory(x) || IsLock(key) {
		return
	}
	d := x.daySeries(key)
	if isHeld(old) {
		d.Newest[dayhistory.Held]--
	} else if old.Pending() {
		d.Newest[dayhistory.Waiting]--
	}
	switch {
	case isHeld(l):
		d.Newest[dayhistory.Held]++
		d.BeganWallMs = cmp.Or(d.BeganWallMs, x.Wall())
	case l.Pending():
		d.Newest[dayhistory.Waiting]++
	default:
		d.EndedWallMs = x.Wall()
	}
}

// daySeries returns the series of a key, with a row for the present minute, for a commit to change.
func (x *Txn) daySeries(key string) *boardpb.DaySeries {
	// The series is named after the key's first two directories, or its only one: a/b/c gives a/b/, a/b gives a/, and a gives "".
	// first and second are the lengths of those directories with their slashes, or 0 where the key has none.
	first := strings.IndexByte(key, '/') + 1
	second := strings.IndexByte(key[first:], '/') + 1
	name := key[:first+second]
	last := &x.s.lastSeries
	isOfThisEntry := last.at == x.s.applied && last.wallMs == x.Wall()
	if last.b != x.b || last.name != name || !isOfThisEntry {
		return x.findSeries(key, name, first)
	}
	return last.series
}

// openSeries caches the series that was used last, for the commits of one log entry. It is valid until the digest is taken.
// A commit uses it only for the same board, name, log entry and wall time.
type openSeries struct {
	b      *board
	name   string // of the series, which may be sharedSeries
	at     uint64 // State.applied when it was cached
	wallMs int64
	series *boardpb.DaySeries // the stored record itself, and not a copy
}

// findSeries is daySeries without the cache. It makes the series called name if there is room, and otherwise uses the shared
// series. first is the length of the key's first segment with its slash.
func (x *Txn) findSeries(key, name string, first int) *boardpb.DaySeries {
	t := usageTable.on(x.b)
	minute := dayhistory.MinuteOf(x.Wall())
	old, found := t.get(name)
	if !found || name == "" {
		shared, _ := t.get(sharedSeries)
		// A board that has too many prefixes comes here often, so it looks for idle series only until the shared one has a row
		// for this minute.
		if shared == nil || shared.Day.Newest[dayhistory.Minute] != minute {
			x.dropIdleSeries(minute)
		}
		if name == "" || x.b.day.series >= dayhistory.MaxSeries {
			name = sharedSeries
		}
		old, _ = t.get(name)
	}
	if old == nil {
		// The series is new. Its own Pattern says which keys it counts, while the Pattern of its Usage record is only its name.
		prefix, stars := name, "**"
		if name == sharedSeries {
			prefix = key[:first]
		} else if len(name) == first { // the keys that lie deeper have other series
			stars = "*"
		}
		series := &boardpb.DaySeries{Pattern: prefix + stars, SinceWallMs: x.Wall(), Newest: []int64{minute}}
		old = &boardpb.Usage{Pattern: strings.Clone(name), Day: series}
		x.b.day.add(old, +1)
	}
	d := x.changeSeries(old)
	// The pattern of the shared series must cover every key that the series has counted.
	if name == sharedSeries && !strings.HasPrefix(key, strings.TrimSuffix(d.Pattern, "**")) {
		d.Pattern = "**"
	}
	if newest := d.Newest[dayhistory.Minute]; minute > newest || minute < newest-clockSlackMinutes {
		x.beginMinute(name, d, minute)
	}
	x.s.lastSeries = openSeries{x.b, old.Pattern, x.s.applied, x.Wall(), d}
	return d
}

// changeSeries returns the version of a series that this log entry may change. The first call in an entry gets a new record, and
// copies old into it.
func (x *Txn) changeSeries(old *boardpb.Usage) *boardpb.DaySeries {
	u := changeInPlace(x, x.s.applied, usageTable, old.Pattern, &x.s.unhashedUsage)
	x.b.unpublished |= 1 << usageTable.position
	if isFirstChange := u != old; isFirstChange {
		d := new(struct { // the series and its row share one allocation
			boardpb.DaySeries
			row dayhistory.Row
		})
		copy(d.row[:], old.Day.Newest)
		d.Pattern, d.SinceWallMs, d.BeganWallMs, d.EndedWallMs = old.Day.Pattern, old.Day.SinceWallMs, old.Day.BeganWallMs, old.Day.EndedWallMs
		d.Newest = d.row[:]
		u.Pattern = old.Pattern
		u.Day = &d.DaySeries
	}
	return u.Day
}

// beginMinute moves the newest row of a series to the record of its earlier minutes, and starts an empty row.
func (x *Txn) beginMinute(name string, d *boardpb.DaySeries, minute int64) {
	old, _ := usageTable.on(x.b).get(name + earlierSuffix)
	rows := dayhistory.DayBefore(minute, dayhistory.Rows(old.GetDay().GetEarlier(), d.Newest))
	u := &boardpb.Usage{Pattern: name + earlierSuffix, Day: &boardpb.DaySeries{Earlier: bytes.Clone(rows)}}
	sum := x.s.enc.usage(x.b.name, u)
	x.account(usageTable.on(x.b).put(x.s.applied, u.Pattern, u, sum), sum)
	x.b.day.add(old, -1)
	x.b.day.add(u, +1)
	clear(d.Newest)
	d.Newest[dayhistory.Minute] = minute
	d.SinceWallMs = min(d.SinceWallMs, x.Wall()) // the clock may have been set back

	next := ""
	leaseTable.on(x.b).index.Ascend(name, func(key string, _ *Record[storedLease]) bool { next = key; return false })
	if !strings.HasPrefix(next, name) { // no item with this prefix is left, so a new run is reusing the name
		d.BeganWallMs, d.EndedWallMs = 0, 0
	}
}

// dropIdleSeries makes room, if there is none, by dropping the series that have no row in the last day.
func (x *Txn) dropIdleSeries(minute int64) {
	t := usageTable.on(x.b)
	var idle []string
	t.index.Scan(func(name string, r *Record[*boardpb.Usage]) bool {
		if u := r.newest(); isSeries(u) && x.b.day.series >= dayhistory.MaxSeries {
			if age := minute - u.Day.Newest[dayhistory.Minute]; max(age, -age) > dayhistory.Minutes {
				idle = append(idle, name, name+earlierSuffix)
			}
		}
		return true
	})
	for _, name := range idle {
		u, _ := t.get(name)
		x.b.day.add(u, -1)
		x.s.hashPutOff()
		x.account(t.drop(x.s.applied, name), Sum{})
	}
}

// DayHistory calls each for the series that may have counted items of a pattern. earlier has the encoded rows of the earlier
// minutes. within says that the series has counted only items of the pattern.
func (b *Board) DayHistory(p Pattern, each func(d *boardpb.DaySeries, earlier []byte, within bool)) {
	visit := func(u *boardpb.Usage) bool {
		if keys, _ := ParsePattern(u.Day.GetPattern()); isSeries(u) && p.Overlaps(keys) {
			earlier, _ := usageTable.in(b.published).get(u.Pattern+earlierSuffix, b.at)
			each(u.Day, earlier.GetDay().GetEarlier(), p.Covers(keys))
		}
		return true
	}
	if own, _ := usageTable.in(b.published).get(p.Prefix(), b.at); isSeries(own) && own.Day.Pattern == p.String() {
		// The pattern has a series of exactly its own. Since that series began, the shared one has counted none of its items.
		visit(own)
	} else {
		usageTable.all(b.published, visit)
	}
}

func (s *soundness) dayHistory() {
	usageTable.on(s.b).scan(func(name string, r *Record[*boardpb.Usage]) bool {
		d := r.newest().Day
		if !isSeries(r.newest()) {
			return s.must(d == nil || strings.HasSuffix(name, "/"+earlierSuffix) && len(d.Earlier) <= dayhistory.MaxBytes, "its history of the day is not valid")
		}
		return s.must(isSoundSeries(d) && s.b.day.series <= dayhistory.MaxSeries, "its history of the day is not valid")
	})
}

func isSoundSeries(d *boardpb.DaySeries) bool {
	if _, why := ParsePattern(d.GetPattern()); why != "" {
		return false
	}
	hasOneRow := len(d.Newest) == dayhistory.Columns && len(d.Earlier) == 0
	return hasOneRow && within(d.SinceWallMs, d.BeganWallMs, d.EndedWallMs) && max(d.BeganWallMs, d.EndedWallMs) <= lastWallMs
}
