package httpapi

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/problem"
)

func batchRoutes() group {
	return group{name: "batches", about: "Several items of a queue in one commit. Each lease also works with the routes of a single claim.", routes: []route{
		{method: "POST", path: onBoard + "/claims/batch", id: "claimBatch", summary: "Claim up to count items of a queue",
			handler: handle(claimBatch), answer: "outcome rev:int replayed?:bool loop claims:[Grant] renew?:Renew no_more?:BatchItem"},
		{method: "POST", path: onBoard + "/claims/finish", id: "finishBatch", summary: "Complete, fail or release several items, and optionally claim the next",
			handler: handle(finishBatch), answer: "...BatchOutcomes loop? claims?:[Grant] renew?:Renew no_more?:BatchItem"},
		{method: "POST", path: onBoard + "/claims/heartbeat", id: "renewBatch", summary: "Renew several leases",
			handler: handle(renewBatch), answer: "BatchOutcomes"},
	}, shapes: map[string]string{
		"BatchItem":     "...Result lease? status?:int next_step?",
		"BatchOutcomes": "outcome rev:int replayed?:bool refused:int results:[BatchItem]",
	}}
}

// nextBatch is embedded in the input of a route that claims several items.
type nextBatch struct {
	Next     string `json:"next" doc:"A pattern whose most urgent ready items are claimed."`
	Count    *int   `json:"count" doc:"The most items to claim, from 1 to 256. You get those that are ready."`
	TTL      *int64 `json:"ttl_ms" doc:"How long each lease lives after each renewal. The default is the namespace's."`
	Attempts uint32 `json:"max_attempts" doc:"Park an item if this attempt has this number or a higher one, and ends without a completion or a refund."`
	Limit    int64  `json:"time_limit_ms" doc:"Each attempt fails this long after the grant, even if you renew the lease."`
	Alone    bool   `json:"retries_alone" doc:"End the batch before an item that is past its first attempt, or after it if it comes first."`
}

func (in nextBatch) request() lease.Request {
	return lease.Request{Next: in.Next, TTLMs: in.TTL, MaxAttempts: in.Attempts, TimeLimitMs: in.Limit, RetriesAlone: in.Alone}
}

func claimBatch(q *request, in *struct {
	inLoop
	nextBatch
	Wait     int64    `json:"wait_ms" doc:"How long to wait in line for the first item, at most 600000."`
	BodyLoop string   `json:"loop" doc:"The same as the parameter. A batch without a loop or agent name gets a loop of its own."`
	Process  *process `json:"process" doc:"Where you run, for the loop that this claim opens."`
}) (jsonform.Object, error) {
	who, err := q.claimant(in.inLoop, in.BodyLoop, in.Process)
	switch {
	case err != nil:
		return nil, err
	case in.Next == "":
		return nil, badRequest("next", "name a pattern such as claims/* in next", "a batch needs to know which items to claim")
	case in.Count == nil:
		return nil, badRequest("count", "add the most items that you can work on at once", "the field count is missing")
	}
	req := in.request()
	req.WaitMs = in.Wait
	got, err := q.loops.ClaimBatch(q.ctx, who, req, *in.Count)
	switch {
	case err != nil:
		return nil, err
	case len(got.Grants) == 0:
		return nil, refuse(got.Missing)
	}
	o := jsonform.Obj("outcome", "ok", "rev", q.board.Rev())
	// A claim that waits asks again under the same idempotency key, so the board may call its grant a replay although the caller has
	// repeated nothing. q.replay tells the two apart.
	o.AddSet("replayed", got.Grants[0].Result.Replayed && (in.Wait == 0 || q.replay.Happened()))
	return append(o, q.grantsJSON(got)...), nil
}

// ending is one item of finishBatch: a lease, and how it ends.
type ending struct {
	Lease    string      `json:"lease" required:"true" doc:"The lease of a claim's answer. Give exactly one of complete, fail and release with it."`
	Complete *completion `json:"complete" doc:"Store a result and mark the item as done."`
	Fail     *failure    `json:"fail" doc:"Give the item back with a reason, or park it."`
	Release  *release    `json:"release" doc:"Give the lease back, or postpone the item."`
}

func (in ending) report() *report {
	switch {
	case in.Complete != nil:
		return in.Complete.Report
	case in.Fail != nil:
		return in.Fail.Report
	}
	return in.Release.Report
}

