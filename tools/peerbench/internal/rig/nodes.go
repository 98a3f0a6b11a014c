package rig

import (
	"context"

	"raftboard/client/localcluster"
)

const principal = "peerbench"

// Nodes are a running cluster.
type Nodes struct {
	*localcluster.Cluster
	leader *localcluster.Node
}

// StartNodes starts a cluster with its data in home. It must be closed even if its start has failed.
func StartNodes(ctx context.Context, binary, home string, count int) (n Nodes, err error) {
	n.Cluster, err = localcluster.Start(ctx, localcluster.Options{Binary: binary, Dir: home, Nodes: count, As: principal,
		HTTP: true, Say: func(string, string) {}})
	if err == nil {
		err = n.AwaitLevel(ctx)
	}
	if err == nil {
		n.leader, err = n.Leader(ctx)
	}
	return n, err
}

// Environment leads a client of any language to the leader.
func (n Nodes) Environment() []string {
	return []string{"RAFTBOARD_ENDPOINTS=" + n.leader.GRPC, "RAFTBOARD_URL=http://" + n.leader.HTTP, "RAFTBOARD_AS=" + principal}
}

// PIDs are the processes of the nodes.
func (n Nodes) PIDs() (pids []int) {
	for _, node := range n.Nodes {
		pids = append(pids, node.PID())
	}
	return pids
}
