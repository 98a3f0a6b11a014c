package httpapi

import (
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

func loopRoutes() group {
	const one = onBoard + "/loops/{id}"
	return group{name: "loops", about: "A loop is one running activity. It holds leases and remembers which files it has seen.", routes: []route{
		{method: "POST", path: onBoard + "/loops", id: "openLoop", summary: "Open a loop",
			handler: handle(openLoop), answer: "...Result loop loop_ttl_ms:int"},
		{method: "GET", path: one, id: "getLoop", summary: "Get a loop and its leases",
			handler: handle(getLoop), answer: "rev:int loop principal state loop_ttl_ms:int opened_at:time label? parent? ended_why? claims:[Claim]"},
		{method: "PUT", path: one, id: "renewLoop", summary: "Renew a loop and its leases",
			handler: handle(renewLoop), answer: "Result"},
		{method: "DELETE", path: one, id: "closeLoop", summary: "Close a loop and release its leases",
			handler: handle(closeLoop), answer: "Result"},
		{method: "POST", path: onBoard + "/lanes/forget", id: "forgetLanes", summary: "Free numbered idempotency keys that you no longer use",
			handler: handle(forgetLanes), answer: "Result"},
	}}
}

// process says where a caller runs.
type process struct {
	Host string  `json:"host" required:"true" doc:"At most 64 letters, digits, dots, dashes and underscores."`
	Pid  uint32  `json:"pid" doc:"The id of the process."`
	Slot *uint32 `json:"slot" doc:"Which of the worker's slots this is, from 0."`
}

func (in *process) message() *boardpb.Process {
	if in == nil {
		return nil
	}
	return &boardpb.Process{Host: in.Host, Pid: in.Pid, Slot: in.Slot}
}

func openLoop(q *request, in *struct {
	Nonce   string `json:"nonce" doc:"The same nonce gives the same loop while it lives. An agent's name is its nonce."`
	TTL     int64  `json:"ttl_ms" doc:"How long the loop may be silent. The default is 30000."`
	Label   string `json:"label" doc:"Shown in the loop's events."`
	Parent  string `json:"parent" doc:"The loop that started this one."`
	Process *struct {
		process
		WorkerID string `json:"worker_id" doc:"The same in all loops of a worker, and new at each start; at most 32 characters, as in host. It needs pattern."`
		Pattern  string `json:"pattern" doc:"The items that the worker takes. Its claims may then answer left_to_others or backing_off."`
		Alone    bool   `json:"backs_off_alone" hidden:"true"`
		Policy   *struct {
			Slots      uint32 `json:"slots" doc:"From 2 on, each slot is judged by itself. After the answer left_to_other_slots, let the other idle slots claim."`
			RetryFor   int64  `json:"retry_for_ms" doc:"The board pauses a failed item, and parks it once it has used its attempts and its pauses add up to this time. Send fail without a delay, and park only bad items. After the answer slot_paused, only that slot rests. At most a day."`
			RideOut    *int64 `json:"ride_out_ms" hidden:"true"`
			UntilEmpty bool   `json:"until_empty" doc:"The worker ends with its queue, so last attempts wait less while everybody fails."`
			Finishes   bool   `json:"finishes_work" doc:"Take items past a spent budget if this host has kept their output. Such a claim has finish_only, and you must not run its job."`
			Draining   bool   `json:"draining" doc:"The whole worker claims nothing more, so no item waits for it."`
		} `json:"policy" doc:"How the board treats the worker when its jobs fail."`
	} `json:"process" doc:"Where the loop's holder runs."`
}) (jsonform.Object, error) {
	op := &boardpb.LoopOpen{Nonce: in.Nonce, TtlMs: in.TTL, Label: in.Label, ParentLoop: in.Parent}
	if p := in.Process; p != nil {
		op.Process = p.message()
		op.Process.WorkerId, op.Process.Pattern, op.Process.BacksOffAlone = p.WorkerID, p.Pattern, p.Alone
		if v := p.Policy; v != nil {
			op.Process.Policy = &boardpb.WorkerPolicy{Slots: v.Slots, RetryForMs: v.RetryFor, RideOutMs: v.RideOut,
				UntilEmpty: v.UntilEmpty, Draining: v.Draining, FinishesWork: v.Finishes}
		}
	}
	if err := q.refuseRemovedOptions(op.Process); err != nil {
		return nil, err
	}
	return written(q.board.Do(q.ctx, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: op}}))
}

// refuseRemovedOptions refuses the members that retry_for_ms has replaced. The Python and TypeScript packages of 0.6.0 may still
// send them, because their workers must keep running while the nodes are upgraded.
func (q *request) refuseRemovedOptions(p *boardpb.Process) error {
	const hint = "leave it out; to outlast an outage, send process.policy.retry_for_ms"
	switch agent := q.r.UserAgent(); {
	case agent == "raftboard-python", agent == "raftboard-typescript":
	case p.GetBacksOffAlone():
		return badRequest("process.backs_off_alone", hint, "backs_off_alone has been removed")
	case p.GetPolicy() != nil && p.Policy.RideOutMs != nil:
		return badRequest("process.policy.ride_out_ms", hint, "ride_out_ms has been removed")
	}
	return nil
}

type loopPath struct {
	ID string `path:"id" doc:"The id of the loop."`
}

func getLoop(q *request, in *struct {
	loopPath
	reading
}) (jsonform.Object, error) {
	got, read, err := q.board.LoopStatus(q.ctx, in.ID, q.readOptions(in.reading))
	if err != nil {
		return nil, err
	}
	l := got.Loop
	o := jsonform.Obj("rev", read.Rev, "loop", l.Id, "principal", l.Principal, "state", jsonform.EnumWord(l.State.String(), "LOOP_STATE_"),
		"loop_ttl_ms", l.TtlMs, "opened_at", jsonform.Time(l.OpenedWallMs))
	o.AddSet("label", l.Label)
	o.AddSet("parent", l.Parent)
	o.AddSet("ended_why", l.EndedWhy)
	o.Add("claims", q.claimsJSON(got.Leases, read.TMs))
	return o, nil
}

func renewLoop(q *request, in *loopPath) (jsonform.Object, error) {
	res, err := q.board.AttachLoop(in.ID).Keepalive(q.ctx)
	if err != nil {
		return nil, err
	}
	if code := res.Loops[0].Code; code != boardpb.Code_CODE_UNSPECIFIED { // a keepalive is ok even if it renewed nothing
		return nil, refuse(&boardpb.Result{Code: code, Loop: in.ID, Message: "you have no live loop with this id", Hint: "open one with POST /loops"})
	}
	return append(jsonform.Result(res), jsonform.Obj("loop", in.ID)...), nil
}

func closeLoop(q *request, in *loopPath) (jsonform.Object, error) {
	return written(q.board.Do(q.ctx, &boardpb.Command{Op: &boardpb.Command_LoopClose{LoopClose: &boardpb.LoopClose{Loop: in.ID}}}))
}

func forgetLanes(q *request, in *struct {
	Lanes []string `json:"lanes" required:"true" doc:"Up to 256 keys without their counters. None of their requests may still be on their way."`
}) (jsonform.Object, error) {
	return written(q.caller.Client.ForgetLanes(q.ctx, q.board.Name(), in.Lanes))
}
