package state

import (
	"math"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// The sum of a budget is a list of parts, one for each time slot of its sliding window. The amounts are fixed-point numbers,
// so sums are exact. Copies of a rule share both the list and its parts, so a change must copy what it touches.

const nanosPerUnit = 1_000_000_000

// exactAmount is a number with nine decimals. Either field may be negative.
type exactAmount struct{ units, nanos int64 }

// amountBetween returns the difference to - from. It rounds the two totals and not their difference, so a sum does not depend on
// how often an attempt reports.
func amountBetween(from, to float64) exactAmount {
	fromUnits, fromNanos := fixedPoint(from)
	units, nanos := fixedPoint(to)
	return exactAmount{units - fromUnits, nanos - fromNanos}
}

func fixedPoint(n float64) (units, nanos int64) {
	whole, fraction := math.Modf(n)
	return int64(whole), int64(math.Round(fraction * nanosPerUnit))
}

// addedTo returns the sum of a and a stored amount. The sum is never below zero, and its units are capped.
func (a exactAmount) addedTo(units uint64, nanos uint32) (uint64, uint32) {
	n := a.nanos + int64(nanos) + nanosPerUnit // borrow a unit so that n is not negative; the next line repays it
	u := a.units + int64(units) - 1 + n/nanosPerUnit
	if u < 0 {
		return 0, 0
	}
	return min(uint64(u), most), uint32(n % nanosPerUnit)
}

func cloneSpent(p *boardpb.Spent) *boardpb.Spent {
	return &boardpb.Spent{TMs: p.TMs, Units: p.Units, Nanos: p.Nanos,
		EstimatedUnits: p.EstimatedUnits, EstimatedNanos: p.EstimatedNanos, FirstEstimateRev: p.FirstEstimateRev}
}

// currentPart returns the part for the board time t, which the caller may change.
func currentPart(s *boardpb.Spending, t int64) (part *boardpb.Spent) {
	slotMs := (s.Budget.PerMs + rateSlots - 1) / rateSlots
	if last := len(s.Spent) - 1; last >= 0 && (slotMs == 0 || s.Spent[last].TMs/slotMs == t/slotMs) {
		// The last part is for the same time slot, so a copy of it takes its place.
		part = cloneSpent(s.Spent[last])
		s.Spent = s.Spent[:last]
	} else {
		part = new(boardpb.Spent)
	}
	part.TMs = t
	s.Spent = append(slices.Clip(s.Spent), part) // Clip makes append copy the shared list
	return part
}

// ResetSum sets the sum in the copy of a budget to 0. It keeps what it knows of the price of a job.
func ResetSum(s *boardpb.Spending, wallMs int64) {
	s.Spent, s.SinceWallMs = nil, wallMs
	s.Unreported, s.UnreportedLost, s.FirstLostRev = 0, 0, 0
}

// CarrySums lets each budget that a command has added take over from one of the same name that it has removed, because such a command
// only changes a window. Of several removed budgets, the one that leaves the largest sum at the board time t counts.
func CarrySums(t int64, before, after []*boardpb.Spending) {
	has := func(budgets []*boardpb.Spending, b *boardpb.QueueBudget) bool {
		return slices.ContainsFunc(budgets, func(s *boardpb.Spending) bool { return s.Budget.Name == b.Name && s.Budget.PerMs == b.PerMs })
	}
	for at, added := range after {
		if has(before, added.Budget) {
			continue
		}
		for _, old := range before {
			if has(after, old.Budget) || !boardpb.IsSameCount(old.Budget.Name, added.Budget.Name) {
				continue
			}
			s := cloneSpending(old)
			s.Budget, s.ByOperator, s.PerJob = added.Budget, added.ByOperator, added.PerJob
			moveToWindow(s, t)
			if s.Sum() >= after[at].Sum() {
				after[at] = s
			}
		}
	}
}

// moveToWindow makes the sum of a budget fit the window that it has just been given. Each part keeps the time of its last report, so
// an amount may count for too long, but never too briefly. What was reported before the new window is dropped.
// A late report no longer lowers an earlier estimate, because the record of that charge names the old window.
func moveToWindow(s *boardpb.Spending, t int64) {
	parts := s.Spent
	s.Spent = nil
	for _, old := range parts {
		if per := s.Budget.PerMs; per > 0 && t >= old.TMs+per {
			continue
		}
		part := currentPart(s, old.TMs)
		part.Units, part.Nanos = exactAmount{int64(old.Units), int64(old.Nanos)}.addedTo(part.Units, part.Nanos)
		estimated := exactAmount{int64(old.EstimatedUnits), int64(old.EstimatedNanos)}
		part.EstimatedUnits, part.EstimatedNanos = estimated.addedTo(part.EstimatedUnits, part.EstimatedNanos)
	}
}

func addRise(s *boardpb.Spending, t int64, from, to float64) {
	part := currentPart(s, t)
	part.Units, part.Nanos = amountBetween(from, to).addedTo(part.Units, part.Nanos)
}

func addEstimate(s *boardpb.Spending, amount float64, t int64, rev uint64) {
	part := currentPart(s, t)
	if part.FirstEstimateRev == 0 {
		part.FirstEstimateRev = rev
	}
	changeEstimate(part, amountBetween(0, amount))
}

// lowerEstimate changes the amount of an estimate that was added at a rev. It does nothing if the part with that estimate has left the
// window, or if the budget was removed and set again.
func lowerEstimate(s *boardpb.Spending, from, to float64, rev uint64) {
	for i, part := range slices.Backward(s.Spent) {
		if part.FirstEstimateRev > 0 && part.FirstEstimateRev <= rev {
			s.Spent = slices.Clone(s.Spent)
			s.Spent[i] = cloneSpent(part)
			changeEstimate(s.Spent[i], amountBetween(from, to))
			return
		}
	}
}

func changeEstimate(part *boardpb.Spent, by exactAmount) {
	part.Units, part.Nanos = by.addedTo(part.Units, part.Nanos)
	part.EstimatedUnits, part.EstimatedNanos = by.addedTo(part.EstimatedUnits, part.EstimatedNanos)
}

func isUnsoundPart(p *boardpb.Spent) bool {
	inRange := p.Units <= most && p.EstimatedUnits <= p.Units && max(p.Nanos, p.EstimatedNanos) < nanosPerUnit
	return !areWindowTimes(p.TMs) || !inRange
}
