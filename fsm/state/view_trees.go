package state

// publishedTrees are the B-trees that a View holds of one board.
//
// Dozens of packages use a View, and would each compile the methods of the trees' nodes (see containers.go). So a View
// holds its trees as any, and the two accessors below are functions instead of methods.
type publishedTrees struct {
	citing      *stringSet
	said        *stringSet
	neededBy    *stringSet
	followers   *stringSet
	locks       *stringSet
	sentBack    *stringSet
	loopsByName *stringSet
	shortcuts   *shortcuts
	statuses    publishedStatuses
	current     *blockMap
	authors     *authorMap
	references  *numberMap
	storedBytes *numberMap
	owed        *numberMap
	naming      *stringSet
	awaited     *stringSet
	asked       *stringSet
}

func treesOf(b *Board) *publishedTrees { return b.trees.(*publishedTrees) }

func boardsOf(v *View) *boardMap {
	return v.boards.(*boardMap)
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
