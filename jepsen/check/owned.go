package check

import boardpb "raftboard/fsm/pb"

// LongOwnedList is the state in which a key of an owned namespace has more appended items than the board keeps
// versions of a key. Only such a key shows whether the board wrongly trims items as if they were versions.
const LongOwnedList State = "owned list of over 100 items"

const versionsKept = 100

// longOwnedLists counts the keys that have reached the state LongOwnedList.
func longOwnedLists(board string, a *Order) (count int) {
	var owned []string
	length := map[string]int{}
	for i := range a.Records {
		r := &a.Records[i]
		if create := r.Command.GetBoardCreate(); create.GetName() == board && r.OK() {
			owned = patternsOf(create.GetSettings(), boardpb.Mode_MODE_OWNED)
		}
		for _, o := range appendsOf(r, board) {
			length[o.Key]++
			if length[o.Key] == versionsKept+1 && matchesAny(o.Key, owned...) {
				count++
			}
		}
	}
	return count
}
