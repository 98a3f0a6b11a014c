package httpapi

import (
	"time"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/internal/concurrent"
	"raftboard/transport/inprocess"
)

// The routes by which a client follows the cluster to other nodes.
const (
	ClusterIDPath = "/v1/cluster/id"
	MembersPath   = "/v1/cluster/members"
)

const maxMembersWait = 10 * time.Minute

// GoElsewhere refuses a request that another node can serve.
func GoElsewhere(why string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_NO, Message: why, Hint: "repeat it on another node"}
}

func getClusterID(q *request, _ *struct{}) (jsonform.Object, error) {
	id, refused := caller.From(q.ctx).Host.ClusterID()
	if refused != nil {
		return nil, refuse(refused)
	}
	q.w.Header().Set("Cache-Control", "no-store") // another cluster may take over the address
	return jsonform.Obj("cluster_id", id), nil
}

// getClusterMembers makes no call to a board, so it needs no leader and counts against no limit of the caller.
func getClusterMembers(q *request, in *struct {
	Version string `query:"version" doc:"The version of the list that you know."`
	WaitMs  millis `query:"wait_ms" doc:"How long to wait for a list of another version; at most 600,000."`
}) (jsonform.Object, error) {
	if in.WaitMs.duration() > maxMembersWait {
		return nil, badRequest("wait_ms", "wait for less, and then ask again", "wait_ms is at most %d", maxMembersWait.Milliseconds())
	}
	members, err := q.awaitMembers(in.Version, in.WaitMs.duration())
	if err != nil {
		return nil, err
	}
	if _, _, refused := q.caller.Host.Authenticate(q.r, "guest"); refused != nil { // the credential may have ended during the wait
		return nil, refuse(refused)
	}
	return jsonform.Obj("cluster_id", members.ClusterID, "version", members.Version, "applied", members.Applied,
		"url", members.URL, "urls", members.URLs), nil
}

// awaitMembers refuses to wait at a node that will hear of no more changes, so that the caller waits at another.
func (q *request) awaitMembers(known string, wait time.Duration) (*inprocess.Members, error) {
	node, timeout := q.caller.Host, time.After(wait)
	for {
		members := node.Members()
		switch {
		case members == nil:
			return nil, refuse(GoElsewhere("this node is starting, and does not know the members yet"))
		case members.Version != known || wait == 0:
			return members, nil
		case members.Removed:
			return nil, refuse(GoElsewhere("this node was removed from the cluster"))
		case concurrent.Closed(node.Stopping()) || q.ctx.Err() != nil:
			return nil, refuse(GoElsewhere("this node is stopping"))
		}
		select {
		case <-timeout:
			return members, nil
		case <-members.Outdated:
		case <-node.Stopping():
		case <-q.ctx.Done():
		}
	}
}
