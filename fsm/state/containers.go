package state

import (
	"github.com/tidwall/btree"

	"raftboard/fsm/ordered"
)

// The compiler compiles all methods of a generic type again in every package that can reach the type, even through
// unexported fields and methods. For these containers, that takes seconds in each package that uses a Txn.
// A defined type has the fields of a container but not its methods, so the state holds only the types below.
// Each forwards the methods that the state needs.

// stringSet is defined from btree.Map and not from btree.Set. A Set has a Map as its only field, so the methods of Map would
// be reachable again.
type stringSet btree.Map[string, struct{}]

func (c *stringSet) Len() int          { return (*btree.Map[string, struct{}])(c).Len() }
func (c *stringSet) Delete(key string) { (*btree.Map[string, struct{}])(c).Delete(key) }
func (c *stringSet) Insert(key string) { (*btree.Map[string, struct{}])(c).Set(key, struct{}{}) }
func (c *stringSet) Copy() *stringSet  { return (*stringSet)((*btree.Map[string, struct{}])(c).Copy()) }
func (c *stringSet) Contains(key string) bool {
	_, found := (*btree.Map[string, struct{}])(c).Get(key)
	return found
}
func (c *stringSet) Min() (string, bool) {
	key, _, found := (*btree.Map[string, struct{}])(c).Min()
	return key, found
}
func (c *stringSet) Scan(each func(string) bool) {
	(*btree.Map[string, struct{}])(c).Scan(func(key string, _ struct{}) bool { return each(key) })
}
func (c *stringSet) Ascend(from string, each func(string) bool) {
	(*btree.Map[string, struct{}])(c).Ascend(from, func(key string, _ struct{}) bool { return each(key) })
}
func (c *stringSet) Descend(from string, each func(string) bool) {
	(*btree.Map[string, struct{}])(c).Descend(from, func(key string, _ struct{}) bool { return each(key) })
}

type numberMap btree.Map[string, uint64]

func (c *numberMap) Len() int                            { return (*btree.Map[string, uint64])(c).Len() }
func (c *numberMap) Copy() *numberMap                    { return (*numberMap)((*btree.Map[string, uint64])(c).Copy()) }
func (c *numberMap) Get(key string) (uint64, bool)       { return (*btree.Map[string, uint64])(c).Get(key) }
func (c *numberMap) Scan(each func(string, uint64) bool) { (*btree.Map[string, uint64])(c).Scan(each) }
func (c *numberMap) Delete(key string) (uint64, bool) {
	return (*btree.Map[string, uint64])(c).Delete(key)
}
func (c *numberMap) Set(key string, v uint64) (uint64, bool) {
	return (*btree.Map[string, uint64])(c).Set(key, v)
}
func (c *numberMap) Ascend(from string, each func(string, uint64) bool) {
	(*btree.Map[string, uint64])(c).Ascend(from, each)
}

type stringMap btree.Map[string, string]

func newStringMap(degree int) *stringMap { return (*stringMap)(btree.NewMap[string, string](degree)) }

func (c *stringMap) Len() int                            { return (*btree.Map[string, string])(c).Len() }
func (c *stringMap) Copy() *stringMap                    { return (*stringMap)((*btree.Map[string, string])(c).Copy()) }
func (c *stringMap) Min() (string, string, bool)         { return (*btree.Map[string, string])(c).Min() }
func (c *stringMap) Scan(each func(string, string) bool) { (*btree.Map[string, string])(c).Scan(each) }
func (c *stringMap) Get(key string) (string, bool) {
	return (*btree.Map[string, string])(c).Get(key)
}
func (c *stringMap) Delete(key string) (string, bool) {
	return (*btree.Map[string, string])(c).Delete(key)
}
func (c *stringMap) Set(key string, v string) (string, bool) {
	return (*btree.Map[string, string])(c).Set(key, v)
}
func (c *stringMap) Descend(from string, each func(string, string) bool) {
	(*btree.Map[string, string])(c).Descend(from, each)
}
func (c *stringMap) Ascend(from string, each func(string, string) bool) {
	(*btree.Map[string, string])(c).Ascend(from, each)
}

