package service

import (
	"fmt"
	"time"

	"raftboard/fsm/state"
	"raftboard/internal/units"
	"raftboard/node"
)

// An export holds a View, which keeps in memory every record that is replaced meanwhile. Any export may take exportPinned. A large
// board or a slow link needs longer. The export may then go on for as long as its reader keeps reading and the cluster writes
// little.
const (
	exportPinned = 5 * time.Minute
	writtenShare = 8 // "little" is up to 1/8 of the memory budget
)

// exportPace decides whether an export may go on.
type exportPace struct {
	node         *node.Node
	began, moved time.Time
	logged       uint64 // the bytes that the node had written to its log when the export began
}

func newExportPace(n *node.Node) *exportPace {
	return &exportPace{node: n, began: time.Now(), moved: time.Now(), logged: n.LoggedBytes()}
}

// next is called before each piece. Its error completes a sentence such as "the export was not taken within 5m, and ...".
func (p *exportPace) next() error {
	if paused := time.Since(p.moved); paused > exportPinned {
		return fmt.Errorf("its reader took nothing for %v", paused.Round(time.Second))
	}
	p.moved = time.Now()
	if p.moved.Sub(p.began) <= exportPinned {
		return nil
	}
	if written := p.node.LoggedBytes() - p.logged; written > state.BudgetOf(p.node.View().Cluster()).Bytes/writtenShare {
		return fmt.Errorf("the cluster has written %s meanwhile", units.Size(written))
	}
	return nil
}
