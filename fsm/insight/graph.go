package insight

import (
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	depthDefault, depthMax = 2, 8
	nodesDefault, nodesMax = 25, 200 // in each direction
	edgesPerNode           = 4       // on average
	patternsShown          = 16      // each may cost a walk over its items
	dependentsRead         = 20_000  // the most dependents that one graph looks at
)

// Graph is an item with its prerequisites and its unfinished dependents.
type Graph struct {
	Nodes []*Node // the item comes first
	Edges []Edge
}

// Node is an item, or a pattern in an item's "after" list. Such an item waits until all items of the pattern have ended.
type Node struct {
	Key                               string
	Level                             int                      // distance from the first node; negative for prerequisites
	Status                            boardpb.ItemStatus       // unspecified for a pattern, and for an item that was removed
	Counts                            *boardpb.NamespaceCounts // of a pattern
	MorePrerequisites, MoreDependents uint64                   // direct neighbours that the graph leaves out

	lease *boardpb.Lease
}

// Item is the node's record. It is nil for a pattern, and for an item that was removed.
func (n *Node) Item() *boardpb.Lease { return n.lease }

// Edge says that To waits for From: until it is done, or with After until it has ended in any way.
type Edge struct {
	From, To string
	After    bool
}

// graphWalk builds a Graph breadth first, in one direction and then in the other.
type graphWalk struct {
	Graph
	b                    *state.Board
	visible              func(key string) bool
	byKey                map[string]*Node
	drawn                map[Edge]bool
	depth                int
	nodesLeft, edgesLeft int // in the present direction
	patterns, read       int // how many patterns were counted, and how many dependents were read
}

// GraphOf walks from an item in both directions. It neither shows nor walks through a key or pattern that visible rejects.
func GraphOf(b *state.Board, key string, depth, limit uint32, visible func(key string) bool) (Graph, *boardpb.Result) {
	l, r := board.ItemAt(b, key)
	if r != nil {
		return Graph{}, r
	}
	root := &Node{Key: key, Status: l.Status(), lease: l}
	g := &graphWalk{Graph: Graph{Nodes: []*Node{root}}, b: b, visible: visible, byKey: map[string]*Node{key: root}, drawn: map[Edge]bool{},
		depth: bounded(depth, depthDefault, depthMax)}
	for _, expand := range []func(*Node){g.addPrerequisites, g.addDependents} {
		g.nodesLeft = bounded(limit, nodesDefault, nodesMax)
		g.edgesLeft = edgesPerNode * g.nodesLeft
		// Expand the root, and then each node that this direction adds. g.Nodes grows meanwhile.
		firstAdded := len(g.Nodes)
		expand(root)
		for next := firstAdded; next < len(g.Nodes); next++ {
			expand(g.Nodes[next])
		}
	}
	return g.Graph, nil
}

func (g *graphWalk) hasRoomAt(level int) bool {
	return g.nodesLeft > 0 && g.edgesLeft > 0 && max(level, -level) <= g.depth
}

// link draws an edge to a neighbour, which it adds unless the graph has it. It tells whether the edge is shown.
func (g *graphWalk) link(e Edge, neighbour *Node) bool {
	known := g.byKey[neighbour.Key]
	switch {
	case g.drawn[e]:
		return true
	case known == nil && g.hasRoomAt(neighbour.Level) && g.visible(neighbour.Key):
		g.Nodes = append(g.Nodes, neighbour)
		g.byKey[neighbour.Key] = neighbour
		g.nodesLeft--
	// The edge is left out if a new neighbour cannot be added, or if no edges are left. It is also left out if the statuses
	// differ: one of the two items was then removed, and the other has reused its key.
	case known == nil, g.edgesLeft == 0, known.Status != neighbour.Status:
		return false
	}
	g.Edges = append(g.Edges, e)
	g.drawn[e] = true
	g.edgesLeft--
	return true
}

// addPrerequisites adds the nodes that n waits for. It takes the unfinished ones first, because the graph may not have room
// for all, and the unfinished ones explain why an item waits.
func (g *graphWalk) addPrerequisites(n *Node) {
	type prerequisite struct {
		edge Edge
		node *Node
	}
	var unfinished, finished []prerequisite
	for i, entry := range slices.Concat(n.lease.GetNeeds(), n.lease.GetAfter()) {
		if g.edgesLeft == 0 || g.byKey[entry] == nil && !g.hasRoomAt(n.Level-1) {
			n.MorePrerequisites++
			continue
		}
		p := prerequisite{Edge{From: entry, To: n.Key, After: i >= len(n.lease.Needs)}, &Node{Key: entry, Level: n.Level - 1}}
		if pattern, _ := state.ParsePattern(entry); !pattern.Literal() {
			g.addPattern(n, pattern)
			continue
		}
		// An "after" entry means whichever item has the key now. A "needs" entry means only the item that had the key when n
		// got its needs. Without such an item, the node has no status.
		if l := g.b.Lease(entry); p.edge.After && l.GetPosted() || state.IsPrerequisite(l, n.lease) {
			p.node.Status, p.node.lease = l.Status(), l
		}
		if p.node.lease == nil || p.node.Status == done {
			finished = append(finished, p)
		} else {
			unfinished = append(unfinished, p)
		}
	}
	for _, p := range append(unfinished, finished...) {
		if !g.link(p.edge, p.node) {
			n.MorePrerequisites++
		}
	}
}

// addPattern adds a pattern that n waits for, with the counts of its items. It leaves n itself out of the counts, since an
// item does not wait for itself.
func (g *graphWalk) addPattern(n *Node, p state.Pattern) {
	entry := p.String()
	isOneTooMany := g.byKey[entry] == nil && g.patterns == patternsShown
	if isOneTooMany || !g.link(Edge{From: entry, To: n.Key, After: true}, &Node{Key: entry, Level: n.Level - 1}) {
		n.MorePrerequisites++
		return
	}
	node := g.byKey[entry]
	if node.Counts == nil {
		node.Counts = countItems(g.b, p)
		g.patterns++
	}
	if p.Match(n.Key) {
		unassigned := state.CloneLease(n.lease)
		unassigned.Assignee = ""
		state.CountItem(node.Counts, unassigned, -1)
	}
}

// addDependents adds the items that wait for n, and counts in n.MoreDependents those that it leaves out. That count starts at the
// number of items that have n in their "needs", within the reader's scope, and falls with each one that is shown. The lease has no
// such number for the items whose "after" covers n (its followers), so each follower that is left out raises the count.
func (g *graphWalk) addDependents(n *Node) {
	link := func(l *boardpb.Lease, after bool) bool {
		g.read++
		return g.link(Edge{From: n.Key, To: l.Key, After: after}, &Node{Key: l.Key, Level: n.Level + 1, Status: l.Status(), lease: l})
	}
	reached, hasOthers := g.b.DependentsInScope(n.lease)
	n.MoreDependents = uint64(reached)
	if hasOthers { // the reader may not know how many
		n.MoreDependents++
	}
	needers := 0
	g.b.Dependents(n.lease, func(l *boardpb.Lease) bool {
		if link(l, false) {
			n.MoreDependents--
		}
		needers++
		// Even without room for new nodes, look at a few dependents. They may be in the graph already, and need only an edge.
		return g.read < dependentsRead && (g.hasRoomAt(n.Level+1) || needers < edgesPerNode)
	})
	g.b.Followers(n.lease, func(l *boardpb.Lease) bool {
		if !link(l, true) && g.visible(l.Key) {
			n.MoreDependents++
		}
		return g.read < dependentsRead
	})
}
