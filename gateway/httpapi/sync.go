package httpapi

import (
	"maps"

	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// maxSyncOps bounds the operations of one request: a full batch of endings, and as many claims.
const maxSyncOps = 2 * lease.MaxBatch

func syncRoutes() group {
	named := shapes{
		"SyncOutcome": "...BatchItem claims?:[SyncGrant] no_more?:SyncNoMore logs_off?:bool outlook?",
		"SyncNoMore":  "...BatchItem add_namespace?:any",
		"SyncGrant":   "...Grant steps?:[JobStep] if_overdue?",
	}
	maps.Copy(named, workerShapes)
	return group{name: "sync", about: "One route for a worker. A request carries all that its jobs have ready, and asks for new items.", routes: []route{
		{method: "POST", path: onBoard + "/sync", id: "sync", summary: "Send results, failures, steps, pieces, reports and claims of a worker together",
			handler: handle(syncWorker), answer: "outcome rev:int renew?:Renew parts:[SyncOutcome] ...WorkerAdvice notices?:[Notice]"},
	}, shapes: named}
}

type syncInput struct {
	Parts []syncPart `json:"parts" doc:"Up to 256. Reports run first, and then the others in this order. Each gets its own outcome, so one that is refused leaves the others standing."`

	Next     string `json:"next" doc:"The pattern from which the parts claim."`
	TTL      *int64 `json:"ttl_ms" doc:"How long each new lease lives after each renewal. The default is the namespace's."`
	Attempts uint32 `json:"max_attempts" doc:"Park an item if its attempt has this number or a higher one, and ends without a completion or a refund."`
	Limit    int64  `json:"time_limit_ms" doc:"Each attempt fails this long after its grant, even if you renew the lease."`
	Wait     int64  `json:"wait_ms" doc:"How long to wait in line for an item, at most 600000. The only part must be a claim."`

	Worker *workerState `json:"worker" doc:"Describes your worker, so that the answer can say what it is to do and to tell its user. A request that asks something has no parts."`
}

func (in *syncInput) claimTerms() lease.Request {
	return lease.Request{Next: in.Next, TTLMs: in.TTL, MaxAttempts: in.Attempts, TimeLimitMs: in.Limit, WaitMs: in.Wait,
		RetriesAlone: true, WaitsOnce: true}
}

func (in *syncInput) check(q *request) error {
	ops := 0
	for i := range in.Parts {
		p := &in.Parts[i]
		ops += int(min(p.Claim, lease.MaxBatch))
		if p.Loop == "" {
			ops++
		}
	}
	switch {
	case len(in.Parts) > lease.MaxBatch || ops > maxSyncOps:
		return badRequest("parts", "send the rest in the next request", "a request has at most %d parts, and %d endings, steps and claimed items in all", lease.MaxBatch, maxSyncOps)
	case len(in.Parts) > 0 && q.idempotencyKey == "":
		return badRequest(headerIdempotencyKey, "add it, and repeat the request unchanged until it is answered", "a request with parts needs the header %s", headerIdempotencyKey)
	case len(in.Parts) > 0 && in.Worker != nil && in.Worker.Asks != "": // its refusal would hide the outcomes of the parts
		return badRequest("worker.asks", "ask in a request of its own", "a request that asks for advice has no parts")
	case in.Wait != 0 && (len(in.Parts) != 1 || in.Parts[0].Loop == ""):
		return badRequest("wait_ms", "send the other parts in a request of their own", "a request that waits has one part, which names a loop and claims")
	}
	return nil
}

func syncWorker(q *request, in *syncInput) (jsonform.Object, error) {
	if err := in.check(q); err != nil {
		return nil, err
	}
	for i := range in.Parts {
		in.Parts[i].prepare(q, in)
	}
	// Reports come first, because a later part may end the same attempt with its last report.
	if err := q.sendReports(in.Parts); err != nil {
		return nil, err
	}
	run := q.runParts
	if in.Wait != 0 {
		run = q.awaitItems
	}
	if err := run(in); err != nil {
		return nil, err
	}
	q.addStoredSteps(in.Parts)
	advice, notices, err := q.adviseWorker(in.Worker)
	if err != nil {
		return nil, err
	}
	rows := make([]jsonform.Object, len(in.Parts))
	for i := range in.Parts {
		p := &in.Parts[i]
		rows[i] = p.outcomeJSON(q, in.Worker)
		if in.Worker != nil && p.noMore != nil && len(notices) == 0 { // in an outage, every slot has the same to tell
			notices = in.Worker.passedOver(q.board.Name(), p.Slot, p.noMore)
		}
	}
	o := append(jsonform.Obj("outcome", "ok", "rev", q.board.Rev(), "parts", rows), advice...)
	o.AddSet("notices", jsonform.Each(notices, notice.json))
	return o, nil
}

// sendReports stores the parts that only report.
func (q *request) sendReports(parts []syncPart) error {
	var reporting []*syncPart
	var reports []lease.Report
	for i := range parts {
		if p := &parts[i]; p.Report != nil && p.result == nil {
			reporting, reports = append(reporting, p), append(reports, *p.news)
		}
	}
	if len(reports) == 0 {
		return nil
	}
	results, logsOff, err := lease.SendReportsApart(q.r.Context(), q.board, keynames.BranchSubkey(q.idempotencyKey, "reports"), reports)
	for i, res := range results {
		reporting[i].result, reporting[i].logsOff = res, logsOff
	}
	return err
}

// runParts runs the endings, steps, pieces and claims in one work batch.
func (q *request) runParts(in *syncInput) error {
	var ops []*boardpb.WorkStep
	var riding []lease.Report
	for i := range in.Parts {
		if p := &in.Parts[i]; len(p.ops) > 0 {
			ops = append(ops, p.ops...)
			if p.news != nil {
				riding = append(riding, *p.news)
			}
		}
	}
	if len(ops) == 0 {
		return nil
	}
	if err := q.carry(riding); err != nil {
		return err
	}
	outcomes, err := q.loops.RunAll(q.ctx, q.holder(), ops)
	if err != nil {
		return err
	}
	for i := range in.Parts {
		p := &in.Parts[i]
		p.take(outcomes[:len(p.ops)])
		outcomes = outcomes[len(p.ops):]
	}
	return nil
}

// awaitItems runs the only part, which is a claim that may wait.
func (q *request) awaitItems(in *syncInput) error {
	p := &in.Parts[0]
	if p.result != nil {
		return nil
	}
	who := q.holder()
	who.Loop = p.Loop
	got, err := q.loops.AwaitBatch(q.ctx, who, in.claimTerms(), int(p.Claim))
	p.grants, p.noMore = got.Grants, got.Missing
	if refusal := lease.FinalRefusal(err); refusal != nil {
		p.noMore, err = refusal, nil
	}
	return err
}
