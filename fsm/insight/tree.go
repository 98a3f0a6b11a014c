package insight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Each row may have sums under 64 names, and all rows must fit into one message.
const treePageDefault, treeRowsMax = 20, 1000

// TreePages says which items of a tree to list. The sums never depend on it.
type TreePages struct {
	Open    map[string]string // the items whose children are listed, each with the key behind which its page begins
	Limit   uint32            // of each page
	NotDone bool              // list only the children in whose trees something is not done
}

// size returns the length of each of so many pages, or refuses pages that together would not fit into one answer.
func (p TreePages) size(pages int) (int, *boardpb.Result) {
	size := cmp.Or(int(min(p.Limit, treeRowsMax)), treePageDefault)
	if size*pages > treeRowsMax {
		return 0, badField("open", fmt.Sprintf("%d lists of %d items are over %d rows; open fewer, or lower the limit", pages, size, treeRowsMax))
	}
	return size, nil
}

// TreeRow is an item, with the totals of it and its descendants.
type TreeRow struct {
	Item     *boardpb.Lease
	Depth    uint32
	Own      []*boardpb.Count // of the item alone
	Counts   *boardpb.NamespaceCounts
	Sums     []*boardpb.Count // with those of removed descendants
	Partial  string           // why Sums may be too low
	Children uint64
	Next     string // if its children are listed and more follow, the last key of that page

	LostSome    bool // Counts lacks an item that a job had posted or waited for
	LostPerhaps bool // the board has removed items since this one was posted, and any of them may have been a descendant

	parent   *TreeRow
	run      runSums
	statuses map[boardpb.ItemStatus]uint64
}

// Tree is an item with some of its descendants, each before its own.
type Tree struct {
	Rows       []*TreeRow
	Top        string // the highest ancestor of the first row, if it has any
	TopRemoved bool   // the parent of Top, or else of the first row, was removed
}

// TreeOf adds up an item and its descendants. Its time is linear in their number.
func TreeOf(b *state.Board, key string, pages TreePages) (Tree, *boardpb.Result) {
	l, r := board.ItemAt(b, key)
	if r != nil {
		return Tree{}, r
	}
	size, r := pages.size(len(pages.Open))
	if r != nil {
		return Tree{}, r
	}
	top := topOf(b, l)
	tree := Tree{Rows: rowsOf(b, key, pages, size), TopRemoved: b.Scope() == nil && state.HasParentLink(top)}
	if top.Key != key {
		tree.Top = top.Key
	}
	return tree, nil
}

// TreesOf returns a page of the items of a pattern that have or had children, and no parent, in the order of their keys.
func TreesOf(b *state.Board, pattern, after string, limit uint32) (rows []*TreeRow, next string, r *boardpb.Result) {
	items, r := itemsOrAll(b, pattern)
	if r != nil || !b.HasChildItems() && !b.HasRunCounts() {
		return nil, "", r
	}
	size, _ := TreePages{Limit: limit}.size(1) // one page always fits
	parents := state.NewParentFinder(b)
	b.PeekLeases(max(items.Prefix(), after+"\x00"), func(key string, l *boardpb.Lease) bool {
		isTop := items.Match(key) && (hasChildren(b, l) || hasRemovedChildren(b, l)) && visibleParent(b, parents, l) == nil
		if isTop && len(rows) == size {
			next = rows[size-1].Item.Key
		} else if isTop {
			rows = append(rows, rowsOf(b, key, TreePages{}, 0)...)
		}
		return next == "" && strings.HasPrefix(key, items.Prefix())
	})
	return rows, next, nil
}

func rowsOf(b *state.Board, root string, pages TreePages, size int) []*TreeRow {
	members := membersOf(b, root)
	rows, rowOf := listRows(b, members, pages, size)
	// Each member is added to its nearest row, and each row to its parent, so the time does not grow with the depth.
	names := sums{}
	for i, m := range members {
		if rowOf[i] == nil {
			rowOf[i] = rowOf[m.parent]
		}
		row := rowOf[i]
		row.statuses[m.status]++
		row.LostSome = row.LostSome || m.lostSome
		row.run.add(b, names, m.key, m.left)
	}
	lastRemoval := b.LastRemovalPos()
	for _, row := range slices.Backward(rows) {
		item := b.CountsOfItem(row.Item.Key)
		row.Own, row.Sums = sums{}.add(item, item.GetAttempts()...).list(), row.run.sums.list()
		row.Partial = row.run.partial(b)
		for status, n := range row.statuses {
			state.CountStatus(row.Counts, status, n)
		}
		row.LostPerhaps = row.Item.AcquiredWallMs > 0 && lastRemoval > row.Item.PostedPos
		if row.parent != nil {
			row.parent.absorb(row)
		}
	}
	return rows
}

func (row *TreeRow) absorb(child *TreeRow) {
	for status, n := range child.statuses {
		row.statuses[status] += n
	}
	row.run.sums.absorb(child.run.sums)
	row.run.incomplete = row.run.incomplete || child.run.incomplete
	row.LostSome = row.LostSome || child.LostSome
}

// listRows returns the rows to show, still without totals, and for each member its own row or nil.
func listRows(b *state.Board, members []member, pages TreePages, size int) (rows, rowOf []*TreeRow) {
	children, isWanted := make([][]int, len(members)), make([]bool, len(members))
	childCount := make([]uint64, len(members))
	for i := len(members) - 1; i > 0; i-- {
		m := members[i]
		childCount[m.parent]++
		if isWanted[i] || !pages.NotDone || m.status != boardpb.ItemStatus_ITEM_STATUS_DONE {
			isWanted[m.parent] = true
			children[m.parent] = append(children[m.parent], i)
		}
	}
	rowOf = make([]*TreeRow, len(members))
	var list func(at int, parent *TreeRow, depth uint32) // it goes no deeper than there are open items
	list = func(at int, parent *TreeRow, depth uint32) {
		key := members[at].key
		row := &TreeRow{Item: b.Lease(key), Depth: depth, Counts: &boardpb.NamespaceCounts{}, Children: childCount[at],
			parent: parent, run: runSums{sums: sums{}}, statuses: map[boardpb.ItemStatus]uint64{}}
		rows, rowOf[at] = append(rows, row), row
		after, isOpen := pages.Open[key]
		if !isOpen {
			return
		}
		page := slices.DeleteFunc(children[at], func(i int) bool { return members[i].key <= after })
		slices.SortFunc(page, func(i, j int) int { return strings.Compare(members[i].key, members[j].key) })
		if len(page) > size {
			page, row.Next = page[:size], members[page[size-1]].key
		}
		for _, child := range page {
			list(child, row, depth+1)
		}
	}
	list(0, nil, 0)
	return rows, rowOf
}
