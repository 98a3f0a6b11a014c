package insight

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A member is an item of a tree, with the little that the walk keeps of each.
type member struct {
	key      string
	parent   int // its index among the members, or -1 for the root
	status   boardpb.ItemStatus
	lostSome bool // an item that its job had posted or waited for was removed
	left     leftovers
}

// A walk lists an item and its descendants, each once and behind its parent. It does not recurse, because a chain can be very long.
// It neither lists nor passes through an item that the reader's token does not reach.
type walk struct {
	b       *state.Board
	members []member
	met     map[string]bool
	item    boardpb.Lease // the member that the walk is at
}

func membersOf(b *state.Board, root string) []member {
	w := walk{b: b, met: map[string]bool{}}
	w.add(root, -1)
	// A child that two jobs have posted belongs to the one that it links to. So a job's marks count only once no link is left.
	for linked, marked := 0, 0; marked < len(w.members); {
		if linked < len(w.members) {
			w.followLinks(linked)
			linked++
		} else {
			w.followMarks(marked)
			marked++
		}
	}
	return w.members
}

func (w *walk) add(key string, parent int) {
	if !w.met[key] && w.b.Scope().Reaches(key) {
		w.met[key] = true
		w.members = append(w.members, member{key: key, parent: parent})
	}
}

func (w *walk) followLinks(at int) {
	m := &w.members[at]
	w.b.PeekLease(m.key, &w.item)
	m.status, m.left = w.item.Status(), leftoversOf(w.b, &w.item)
	// What was removed may have lain outside a limited token's keys.
	if w.b.Scope() == nil {
		m.lostSome = w.b.JobWait(m.key, "").GetLost()
		if m.parent >= 0 && state.WasHandedUp(&w.item) {
			w.members[m.parent].lostSome = true
		}
	}
	w.b.LinkedChildren(&w.item, func(key string) bool {
		w.add(key, at)
		return true
	})
}

func (w *walk) followMarks(at int) {
	w.b.MarkedChildren(w.members[at].key, func(key string) bool {
		if !w.met[key] && w.b.Lease(key).GetPosted() {
			w.add(key, at)
		}
		return true
	})
}

// hasChildren tells whether an item has a child that the reader's token reaches.
func hasChildren(b *state.Board, l *boardpb.Lease) (has bool) {
	look := func(key string) bool {
		has = has || b.Scope().Reaches(key)
		return !has
	}
	b.LinkedChildren(l, look)
	b.MarkedChildren(l.Key, look)
	return has
}

// visibleParent is the parent of an item, or nil if it has none that the reader's token reaches.
func visibleParent(b *state.Board, parents *state.ParentFinder, l *boardpb.Lease) *boardpb.Lease {
	if parent := parents.Of(l); parent != nil && b.Scope().Reaches(parent.Key) {
		return parent
	}
	return nil
}

// topOf returns the highest ancestor of an item, or the item itself.
func topOf(b *state.Board, l *boardpb.Lease) *boardpb.Lease {
	parents := state.NewParentFinder(b)
	// Only a forged file has links in a circle.
	for met := map[string]bool{}; !met[l.Key]; {
		met[l.Key] = true
		if parent := visibleParent(b, parents, l); parent != nil {
			l = parent
		}
	}
	return l
}