func finishBatch(q *request, in *struct {
	Items []ending `json:"items" required:"true" doc:"From 1 to 256 items. One that is refused leaves the others standing."`
	nextBatch
}) (jsonform.Object, error) {
	if in.Next == "" && in.nextBatch != (nextBatch{}) {
		return nil, badRequest("next", "name a pattern in next", "count, ttl_ms, max_attempts, time_limit_ms and retries_alone are for the claim of the next items")
	}
	endings := make([]lease.Ending, len(in.Items))
	handles := make([]lease.Handle, len(in.Items))
	reports := make([]*report, len(in.Items))
	for i, item := range in.Items {
		var err error
		if endings[i], err = q.parseEnding(fmt.Sprintf("items[%d]", i), item); err != nil {
			return nil, err
		}
		handles[i] = endings[i].Handle
		reports[i] = item.report()
	}
	// attachReports may make a read for each item's log. That would be wasted on a longer list, which FinishBatch refuses.
	if len(endings) <= lease.MaxBatch {
		if err := q.attachReports(handles, reports); err != nil {
			return nil, err
		}
	}
	count := len(endings)
	if in.Count != nil {
		count = *in.Count
	}
	got, err := q.loops.FinishBatch(q.ctx, q.holder(), endings, in.request(), count)
	if err != nil {
		return nil, err
	}
	o := q.outcomesJSON(handles, got.Results)
	if in.Next != "" {
		o = append(o, q.grantsJSON(got)...)
	}
	return o, nil
}

func (q *request) parseEnding(field string, in ending) (e lease.Ending, err error) {
	ways := 0
	if in.Complete != nil {
		ways++
		e.Complete = in.Complete.op()
	}
	if in.Fail != nil {
		ways++
		e.Fail, err = in.Fail.op()
	}
	if in.Release != nil {
		ways++
		e.Release, err = in.Release.op()
	}
	if err != nil {
		return e, err
	}
	if ways != 1 {
		return e, badRequest(field, `write it as {"lease":…,"complete":{"result":…}}`, "%s needs exactly one of complete, fail and release", field)
	}
	e.Handle, err = q.parseLeaseIn(field+".lease", in.Lease)
	return e, err
}

// parseLeaseIn is parseLease for one of several handles, and names the field of a bad one.
func (q *request) parseLeaseIn(field, text string) (lease.Handle, error) {
	h, err := lease.Parse(text)
	if err != nil {
		return h, badRequest(field, resultOf(err).Hint, "%s is not a lease handle, or it was not copied exactly", field)
	}
	return h, q.bind(h.Incarnation)
}

func renewBatch(q *request, in *struct {
	Leases []string `json:"leases" required:"true" doc:"From 1 to 256 handles of your claims."`
	Extend *int64   `json:"extend_ms" doc:"How long each lease lives from now. The default is its ttl_ms."`
}) (jsonform.Object, error) {
	handles := make([]lease.Handle, len(in.Leases))
	for i, text := range in.Leases {
		var err error
		if handles[i], err = q.parseLeaseIn(fmt.Sprintf("leases[%d]", i), text); err != nil {
			return nil, err
		}
	}
	results, err := q.loops.HeartbeatBatch(q.ctx, q.holder(), handles, in.Extend)
	if err != nil {
		return nil, err
	}
	return q.outcomesJSON(handles, results), nil
}

func (q *request) outcomesJSON(handles []lease.Handle, results []*boardpb.Result) jsonform.Object {
	rows, refused := make([]jsonform.Object, len(results)), 0
	for i, res := range results {
		if res.Outcome != boardpb.Outcome_OUTCOME_OK {
			refused++
		}
		if res.Key == "" { // several items may share this Result, so the key is set in a copy
			res = proto.CloneOf(res)
			res.Key = handles[i].Key
		}
		rows[i] = append(jsonform.Obj("lease", handles[i].String()), problem.Item(q.call(), res)...)
	}
	o := jsonform.Obj("outcome", "ok", "rev", q.board.Rev())
	o.AddSet("replayed", slices.ContainsFunc(results, (*boardpb.Result).GetReplayed))
	return append(o, jsonform.Obj("refused", refused, "results", rows)...)
}

func (q *request) grantsJSON(got lease.Batch) (o jsonform.Object) {
	if len(got.Grants) > 0 {
		o.Add("loop", got.Grants[0].Handle.Loop)
	}
	o.Add("claims", jsonform.Each(got.Grants, q.grantJSON))
	if got.Missing != nil {
		o.Add("no_more", problem.Item(q.call(), got.Missing))
	}
	return o
}
