package state

import (
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// level2Items converts the items of one board for a backup of feature level 2. That level has no cancelled items, no
// assignees, no "after" lists, and no edits of an item's needs. A cancelled item becomes a parked one. So does an item that
// level 2 would hand out too early or to the wrong name, and its reason says why.
type level2Items struct {
	board      *Board
	afterBytes uint64         // the bytes of all "after" lists, which the backup leaves out
	dependents map[string]int // by key: how many more dependents an item has by the rules of level 2
}

func newLevel2Items(b *Board) *level2Items {
	c := &level2Items{board: b, dependents: map[string]int{}}
	b.PeekLeases("", func(_ string, l *boardpb.Lease) bool {
		c.afterBytes += NeedsBytes(l.After)
		c.eachNeed(l, func(need *boardpb.Lease, atLevel3, atLevel2 bool) {
			if atLevel2 && !atLevel3 {
				c.dependents[need.Key]++
			} else if atLevel3 && !atLevel2 {
				c.dependents[need.Key]--
			}
		})
		return true
	})
	return c
}

// eachNeed visits the prerequisites of an item that the two levels may count differently. atLevel3 and atLevel2 say
// whether each level counts the item among the dependents of that prerequisite.
func (c *level2Items) eachNeed(l *boardpb.Lease, each func(need *boardpb.Lease, atLevel3, atLevel2 bool)) {
	mayDiffer := l.Cancelled || l.NeedsPos != 0 // NeedsPos is set once the item's needs have been edited
	if isDone(l) || !mayDiffer {
		return
	}
	for _, key := range l.Needs {
		if need := c.board.Lease(key); IsPrerequisite(need, l) {
			atLevel3 := !l.Cancelled
			atLevel2 := need.PostedPos < l.PostedPos // level 2 knows only prerequisites that were posted before the item
			each(need, atLevel3, atLevel2)
		}
	}
}

// convert returns r if it needs no change, and otherwise a copy. The caller then removes the fields of level 3 with
// stripLevel3.
func (c *level2Items) convert(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	if r.GetHead() != nil && c.afterBytes > 0 {
		r = proto.CloneOf(r)
		r.GetHead().LiveBytes -= c.afterBytes
	}
	l := r.GetLease()
	if l == nil || !isSteered(l) && c.dependents[l.Key] == 0 {
		return r
	}
	next := CloneLease(l)
	var lost []string // the restrictions on the item that level 2 cannot express
	if l.Assignee != "" {
		lost = append(lost, "it was assigned to "+l.Assignee)
	}
	if len(l.After) > 0 {
		lost = append(lost, "it came after "+strings.Join(l.After, ", "))
	}
	// A backup also has earlier states of a lease. Only in the newest must the counts agree with the other items.
	if c.board.Lease(l.Key).Rev == l.Rev {
		next.Dependents = uint32(int(l.Dependents) + c.dependents[l.Key])
		c.eachNeed(l, func(need *boardpb.Lease, atLevel3, atLevel2 bool) {
			switch {
			case isDone(need) || atLevel2 == atLevel3: // both levels arrive at the same Unmet
			case atLevel2:
				next.Unmet++
			default:
				next.Unmet--
				lost = append(lost, "it needed "+need.Key)
			}
		})
	}
	if len(lost) > 0 && l.Pending() {
		reason := "parked by a backup for an older release: " + strings.Join(lost, "; ")
		next.State = boardpb.LeaseState_LEASE_STATE_PARKED
		next.Reason = reason[:min(len(reason), MaxText)]
		// A parked item has no holder, no place in the queue, and no time at which it becomes free.
		next.Owner, next.Loop = "", ""
		next.QueuePos, next.FreeTMs = 0, 0
	}
	return &boardpb.SnapshotRecord{Board: r.Board, Record: &boardpb.SnapshotRecord_Lease{Lease: next}}
}

// isSteered tells whether an item is cancelled, has an assignee, comes after others, or has had its needs edited.
func isSteered(l *boardpb.Lease) bool {
	hasLevel3Links := len(l.After) > 0 || l.NeedsPos > 0
	return l.Cancelled || l.Assignee != "" || hasLevel3Links
}
