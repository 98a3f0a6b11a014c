package state

import "github.com/tidwall/btree"

// publishedTrees are the B-trees that a View holds of one board.
//
// The compiler compiles all methods of a generic type again in every package that can reach the type, even through
// unexported fields and methods. For B-trees that takes seconds in each of dozens of packages. So a View holds its
// trees as any, and the two accessors below are functions instead of methods.
type publishedTrees struct {
	citing      *btree.Set[string]
	said        *btree.Set[string]
	neededBy    *btree.Set[string]
	followers   *btree.Set[string]
	locks       *btree.Set[string]
	sentBack    *btree.Set[string]
	loopsByName *btree.Set[string]
	statuses    publishedStatuses
	current     *btree.Map[uint64, *orderBlock]
	authors     *btree.Map[string, uint32]
	references  *btree.Map[string, uint64]
	storedBytes *btree.Map[string, uint64]
}

func treesOf(b *Board) *publishedTrees { return b.trees.(*publishedTrees) }

func boardsOf(v *View) *btree.Map[string, *published] {
	return v.boards.(*btree.Map[string, *published])
}

// newPublished makes one allocation, because every entry of the log pays for it.
func newPublished(p published, trees publishedTrees) *published {
	both := &struct {
		published
		publishedTrees
	}{p, trees}
	both.trees = &both.publishedTrees
	return &both.published
}
