package httpapi

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/partway"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

const scrubPath = "/v1/cluster/scrub"

func eraseRoutes() group {
	return group{name: "erasure", about: "Removing text for good, also from the disks of the nodes.", routes: []route{
		{method: "POST", path: onBoard + "/erase", id: "erase", summary: "Remove records in every mode and state, and stop their jobs (operator)",
			handler: handle(erase), answer: "Erased"},
		{method: "POST", path: scrubPath, id: "scrub", summary: "Have the nodes remove from their disks what the boards no longer have (operator)",
			handler: handle(scrub), answer: "scrub_point:int pending?:[PendingScrub] older_backups?:[OlderBackups]"},
		{method: "GET", path: scrubPath, id: "getScrub", summary: "Show which nodes have yet to scrub their disks, or wait until none has",
			handler: handle(getScrub), answer: "Scrub"},
	}, shapes: shapes{
		"Erased": `dry_run:bool records:int results:int bytes:int running:int copies:int matches:[string] citing:[string] more_citing:int
			boards:[string] below:[string] limited?:bool scrub_point?:int replayed?:bool scrub?:Scrub`,
		"Scrub":        "scrub_point:int pending:[PendingScrub] older_backups:[OlderBackups]",
		"PendingScrub": "node why",
		"OlderBackups": "node directory files:int",
	}}
}

// scrubbing is embedded in the input of the routes that start a scrub.
type scrubbing struct {
	Backups bool    `json:"backups" doc:"Each node also replaces its scheduled backups with a new one. That takes an operator of the whole cluster."`
	WaitMs  *millis `json:"wait_ms" doc:"Then wait until all nodes have scrubbed their disks; at most 600,000. If they have not, the answer is 503 with the field unscrubbed."`
}

func erase(q *request, in *struct {
	Targets oneOrMore `json:"targets" required:"true" doc:"Up to 64 of these: a pattern, a key, KEY@VERSION, msg:NUMBER, file:PATH or phase:ID. Each must match something."`
	DryRun  bool      `json:"dry_run" doc:"Only say what would be erased."`
	scrubbing
}) (jsonform.Object, error) {
	if _, err := waitTime(in.WaitMs, 0); err != nil { // afterwards, a refusal would come too late
		return nil, err
	}
	erased, err := q.board.Erase(inprocess.Patient(q.ctx), in.Targets, client.EraseOptions{DryRun: in.DryRun, Backups: in.Backups})
	if err != nil {
		return nil, afterErasing(erased, err)
	}
	if in.WaitMs != nil && !in.DryRun {
		state, err := q.awaitScrub(erased.ScrubPoint, *in.WaitMs)
		if err != nil {
			return nil, afterErasing(erased, err)
		}
		erased.Scrubbed = &state
	}
	return jsonform.Erased(erased, in.DryRun), nil
}

// afterErasing makes an error say what was erased before it, if anything was.
func afterErasing(erased client.Erased, err error) error {
	if erased.ScrubPoint == 0 {
		return err
	}
	res := proto.CloneOf(resultOf(err))
	res.Message = fmt.Sprintf("the count of erased records is %d, but %s", erased.Records, res.Message)
	const dryRun = false
	members := jsonform.Obj("erased", jsonform.Erased(erased, dryRun))
	return partialError{refuse(res), append(members, furtherMembers(err)...)}
}

func scrub(q *request, in *struct{ scrubbing }) (jsonform.Object, error) {
	if _, err := waitTime(in.WaitMs, 0); err != nil {
		return nil, err
	}
	point, err := q.caller.Client.Cluster().Scrub(q.ctx, client.ScrubOptions{Backups: in.Backups})
	if err != nil || in.WaitMs == nil {
		return jsonform.Obj("scrub_point", point), err
	}
	state, err := q.awaitScrub(point, *in.WaitMs)
	return jsonform.Scrub(state), err
}

func getScrub(q *request, in *struct {
	Point  uint64  `query:"scrub_point" required:"true" doc:"From the answer of an erasure or a scrub."`
	WaitMs *millis `query:"wait_ms" doc:"Wait until no node is pending; at most 600,000. If one still is, the answer is 503 with the field unscrubbed."`
}) (jsonform.Object, error) {
	if in.Point == 0 {
		return nil, badRequest("scrub_point", "take it from the answer of POST /erase or POST "+scrubPath, "0 is no scrub point")
	}
	if in.WaitMs == nil {
		state, err := q.caller.Client.Cluster().ScrubState(q.ctx, in.Point)
		return jsonform.Scrub(state), err
	}
	if _, err := waitTime(in.WaitMs, 0); err != nil {
		return nil, err
	}
	state, err := q.awaitScrub(in.Point, *in.WaitMs)
	return jsonform.Scrub(state), err
}

// awaitScrub ends a request whose writes, if it has any, are done. Its errors say how to go on waiting at any node.
func (q *request) awaitScrub(point uint64, wait millis) (client.Scrub, error) {
	q.ctx = partway.Track(q.ctx) // so that a failed wait does not put those writes in doubt
	state, err := q.caller.Client.Cluster().AwaitScrub(q.ctx, point, wait.duration())
	if err == nil {
		return state, nil
	}
	res := proto.CloneOf(resultOf(err))
	if res.Code != boardpb.Code_CODE_UNAVAILABLE {
		return state, err
	}
	res.Proposed, res.HintWording = boardpb.Proposed_PROPOSED_UNSPECIFIED, nil
	res.Hint = fmt.Sprintf("the nodes go on by themselves, and one that is down scrubs when it returns; "+
		"to wait again, ask any node: GET %s?scrub_point=%d&wait_ms=60000", scrubPath, point)
	if res.Field != client.FieldUnscrubbed { // this node is stopping, so it does not know how far the others are
		return state, refuse(res)
	}
	return state, partialError{refuse(res), jsonform.Obj("scrub", jsonform.Scrub(state))}
}
