package httpapi

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

func clusterRoutes() group {
	return group{name: "cluster", about: "The nodes and their health.", routes: []route{
		{method: "GET", path: "/v1/cluster", id: "getCluster", summary: "Show the leader, the nodes and any warnings",
			handler: handle(getCluster), answer: `cluster_id cluster_name health voters:int can_lose:int term:int leader?:Leader grace_ms:int
				level:int level_held_by:[string] memory?:MemoryBudget disk?:DiskBudget nodes:[Node] boards:[BoardRow] leaderships:[Leadership] warnings:[string]
				recent_elections:int no_majority?:bool unapplied_entries?:int admits_nodes?:bool attachment_grace_ms?:int notes?:[string]`},
		{method: "GET", path: ClusterIDPath, id: "getClusterID", summary: "Tell which cluster this is, before you send it a token",
			handler: handle(getClusterID), answer: "cluster_id", public: true},
		{method: "GET", path: MembersPath, id: "getClusterMembers", summary: "List the URLs of the nodes, or wait until they change",
			handler: handle(getClusterMembers), answer: "cluster_id version applied:int url urls:[string]"},
		{method: "POST", path: "/v1/cluster/step-down", id: "stepDown", summary: "Make the leader hand over to another node (operator)",
			handler: handle(stepDown), answer: "outcome"},
		{method: "PUT", path: "/v1/cluster/memory-budget", id: "setMemoryBudget", summary: "Set how much memory all boards together may take (operator)",
			handler: handle(setMemoryBudget), answer: "Result"},
		{method: "PUT", path: "/v1/cluster/disk-budget", id: "setDiskBudget", summary: "Set how many bytes all boards together may hold on disk (operator)",
			handler: handle(setDiskBudget), answer: "Result"},
	}, shapes: shapes{
		"MemoryBudget": budgetShape,
		"DiskBudget":   budgetShape + " copies?:int",
		"Leader":       "node_id name grpc_addr",
		"Leadership":   "term:int node_id time resumed:bool",
		"Node": `name id role suffrage ready:bool grpc_addr raft_addr version term:int applied:int commit:int first_log:int last_log:int
			snapshot_index:int last_contact_ms:int state_bytes:int log_bytes:int disk_free_bytes:int oldest_log_ms:int last_restore_ms:int
			slowest_store_ms:int snapshots_sent:int uptime_ms:int watchers:int sessions:int admission_refused:int digest? digest_index?:int
			note? max_level?:int memory_bytes?:int volume_bytes?:int volume_copies?:int backups?:Backups round_trips?:[RoundTrip] attachments?:AttachmentStore`,
		"AttachmentStore": "location configured:bool files:int bytes:int problem? detail? identity?",
		"RoundTrip":       "node_id reachable:bool ms?:number",
		"Backups":         "every_ms:int keep:int directory files:int newest?:BackupFile failure?",
		"BackupFile":      "file time age_ms:int bytes:int",
	}}
}

const budgetShape = `budget_bytes:int used_bytes:int reserve_bytes:int source smallest_node? smallest_node_bytes?:int safe_bytes?:int
	largest_board? largest_board_bytes?:int`

func getCluster(q *request, in *struct {
	Local bool `query:"local" doc:"Show only what this node knows, without asking the others."`
}) (jsonform.Object, error) {
	status, err := q.caller.Client.Cluster().Status(q.ctx, in.Local)
	slices.SortFunc(status.GetNodes(), func(x, y *wirepb.NodeState) int { return strings.Compare(x.GetName(), y.GetName()) })
	answer := jsonform.Status(status)
	if err == nil && admitsNodes(q) {
		answer.Add("admits_nodes", true)
	}
	return answer, err
}

// admitsNodes tells whether this node can make join strings, with which new nodes join the cluster.
// If the call fails, the answer is no, so that getCluster can still show the cluster's status.
func admitsNodes(q *request) bool {
	var members wirepb.MembersResponse
	err := q.caller.Node.Invoke(q.ctx, wirepb.Cluster_Members_FullMethodName, &wirepb.MembersRequest{}, &members)
	return err == nil && members.AdmitsNodes
}

func setMemoryBudget(q *request, in *struct {
	Bytes units.Bytes `json:"budget_bytes" required:"true" doc:"A number, or a size such as 4GiB. With 0 the budget follows the member that has least memory."`
}) (jsonform.Object, error) {
	return written(q.caller.Client.Cluster().SetMemoryBudget(q.ctx, uint64(in.Bytes)))
}

func setDiskBudget(q *request, in *struct {
	Bytes units.Bytes `json:"budget_bytes" required:"true" doc:"A number, or a size such as 4GiB. With 0 the budget follows the member whose volume holds the least."`
}) (jsonform.Object, error) {
	return written(q.caller.Client.Cluster().SetDiskBudget(q.ctx, uint64(in.Bytes)))
}

func stepDown(q *request, in *struct {
	To   string `json:"to" doc:"The name of the next leader. Without it or from, a repeated request moves the lead again, whatever its Idempotency-Key."`
	From string `json:"from" doc:"The name of the leader that you have seen. If another node leads by now, it stays the leader."`
}) (jsonform.Object, error) {
	if in.From != "" {
		const local = true
		status, err := q.caller.Client.Cluster().Status(q.ctx, local)
		if err != nil {
			return nil, err
		}
		if err := checkLeader(status.GetLeader().GetName(), in.From, in.To); err != nil {
			return nil, err
		}
	}
	_, err := q.caller.Client.Cluster().StepDown(q.ctx, in.To)
	return jsonform.Obj("outcome", "ok"), err
}

// checkLeader refuses a handover that would depose another leader than the caller meant. If to leads already, nothing is handed over.
func checkLeader(leader, from, to string) error {
	switch leader {
	case "":
		return refuse(&boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_NO,
			Message: "this node knows no leader", Hint: "try again after the election"})
	case from, to:
		return nil
	}
	return refuse(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Field: "from",
		Message: fmt.Sprintf("%s leads now, and not %.64s", leader, from), Hint: "look at the cluster again"})
}
