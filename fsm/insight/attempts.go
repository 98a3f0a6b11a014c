package insight

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Attempt is one run of an item's job, with its log and the counts (such as tokens) that it has reported.
type Attempt struct {
	Grant   *boardpb.Previous   // without EndedBy while it runs
	Log     *boardpb.AttemptLog // never nil
	LogGone bool                // the attempt is so old that the board has dropped any log it had
	Counts  []*boardpb.Count
}

// AttemptsOf lists the attempts at an item, the newest first.
func AttemptsOf(b *state.Board, l *boardpb.Lease) (all []Attempt) {
	item := b.CountsOfItem(l.GetKey())
	for _, p := range attempts.Listed(l) {
		a := Attempt{Grant: p, Log: b.AttemptLog(l.Key, p.Generation)}
		if a.Log == nil {
			a.Log = attempts.Derived(b, l, p)
			// The log with the empty key is a marker, which holds the time of the newest log that the board has dropped.
			droppedWallMs := b.AttemptLog("", 0).GetWallMs()
			a.LogGone = cmp.Or(p.EndedWallMs, l.AcquiredWallMs) <= droppedWallMs
		}
		for _, counted := range item.GetAttempts() {
			if counted.Generation == p.Generation {
				a.Counts = sums{}.add(item, counted).list()
			}
		}
		all = append(all, a)
	}
	return all
}

// OwnerOf returns who ran an attempt at an item, or "" if the item no longer lists that attempt.
func OwnerOf(l *boardpb.Lease, generation uint64) string {
	return attempts.Find(l, generation).GetOwner()
}

// Jobs may invent any number of count names, but a page of runs must fit into one message. So the counts beyond
// maxSumNames names are only counted, under omittedCounts, which is not a valid name for a real count.
const maxSumNames, omittedCounts = 64, "(omitted)"

// SumsOf adds up the counts of all attempts at the items of a pattern, by name. The first 64 names that it meets get their whole sums,
// and "(omitted)" says how many counts have other names.
func SumsOf(b *state.Board, pattern string) []*boardpb.Count {
	all := sums{}
	if p, why := state.ParsePattern(pattern); why == "" {
		b.ItemCounts(p, func(item *boardpb.ItemCounts) { all.add(item, item.Attempts...) })
	}
	return all.list()
}

// sums has for each name the sum and the rounding error of its additions.
type sums map[string][2]float64

func (s sums) add(item *boardpb.ItemCounts, counted ...*boardpb.AttemptCounts) sums {
	s.addNaming(s, item, counted...)
	return s
}

// addNaming is add for sums that will be joined. They share one set of names, so that none omits a count that another has summed.
func (s sums) addNaming(names sums, item *boardpb.ItemCounts, counted ...*boardpb.AttemptCounts) {
	for _, a := range counted {
		for i, n := range a.Values {
			s.addNamed(names, item.Names[i], n)
		}
	}
}

func (s sums) addNamed(names sums, name string, n float64) {
	if _, known := names[name]; !known && len(names) >= maxSumNames {
		name, n = omittedCounts, 1
	} else if !known {
		names[name] = [2]float64{}
	}
	s.addValue(name, n)
}

func (s sums) addValue(name string, n float64) {
	was := s[name]
	oldSum, oldError := was[0], was[1]
	sum := oldSum + n
	// This is Neumaier's compensated summation: lost is what the addition has lost by rounding.
	lost := max(oldSum, n) - sum + min(oldSum, n)
	s[name] = [2]float64{sum, oldError + lost}
}

func (s sums) absorb(other sums) {
	for name, sum := range other {
		s.addValue(name, sum[0]+sum[1])
	}
}

// list returns the sums by name. It rounds them to 15 significant digits, so that 0.1 and 0.2 make 0.3.
func (s sums) list() (out []*boardpb.Count) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		sum, _ := strconv.ParseFloat(strconv.FormatFloat(s[name][0]+s[name][1], 'g', 15, 64), 64)
		out = append(out, &boardpb.Count{Name: name, Value: sum})
	}
	return out
}