type authorMap btree.Map[string, uint32]

func (c *authorMap) Len() int                      { return (*btree.Map[string, uint32])(c).Len() }
func (c *authorMap) Copy() *authorMap              { return (*authorMap)((*btree.Map[string, uint32])(c).Copy()) }
func (c *authorMap) Get(key string) (uint32, bool) { return (*btree.Map[string, uint32])(c).Get(key) }
func (c *authorMap) Delete(key string) (uint32, bool) {
	return (*btree.Map[string, uint32])(c).Delete(key)
}
func (c *authorMap) Set(key string, v uint32) (uint32, bool) {
	return (*btree.Map[string, uint32])(c).Set(key, v)
}

type blockMap btree.Map[uint64, *orderBlock]

func (c *blockMap) Copy() *blockMap { return (*blockMap)((*btree.Map[uint64, *orderBlock])(c).Copy()) }
func (c *blockMap) Max() (uint64, *orderBlock, bool) {
	return (*btree.Map[uint64, *orderBlock])(c).Max()
}
func (c *blockMap) Delete(key uint64) (*orderBlock, bool) {
	return (*btree.Map[uint64, *orderBlock])(c).Delete(key)
}
func (c *blockMap) Reverse(each func(uint64, *orderBlock) bool) {
	(*btree.Map[uint64, *orderBlock])(c).Reverse(each)
}
func (c *blockMap) Set(key uint64, v *orderBlock) (*orderBlock, bool) {
	return (*btree.Map[uint64, *orderBlock])(c).Set(key, v)
}
func (c *blockMap) Descend(from uint64, each func(uint64, *orderBlock) bool) {
	(*btree.Map[uint64, *orderBlock])(c).Descend(from, each)
}

type sectionMap btree.Map[string, *section]

func (c *sectionMap) Len() int       { return (*btree.Map[string, *section])(c).Len() }
func (c *sectionMap) Keys() []string { return (*btree.Map[string, *section])(c).Keys() }
func (c *sectionMap) Get(key string) (*section, bool) {
	return (*btree.Map[string, *section])(c).Get(key)
}
func (c *sectionMap) Delete(key string) (*section, bool) {
	return (*btree.Map[string, *section])(c).Delete(key)
}
func (c *sectionMap) Set(key string, v *section) (*section, bool) {
	return (*btree.Map[string, *section])(c).Set(key, v)
}
func (c *sectionMap) Ascend(from string, each func(string, *section) bool) {
	(*btree.Map[string, *section])(c).Ascend(from, each)
}

type packedMap btree.Map[string, *packed]

func (c *packedMap) Len() int         { return (*btree.Map[string, *packed])(c).Len() }
func (c *packedMap) Copy() *packedMap { return (*packedMap)((*btree.Map[string, *packed])(c).Copy()) }
func (c *packedMap) Delete(key string) (*packed, bool) {
	return (*btree.Map[string, *packed])(c).Delete(key)
}
func (c *packedMap) Set(key string, v *packed) (*packed, bool) {
	return (*btree.Map[string, *packed])(c).Set(key, v)
}
func (c *packedMap) Ascend(from string, each func(string, *packed) bool) {
	(*btree.Map[string, *packed])(c).Ascend(from, each)
}

type boardMap btree.Map[string, *published]

func newBoardMap(degree int) *boardMap { return (*boardMap)(btree.NewMap[string, *published](degree)) }

func (c *boardMap) Copy() *boardMap { return (*boardMap)((*btree.Map[string, *published])(c).Copy()) }
func (c *boardMap) Get(key string) (*published, bool) {
	return (*btree.Map[string, *published])(c).Get(key)
}
func (c *boardMap) Scan(each func(string, *published) bool) {
	(*btree.Map[string, *published])(c).Scan(each)
}
func (c *boardMap) Delete(key string) (*published, bool) {
	return (*btree.Map[string, *published])(c).Delete(key)
}
func (c *boardMap) Set(key string, v *published) (*published, bool) {
	return (*btree.Map[string, *published])(c).Set(key, v)
}
func (c *boardMap) Ascend(from string, each func(string, *published) bool) {
	(*btree.Map[string, *published])(c).Ascend(from, each)
}

