package steer

import (
	"cmp"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// A treeWalk visits an item and its descendants: the items that its job has posted as children, and theirs. It visits a parent before
// its children, so an item is cancelled, and can post no more, before its children are listed. The walk can stop anywhere and go on
// in a later commit. It stores no stack for that, because every child links to its parent.
type treeWalk struct {
	x    *state.Txn
	root *boardpb.Lease
	// at is the item to which stage applies. Its record may be from before the visitor changed it, so move reads it anew for a visit.
	// The walk is over when it is leaving root.
	at    *boardpb.Lease
	stage stage
	// mark is the last marked child that the walk has looked at in the stage ofMarks. It is nil again whenever the walk moves to another item.
	mark *boardpb.Lease

	// above has the families of the nearest ancestors of at, its parent's last. They only save a search of the index for each child, so
	// a resumed walk begins with none.
	above []family

	// hasTakenOver says that this commit has linked a child anew, which the index shows only to the next one. The walk then stops
	// before it lists any children.
	hasTakenOver bool
}

// family is a parent, with the keys of some children that a walk has yet to visit.
type family struct {
	parent *boardpb.Lease
	next   []string // at most childrenAtOnce
	isLast bool     // no child follows those
}

// childrenAtOnce is how many keys a family gets from one search.
const childrenAtOnce = 16

// stage is what a walk does next at an item.
type stage int

const (
	entering stage = iota // visit it
	ofMarks               // look for the children that it shares with a job of another tree
	leaving               // go on to its next sibling, or else to its parent
)

// treeVisitor is what a walk does with the items that it meets.
type treeVisitor interface {
	// enter visits an item, and returns the next stage. With entering, the walk stops and visits the item again in the next commit.
	enter(l *boardpb.Lease) stage
	// takesOver decides whether the walk makes an unfinished child of another tree a part of its own, and so visits it later.
	takesOver(l *boardpb.Lease) bool
	// goesOn is called after each move, and tells whether this commit has room for another.
	goesOn() bool
}

// A cursor names items by their places in the order of posting, because the caller gets it and may have no right to their keys.
const cursorFormat = "%d.%d.%d.%d"

// cursor is where a walk has stopped. Its zero value is no place.
type cursor struct {
	root, at, mark uint64
	stage          stage
}

func parseCursor(text string) (c cursor) {
	if _, err := fmt.Sscanf(text, cursorFormat, &c.root, &c.at, &c.mark, &c.stage); err != nil {
		return cursor{}
	}
	return c
}

func newTreeWalk(x *state.Txn, root *boardpb.Lease) *treeWalk {
	return &treeWalk{x: x, root: root, at: root}
}

// resume moves a new walk to a cursor, unless the item there is gone.
func (w *treeWalk) resume(c cursor) {
	at := w.x.ChildAt(c.at)
	if c.at == w.root.PostedPos {
		at = w.root
	}
	if at != nil && c.root == w.root.PostedPos {
		w.at, w.stage, w.mark = at, c.stage, w.x.ChildAt(c.mark)
	}
}

// run walks on, and returns the cursor at which it has stopped, or "" at the end of the tree.
func (w *treeWalk) run(v treeVisitor) string {
	for moved := true; moved; moved = w.move(v) && v.goesOn() {
		if w.isAtEnd() {
			return ""
		}
	}
	if w.isAtEnd() || planted.Bug("M78") { // the bug: what does not fit into one commit is left
		return ""
	}
	return fmt.Sprintf(cursorFormat, w.root.PostedPos, w.at.PostedPos, w.mark.GetPostedPos(), w.stage)
}

func (w *treeWalk) isAtEnd() bool { return w.stage == leaving && w.at.Key == w.root.Key }

// move does the next piece of the walk. It returns false if that has to wait for the next commit.
func (w *treeWalk) move(v treeVisitor) bool {
	switch w.stage {
	case entering:
		w.stage = v.enter(w.x.Lease(w.at.Key))
		if planted.Bug("M77") && w.at.Status() == done { // the bug: the walk does not look below a done item
			w.stage = leaving
		}
		return w.stage != entering
	case ofMarks:
		if marked := w.x.NextSharedChild(w.at, w.mark); marked != nil {
			w.mark = marked
			w.takeOverIfShared(marked, v)
			return true
		}
		if w.hasTakenOver {
			return false
		}
		w.above = append(w.above, family{parent: w.at})
		w.goToNextChild(nil)
	default:
		if len(w.above) == 0 {
			w.above = append(w.above, family{parent: cmp.Or(w.x.ParentBelowTop(w.at), w.root)})
		}
		w.goToNextChild(w.at)
	}
	return true
}

// goToNextChild goes to the child that follows behind in the nearest family, or else up to its parent.
func (w *treeWalk) goToNextChild(behind *boardpb.Lease) {
	f := &w.above[len(w.above)-1]
	if len(f.next) == 0 && !f.isLast {
		f.next = w.x.NextChildren(f.parent, behind, childrenAtOnce)
		f.isLast = len(f.next) < childrenAtOnce
		f.next = slices.DeleteFunc(f.next, func(key string) bool { return key == w.root.Key }) // only a forged file has links in a circle
	}
	w.mark = nil
	if len(f.next) == 0 {
		w.at, w.stage, w.above = f.parent, leaving, w.above[:len(w.above)-1]
		return
	}
	w.at, w.stage, f.next = w.x.Lease(f.next[0]), entering, f.next[1:]
}

// takeOverIfShared deals with a child that a job of another tree has posted too, and later, so that it links to that job.
func (w *treeWalk) takeOverIfShared(child *boardpb.Lease, v treeVisitor) {
	if state.IsParent(w.at, child) || hasEnded(child) {
		return
	}
	isRelated := w.x.DescendsFrom(child, w.root) || w.x.DescendsFrom(w.root, child)
	if !isRelated && v.takesOver(child) {
		w.hasTakenOver = w.x.LinkChild(w.at, child)
	}
}

// hasEnded tells whether a cancel has nothing to do to an item.
func hasEnded(l *boardpb.Lease) bool { return l.Status() == done || l.Cancelled }
