package board

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// constant: the operations on the cluster's own record.
var (
	leadOp    = newOp(operation[*boardpb.Lead]{role: nodesOnly, manage: acknowledge[*boardpb.Lead]})
	tickOp    = newOp(operation[*boardpb.Tick]{role: nodesOnly, manage: acknowledge[*boardpb.Tick]})
	levelOp   = newOp(operation[*boardpb.Level]{role: nodesOnly, manage: raiseLevel})
	nodePutOp = newOp(operation[*boardpb.NodePut]{role: nodesOnly, manage: putNode,
		usesLevel3: func(o *boardpb.NodePut) bool { return o.GetNode().GetMemoryBytes() != 0 },
		usesLevel6: func(o *boardpb.NodePut) bool {
			n := o.GetNode()
			return n.GetHttpUrl() != "" || n.GetVolumeBytes() != 0 || n.GetVolumeCopies() != 0
		}})
	nodeDropOp   = newOp(operation[*boardpb.NodeDrop]{role: nodesOnly, manage: dropNode})
	clusterSetOp = newOp(operation[*boardpb.ClusterSet]{role: operators, manage: setCluster,
		usesLevel3: func(o *boardpb.ClusterSet) bool { return o != nil && o.MemoryBudgetBytes != nil },
		usesLevel4: func(o *boardpb.ClusterSet) bool { return o != nil && o.AttachmentGraceMs != nil },
		usesLevel6: func(o *boardpb.ClusterSet) bool { return o != nil && o.DiskBudgetBytes != nil },
		check: func(o *boardpb.ClusterSet) *boardpb.Result {
			if ms := o.GetGraceMs(); ms < 0 || ms > state.MaxGraceMs {
				return bad("grace_ms", "%d ms; 0 to %d", ms, state.MaxGraceMs)
			}
			if ms := o.GetAttachmentGraceMs(); o.AttachmentGraceMs != nil && (ms < limits.MinAttachmentGraceMs || ms > limits.MaxAttachmentGraceMs) {
				return bad("attachment_grace_ms", "%d ms; give at least one second, and at most ten years", ms)
			}
			return cmp.Or(checkBudget(boardpb.FieldMemoryBudget, "memory", o.GetMemoryBudgetBytes()),
				checkBudget(boardpb.FieldDiskBudget, "volume", o.GetDiskBudgetBytes()))
		}})
)

// acknowledge answers the commands Lead and Tick, which have nothing to do here. Package fsm does their work: it records a
// new leader, advances the time, and goes on with follow-ups and the running job.
func acknowledge[O any](*state.State, *boardpb.Command, O) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

func raiseLevel(s *state.State, _ *boardpb.Command, o *boardpb.Level) *boardpb.Result {
	if o.Level > boardpb.MaxLevel {
		// Only a leader whose every node reported the level proposes it.
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(o.Level), Limit: boardpb.MaxLevel}
	}
	// Level 3 brings the memory budget. A floor on its default keeps room for what the cluster already holds.
	if o.Level >= state.Level3 && !s.AtLevel(state.Level3) {
		s.SetCluster(func(rec *boardpb.ClusterRecord) { rec.MemoryFloorBytes = upgradeFloor(s) })
	}
	upgrades := upgradesBoards(s, o)
	s.SetCluster(func(rec *boardpb.ClusterRecord) { rec.Level = max(rec.Level, o.Level) })
	if upgrades {
		s.UpgradeBoards()
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// upgradesBoards tells whether a rise, which may be nil, changes the boards too.
func upgradesBoards(s *state.State, o *boardpb.Level) bool {
	return o.GetLevel() >= state.Level7 && !s.AtLevel(state.Level7)
}

func setCluster(s *state.State, _ *boardpb.Command, o *boardpb.ClusterSet) *boardpb.Result {
	s.SetCluster(func(rec *boardpb.ClusterRecord) {
		if o.GraceMs != nil {
			rec.GraceMs = *o.GraceMs
		}
		rec.AttachmentGraceMs = cmp.Or(o.GetAttachmentGraceMs(), rec.AttachmentGraceMs)
		if o.MemoryBudgetBytes != nil { // the operator decides from now on, so drop the floor that raiseLevel has set
			rec.MemoryBudgetBytes, rec.MemoryFloorBytes = *o.MemoryBudgetBytes, 0
		}
		if o.DiskBudgetBytes != nil {
			rec.DiskBudgetBytes = *o.DiskBudgetBytes
		}
	})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// putNode records a node, or its new addresses. A name belongs to one id, and a removed
// id cannot return until dropNode has forgotten it.
func putNode(s *state.State, _ *boardpb.Command, o *boardpb.NodePut) *boardpb.Result {
	n := o.Node
	if n.GetId() == "" || n.GetName() == "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "node", Message: "node: an id and a name"}
	}
	for _, text := range []string{n.Id, n.Name, n.RaftAddr, n.GrpcAddr, n.Version, n.HttpUrl} {
		if len(text) > state.MaxNodeText {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "node", Got: uint64(len(text)), Limit: state.MaxNodeText,
				Message: fmt.Sprintf("node: a text of %d bytes, at most %d", len(text), state.MaxNodeText)}
		}
	}
	nodes := s.Cluster().Nodes
	for _, other := range nodes {
		switch {
		case other.Id == n.Id && other.Removed:
			return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: "node " + other.Id, Field: "removed",
				Message: fmt.Sprintf("node %s (%s) was removed; its data directory can't come back", other.Name, other.Id),
				Hint:    "move the directory away and join as a new node"}
		case other.Id != n.Id && other.Name == n.Name:
			return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "node " + n.Name, Holder: other.Id,
				Message: fmt.Sprintf("the name %s belongs to node %s", n.Name, other.Id)},
				hint.New("{node-remove $id}", other.Id))
		}
	}
	at, found := slices.BinarySearchFunc(nodes, n.Id, func(o *boardpb.Node, id string) int { return cmp.Compare(o.Id, id) })
	if !found && len(nodes) >= state.MaxNodes {
		return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Field: "full", Key: "cluster",
			Message: fmt.Sprintf("%d nodes are remembered, at most %d", len(nodes), state.MaxNodes)}, hint.New("forget removed ones: {node-add NAME}"))
	}
	next := slices.Clone(nodes)
	if found {
		next[at] = n
	} else {
		next = slices.Insert(next, at, n)
	}
	s.SetCluster(func(rec *boardpb.ClusterRecord) { rec.Nodes = next })
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// dropNode marks a node as removed: its name and id are refused from now on. Dropping it once more forgets it, so that
// its name can be used again.
func dropNode(s *state.State, _ *boardpb.Command, o *boardpb.NodeDrop) *boardpb.Result {
	nodes := s.Cluster().Nodes
	at := slices.IndexFunc(nodes, func(n *boardpb.Node) bool { return n.Id == o.Id })
	if at < 0 {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "node " + o.Id}
	}
	next := slices.Clone(nodes)
	if nodes[at].Removed {
		next = slices.Delete(next, at, at+1)
	} else {
		next[at] = proto.CloneOf(nodes[at])
		next[at].Removed = true
	}
	s.SetCluster(func(rec *boardpb.ClusterRecord) { rec.Nodes = next })
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}
