package state

import boardpb "raftboard/fsm/pb"

// A budget reserves an amount for each running job. If it was given no estimate for that, it uses the mean cost of recent items,
// RecentCost / RecentItems. This file keeps that moving average. Only a job that reports its cost makes the earlier costs fade.
// In a batch, one item may report for all, and the many others would otherwise make its cost fade at once.

// priceFade is the weight that earlier costs keep at each report. It leaves them 3% after ten jobs.
const priceFade = 0.7

// priceEnding adds an attempt that ends to the mean. reported says that the attempt has reported its cost, and inBatch that it
// ran in a batch with other items. UnpricedItems counts the items that stay out of the mean until the next report.
func priceEnding(s *boardpb.Spending, cost float64, reported, inBatch bool) {
	batchIsPriced := inBatch && s.UnpricedItems == 0 && s.RecentItems > 0
	switch {
	case reported:
		priceJob(s, cost, s.UnpricedItems+1)
	case batchIsPriced: // another item has reported for the batch, so this one shares that cost
		s.RecentItems++
	default: // its report may be on its way, so it must not seem free yet
		s.UnpricedItems++
	}
}

// priceLateReport updates the mean when an attempt that has already ended reports a new total.
func priceLateReport(s *boardpb.Spending, from, to float64, completed bool) {
	switch {
	case from > 0 || to == 0: // the attempt has reported a cost before, or still has none
		s.RecentCost += to - from
	case completed: // priceEnding has counted it in UnpricedItems, unless a later report has reset that count
		priceJob(s, to, max(s.UnpricedItems, 1))
	default:
		priceJob(s, to, s.UnpricedItems+1)
	}
}

// priceJob lets the earlier costs fade, and adds one report that covers so many items.
func priceJob(s *boardpb.Spending, cost float64, items uint64) {
	// The conversions forbid a fused multiply-add, with which nodes on different processors would round differently.
	s.RecentCost = float64(s.RecentCost*priceFade) + cost
	s.RecentItems = float64(s.RecentItems*priceFade) + float64(items)
	s.UnpricedItems = 0
}
