package ordered

import "slices"

// Tree is the ordered index of a state.Table. It is a copy-on-write B+ tree: a node that a reader's copy may share is copied
// before it changes. Keys mostly arrive in rising order. The general-purpose B-tree that other indexes use then leaves every
// node half empty, whereas a split in this tree moves the lower half into an array of just the right size.
type Tree[V any] struct {
	root *treeNode[V]
	size int
	age  uint64 // how often the tree was copied; only the nodes of this age may be changed in place
}

// treeNode is either a leaf, which has only items, or an inner node, which has only children. It is never empty.
type treeNode[V any] struct {
	age      uint64
	items    []keyed[V]
	children []keyed[*treeNode[V]] // each with a lower bound of its keys; the bound of the first is unused
}

type keyed[V any] struct {
	key   string
	value V
}

// treeWidth is the most that a node holds. A full node and half of one both fill a size class of the allocator.
const treeWidth = 42

// findKey is the place of the first key that is not below a given one.
func findKey[V any](list []keyed[V], key string) (i int, found bool) {
	for end := len(list); i < end; {
		if middle := (i + end) / 2; list[middle].key < key {
			i = middle + 1
		} else {
			end = middle
		}
	}
	return i, i < len(list) && list[i].key == key
}

// childFor is the place of the child that would hold a key.
func (n *treeNode[V]) childFor(key string) int {
	i, found := findKey(n.children[1:], key)
	if found {
		return i + 1
	}
	return i
}

func (n *treeNode[V]) width() int { return len(n.items) + len(n.children) }

// Copy returns the tree as it is now, for reading only.
func (t *Tree[V]) Copy() Tree[V] {
	t.age++
	return Tree[V]{root: t.root, size: t.size}
}

// Len is the number of keys.
func (t *Tree[V]) Len() int { return t.size }

// own returns a node that may be changed in place. It first replaces the node by a copy if a reader may hold it.
func (t *Tree[V]) own(at **treeNode[V]) *treeNode[V] {
	if n := *at; n.age != t.age {
		*at = &treeNode[V]{t.age, withRoom(n.items), withRoom(n.children)}
	}
	return *at
}

func withRoom[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return append(make([]T, 0, min(treeWidth, 2*len(list))), list...)
}

// Add adds a key that the tree does not have.
func (t *Tree[V]) Add(key string, value V) {
	t.size++
	if t.root == nil {
		t.root = &treeNode[V]{age: t.age, items: []keyed[V]{{key, value}}}
		return
	}
	// Full nodes are split on the way down. A full root gets a parent first, so that the loop below can split it too.
	if t.root.width() == treeWidth {
		t.root = &treeNode[V]{age: t.age, children: []keyed[*treeNode[V]]{{value: t.root}}}
	}
	n := t.own(&t.root)
	for n.children != nil {
		i := len(n.children) - 1 // try the last child first, because keys mostly rise
		if key < n.children[i].key {
			i = n.childFor(key)
		}
		if child := t.own(&n.children[i].value); child.width() == treeWidth {
			n.children = insertAt(n.children, i+1, child.split())
			if key >= n.children[i+1].key {
				i++
			}
		}
		n = n.children[i].value
	}
	i := len(n.items)
	if key < n.items[i-1].key {
		i, _ = findKey(n.items, key)
	}
	n.items = insertAt(n.items, i, keyed[V]{key, value})
}

func insertAt[T any](list []T, i int, v T) []T {
	if len(list) == cap(list) {
		list = withRoom(list)
	}
	return slices.Insert(list, i, v)
}

// split moves the upper half of a node to a new one, which it returns with its first key.
func (n *treeNode[V]) split() keyed[*treeNode[V]] {
	upper := &treeNode[V]{age: n.age}
	if n.children == nil {
		n.items, upper.items = halves(n.items)
		return keyed[*treeNode[V]]{upper.items[0].key, upper}
	}
	n.children, upper.children = halves(n.children)
	return keyed[*treeNode[V]]{upper.children[0].key, upper}
}

