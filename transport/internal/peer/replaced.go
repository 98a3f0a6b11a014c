package peer

import (
	"fmt"

	"raftboard/node"
	"raftboard/transport/internal/refusal"
)

// noticeRecovery looks at the answer from a member's address. It remembers that answer if the address now belongs to a new
// cluster, which a recovery has made to replace this one. This node must then stop. Otherwise it could form the old majority again
// with other nodes that were given up as lost, and accept writes beside the new cluster.
func (e *Enlistment) noticeRecovery(a helloAnswer) {
	if ours := e.ClusterID(); ours != "" && node.Replaces(a.hello.ClusterId, ours) {
		e.replacedBy.Store(&a)
	}
}

// replacedError is nil unless noticeRecovery has found such a cluster.
func (e *Enlistment) replacedError() error {
	a := e.replacedBy.Load()
	if a == nil {
		return nil
	}
	return &node.DirError{Dir: e.dir.Path(),
		What: fmt.Sprintf("its cluster was replaced by a recovery: %s now belongs to cluster %s", a.addr, refusal.Clip(a.hello.ClusterId, 64)),
		Hint: "move the directory's contents aside and start again: the node joins as a new member (docs/lost-majority.md); " +
			"if it came in by --init or a join string, it needs a new string from `raftboard invite --node`"}
}