type deadlineTree btree.BTreeG[Deadline]

func (c *deadlineTree) Set(v Deadline)        { (*btree.BTreeG[Deadline])(c).Set(v) }
func (c *deadlineTree) Delete(v Deadline)     { (*btree.BTreeG[Deadline])(c).Delete(v) }
func (c *deadlineTree) Min() (Deadline, bool) { return (*btree.BTreeG[Deadline])(c).Min() }
func (c *deadlineTree) Copy() *deadlineTree {
	return (*deadlineTree)((*btree.BTreeG[Deadline])(c).Copy())
}

type deadlineList ordered.List[Deadline]

func (c *deadlineList) Set(v Deadline)                { (*ordered.List[Deadline])(c).Set(v) }
func (c *deadlineList) Min() (Deadline, bool)         { return (*ordered.List[Deadline])(c).Min() }
func (c *deadlineList) Delete(v Deadline) bool        { return (*ordered.List[Deadline])(c).Delete(v) }
func (c *deadlineList) Scan(each func(Deadline) bool) { (*ordered.List[Deadline])(c).Scan(each) }
func (c *deadlineList) Ascend(from Deadline, each func(Deadline) bool) {
	(*ordered.List[Deadline])(c).Ascend(from, each)
}

type holdingList ordered.List[holding]

func (c *holdingList) Set(v holding)                { (*ordered.List[holding])(c).Set(v) }
func (c *holdingList) Len() int                     { return (*ordered.List[holding])(c).Len() }
func (c *holdingList) Delete(v holding) bool        { return (*ordered.List[holding])(c).Delete(v) }
func (c *holdingList) Scan(each func(holding) bool) { (*ordered.List[holding])(c).Scan(each) }
func (c *holdingList) Ascend(from holding, each func(holding) bool) {
	(*ordered.List[holding])(c).Ascend(from, each)
}

type replacedOrder ordered.List[replaced]

func (c *replacedOrder) Len() int               { return (*ordered.List[replaced])(c).Len() }
func (c *replacedOrder) Set(v replaced)         { (*ordered.List[replaced])(c).Set(v) }
func (c *replacedOrder) Delete(v replaced) bool { return (*ordered.List[replaced])(c).Delete(v) }
func (c *replacedOrder) Ascend(from replaced, each func(replaced) bool) {
	(*ordered.List[replaced])(c).Ascend(from, each)
}

type lineList ordered.List[inLine]

func (c *lineList) Set(v inLine)                { (*ordered.List[inLine])(c).Set(v) }
func (c *lineList) Delete(v inLine) bool        { return (*ordered.List[inLine])(c).Delete(v) }
func (c *lineList) Scan(each func(inLine) bool) { (*ordered.List[inLine])(c).Scan(each) }
func (c *lineList) Ascend(from inLine, each func(inLine) bool) {
	(*ordered.List[inLine])(c).Ascend(from, each)
}

type queuedList ordered.List[queued]

func (c *queuedList) Len() int                    { return (*ordered.List[queued])(c).Len() }
func (c *queuedList) Set(v queued)                { (*ordered.List[queued])(c).Set(v) }
func (c *queuedList) Delete(v queued) bool        { return (*ordered.List[queued])(c).Delete(v) }
func (c *queuedList) Scan(each func(queued) bool) { (*ordered.List[queued])(c).Scan(each) }

type turnList ordered.List[turn]

func (c *turnList) Set(v turn)                { (*ordered.List[turn])(c).Set(v) }
func (c *turnList) Delete(v turn)             { (*ordered.List[turn])(c).Delete(v) }
func (c *turnList) Scan(each func(turn) bool) { (*ordered.List[turn])(c).Scan(each) }
