package state

import "slices"

// staged holds the changes of a Txn to one table. There are nearly always few, so it searches a list, and builds a map
// only when they are many.
type staged[V any] struct {
	list []stagedChange[V]
	find map[string]int // from a key to its index in list plus 1; filled once there are more than stagedList changes

	// An operation asks for the same key many times, so these fields cache the last answers.
	lastKey   string          // the key that was last looked up in find
	lastPlace int             // what find has for lastKey
	seen      stagedChange[V] // the key and value that orStored has last returned, or put has last staged
}

type stagedChange[V any] struct {
	key  string
	v    V
	drop bool // the change deletes the key
}

const (
	stagedList = 12             // up to so many changes, lookup searches the list
	stagedKept = 2 * MaxEnqueue // up to so many changes, the next Txn reuses the list and the map
)

func (c *staged[V]) lookup(key string) *stagedChange[V] {
	if len(c.list) > stagedList {
		if key != c.lastKey {
			c.lastKey, c.lastPlace = key, c.find[key]
		}
		if c.lastPlace == 0 {
			return nil
		}
		return &c.list[c.lastPlace-1]
	}
	for i := len(c.list) - 1; i >= 0; i-- {
		if c.list[i].key == key {
			return &c.list[i]
		}
	}
	return nil
}

// orStored is the staged value of a key, or else the stored one.
func (c *staged[V]) orStored(key string, stored func(string) V) V {
	if key != c.seen.key {
		if at := c.lookup(key); at != nil {
			c.seen.v = at.v
		} else {
			c.seen.v = stored(key)
		}
		c.seen.key = key
	}
	return c.seen.v
}

// put stages v as the value of a key. If drop is true, it stages the deletion of the key.
func (c *staged[V]) put(key string, v V, drop bool) {
	c.seen.key, c.seen.v = key, v
	if at := c.lookup(key); at != nil {
		at.v, at.drop = v, drop
		return
	}
	c.list = append(c.list, stagedChange[V]{key, v, drop})
	if len(c.list) <= stagedList {
		return
	}
	if c.find == nil {
		c.find = make(map[string]int, cap(c.list))
	}
	// Add the changes that the map lacks. The first time, those are all of them.
	for i := len(c.find); i < len(c.list); i++ {
		c.find[c.list[i].key] = i + 1
	}
	c.lastKey, c.lastPlace = key, len(c.list)
}

// reserve makes room for n more changes at once.
func (c *staged[V]) reserve(n int) { c.list = slices.Grow(c.list, n) }

func (c *staged[V]) reset() {
	if len(c.list) > stagedKept {
		*c = staged[V]{}
		return
	}
	clear(c.find)
	clear(c.list)
	c.list = c.list[:0]
	c.lastKey = ""
	c.seen = stagedChange[V]{}
}
