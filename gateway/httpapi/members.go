package httpapi

import (
	"cmp"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

func memberRoutes() group {
	return group{name: "members", about: "Who works on a board.", routes: []route{
		{method: "GET", path: onBoard + "/members", id: "listMembers", summary: "List the members and their use of shared files",
			handler: handle(listMembers), answer: "rev:int members:[Member]"},
		{method: "POST", path: onBoard + "/members/start", id: "startMember", summary: "Record that a member has started",
			handler: handle(startMember), answer: "Result"},
		{method: "POST", path: onBoard + "/members/end", id: "endMember", summary: "Record that a member has ended",
			handler: handle(endMember), answer: "Result"},
	}, shapes: shapes{
		"Member": `member state delivery sent:int delivered:int read:int notified:int waits:int wait_ms:int idle_ms:int
			refusals:[RefusalCount] notify_unwired:bool tools_unwired:bool status? started_at?:time ended_at?:time
			gone?:bool last_seen_at?:time open_loops?:int last_action? last_key?`,
		"RefusalCount": "reason count:int",
	}}
}

func listMembers(q *request, in *reading) (jsonform.Object, error) {
	rows, read, err := q.board.Members(q.ctx, q.readOptions(*in))
	return jsonform.Members(read.Rev, rows), err
}

type onMember struct {
	Name string `json:"name" doc:"The default is you. Only an orchestrator or operator may name another."`
	inLoop
}

func startMember(q *request, in *struct {
	onMember
	Poll bool `json:"poll" doc:"The member looks for changes itself, and gets no notices."`
}) (jsonform.Object, error) {
	op := &boardpb.MemberStart{Name: in.Name, Polls: in.Poll}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_MemberStart{MemberStart: op}}))
}

func endMember(q *request, in *struct {
	onMember
	Status string `json:"status" doc:"One word that others are told. The default is completed."`
}) (jsonform.Object, error) {
	op := &boardpb.MemberEnd{Name: in.Name, Status: cmp.Or(in.Status, "completed")}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_MemberEnd{MemberEnd: op}}))
}
