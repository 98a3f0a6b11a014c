package nextstep

import boardpb "raftboard/fsm/pb"

// RemoveItems returns the template of a hint that frees the most room, or "" if no items are
// counted. A purge removes the items of one state, so the hint names the state that has the most.
// target is the text that follows the purge action in the template: the words for the pattern and the board.
func RemoveItems(counts []*boardpb.NamespaceCounts, target string) string {
	var done, parked, cancelled, unfinished uint64
	for _, c := range counts {
		done += c.Done
		parked += c.Parked
		cancelled += c.Cancelled
		unfinished += c.Ready + c.Held + c.Delayed + c.Blocked
	}
	switch max(done, parked, cancelled, unfinished) {
	case 0:
		return ""
	case done:
		return "remove finished items with {purge-done " + target + "}"
	case cancelled:
		return "remove cancelled items with {purge-cancelled " + target + "}"
	case parked:
		return "remove parked items with {purge-parked " + target + "}"
	}
	if done > 0 { // the workers may need this room for their results
		return "remove finished items with {purge-done " + target + "}, and again as workers finish the others"
	}
	return "let workers finish the waiting items and remove them with {purge-done " + target + "}"
}