// halves gives the lower half an array of its own size, and the upper half the old array.
func halves[T any](list []T) (lower, upper []T) {
	lower = append(make([]T, 0, len(list)/2), list[:len(list)/2]...)
	return lower, slices.Delete(list, 0, len(lower))
}

// Remove takes out a key that the tree has.
func (t *Tree[V]) Remove(key string) {
	t.size--
	t.remove(t.own(&t.root), key)
	for len(t.root.children) == 1 {
		t.root = t.root.children[0].value
	}
	if t.size == 0 {
		t.root = nil
	}
}

func (t *Tree[V]) remove(n *treeNode[V], key string) {
	if n.children == nil {
		i, _ := findKey(n.items, key)
		n.items = slices.Delete(n.items, i, i+1)
		return
	}
	i := n.childFor(key)
	child := t.own(&n.children[i].value)
	t.remove(child, key)
	switch {
	case child.width() == 0:
		n.children = slices.Delete(n.children, i, i+1)
	case i > 0 && n.children[i-1].value.width()+child.width() <= treeWidth/2:
		t.merge(n, i-1)
	case i+1 < len(n.children) && n.children[i+1].value.width()+child.width() <= treeWidth/2:
		t.merge(n, i)
	}
}

// merge makes one node of a child and the next one.
func (t *Tree[V]) merge(n *treeNode[V], i int) {
	lower, upper := n.children[i].value, n.children[i+1]
	both := &treeNode[V]{age: t.age}
	if lower.children == nil {
		both.items = slices.Concat(lower.items, upper.value.items)
	} else {
		both.children = slices.Concat(lower.children, upper.value.children)
		// The first child of upper is no longer a first child, so it needs a valid bound.
		both.children[len(lower.children)].key = upper.key
	}
	n.children[i].value = both
	n.children = slices.Delete(n.children, i+1, i+2)
}

// Get returns the value of a key.
func (t *Tree[V]) Get(key string) (value V, found bool) {
	n := t.root
	if n == nil {
		return value, false
	}
	for n.children != nil {
		n = n.children[n.childFor(key)].value
	}
	i, found := findKey(n.items, key)
	if found {
		value = n.items[i].value
	}
	return value, found
}

// Scan calls each for all keys in order, until it answers false.
func (t *Tree[V]) Scan(each func(string, V) bool) { t.Ascend("", each) }

// Ascend is Scan from one key on.
func (t *Tree[V]) Ascend(from string, each func(string, V) bool) {
	if t.root != nil {
		t.root.ascend(from, each)
	}
}

func (n *treeNode[V]) ascend(from string, each func(string, V) bool) bool {
	first := 0
	if n.children != nil {
		if from != "" {
			first = n.childFor(from)
		}
		for _, child := range n.children[first:] {
			if !child.value.ascend(from, each) {
				return false
			}
			from = "" // the later children are visited whole
		}
		return true
	}
	if from != "" {
		first, _ = findKey(n.items, from)
	}
	for _, item := range n.items[first:] {
		if !each(item.key, item.value) {
			return false
		}
	}
	return true
}

// Reverse is Scan backwards.
func (t *Tree[V]) Reverse(each func(string, V) bool) {
	if t.root != nil {
		t.root.descend(nil, each)
	}
}

// Descend is Reverse from one key down.
func (t *Tree[V]) Descend(from string, each func(string, V) bool) {
	if t.root != nil {
		t.root.descend(&from, each)
	}
}

func (n *treeNode[V]) descend(from *string, each func(string, V) bool) bool {
	end := n.width()
	if n.children != nil {
		if from != nil {
			end = n.childFor(*from) + 1
		}
		for _, child := range slices.Backward(n.children[:end]) {
			if !child.value.descend(from, each) {
				return false
			}
			from = nil
		}
		return true
	}
	if from != nil {
		var found bool
		if end, found = findKey(n.items, *from); found {
			end++
		}
	}
	for _, item := range slices.Backward(n.items[:end]) {
		if !each(item.key, item.value) {
			return false
		}
	}
	return true
}

// Max returns the last key with its value.
func (t *Tree[V]) Max() (key string, value V, found bool) {
	t.Reverse(func(k string, v V) bool { key, value, found = k, v, true; return false })
	return key, value, found
}
