package state

import (
	"github.com/tidwall/btree"

	"raftboard/fsm/ordered"
)

// Only tests need these methods.

func (c *stringMap) Keys() []string       { return (*btree.Map[string, string])(c).Keys() }
func (c *packedMap) Keys() []string       { return (*btree.Map[string, *packed])(c).Keys() }
func (c *deadlineTree) Items() []Deadline { return (*btree.BTreeG[Deadline])(c).Items() }
func (c *sectionMap) Scan(each func(string, *section) bool) {
	(*btree.Map[string, *section])(c).Scan(each)
}
func (c *replacedOrder) Scan(each func(replaced) bool) { (*ordered.List[replaced])(c).Scan(each) }
func (c *blockMap) Scan(each func(uint64, *orderBlock) bool) {
	(*btree.Map[uint64, *orderBlock])(c).Scan(each)
}
