package state

// publishedTrees are the B-trees that a View holds of one board.
//
// Dozens of packages use a View. If its fields or methods mentioned the generic types of the trees, each of those packages
// would compile the methods of the trees' nodes (see containers.go). So a View holds its trees in fields of type any, and
// treesOf and boardsOf are functions instead of methods.
type publishedTrees struct {
	citing      *stringSet
	said        *stringSet
	neededBy    *stringSet
	wide        *stringSet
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
	erasedFiles int
	owed        *numberMap
	naming      *stringSet
	awaited     *stringSet
	asked       *stringSet
	work        *stringSet
	triggered   *stringSet
	outdated    *stringSet
	family      publishedFamily
}

func treesOf(b *Board) *publishedTrees { return b.trees.(*publishedTrees) }

func boardsOf(v *View) *boardMap {
	return v.boards.(*boardMap)
}

// newPublished joins p and its trees in a single allocation, because it runs for every entry of the log.
func newPublished(p published, trees publishedTrees) *published {
	both := &struct {
		published
		publishedTrees
	}{p, trees}
	both.trees = &both.publishedTrees
	return &both.published
}
