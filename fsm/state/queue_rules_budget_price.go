package state

import boardpb "raftboard/fsm/pb"

// A budget without an estimate for each job reserves the mean cost of recent items. This file keeps that moving average.
// Only a job that reports its cost makes the earlier costs fade. Otherwise the many items of a batch would push out
// the one that reported for them all.

// priceFade is the weight that earlier costs keep at each report. It leaves them 3% after ten jobs.
const priceFade = 0.7

// priceEnding adds an attempt that ends to the mean.
func priceEnding(s *boardpb.Spending, cost float64, reported, inBatch bool) {
	batchIsPriced := inBatch && s.UnpricedItems == 0 && s.RecentItems > 0
	switch {
	case reported:
		priceJob(s, cost, s.UnpricedItems+1)
	case batchIsPriced:
		s.RecentItems++
	default: // its report may be on its way, so it must not seem free yet
		s.UnpricedItems++
	}
}

// priceLateReport adds the rise in the total of an attempt that has ended.
func priceLateReport(s *boardpb.Spending, from, to float64, completed bool) {
	switch {
	case from > 0 || to == 0:
		s.RecentCost += to - from
	case completed: // it is one of the unpriced items, unless another job has taken those
		priceJob(s, to, max(s.UnpricedItems, 1))
	default:
		priceJob(s, to, s.UnpricedItems+1)
	}
}

func priceJob(s *boardpb.Spending, cost float64, items uint64) {
	// The conversions forbid a fused multiply-add, with which nodes on different processors would round differently.
	s.RecentCost = float64(s.RecentCost*priceFade) + cost
	s.RecentItems = float64(s.RecentItems*priceFade) + float64(items)
	s.UnpricedItems = 0
}
