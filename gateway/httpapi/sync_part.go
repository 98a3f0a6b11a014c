package httpapi

import (
	"raftboard/client/jsonform"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/problem"
	wirepb "raftboard/transport/pb"
)

// A syncPart is one thing that a job has ready. Its members and its outcome are those of the route that does the same alone.
type syncPart struct {
	Lease    string       `json:"lease" doc:"The lease of a claim's answer. Give exactly one of complete, fail, release, steps, emit and report with it."`
	Complete *completion  `json:"complete" doc:"Store a result and mark the item as done."`
	Fail     *failure     `json:"fail" doc:"Give the item back with a reason, or park it."`
	Release  *loneRelease `json:"release" doc:"Give the lease back, or postpone the item."`
	Steps    *stepChanges `json:"steps" doc:"Store and forget steps of the item."`
	Emit     []piece      `json:"emit" doc:"Send pieces of output to the item's readers: up to 1,024, with 512 KiB together."`
	Report   *report      `json:"report" doc:"Tell how the attempt is going. Its lease may have ended."`

	Loop  string `json:"loop" doc:"Instead of a lease: the loop of an idle slot, for which the part only claims."`
	Claim uint32 `json:"claim" doc:"How many items to claim, at most 256: for the loop, or after an ending for the loop of its lease. A retried item comes alone."`

	Slot    *uint32 `json:"slot" doc:"With claim: the number of the slot, for a notice about it."`
	Attempt uint32  `json:"attempt" doc:"With fail and worker: the attempt of the grant. A failure without a delay then gets the usual pause, and the outcome has an outlook."`
	OfBatch bool    `json:"of_batch" doc:"With attempt: the whole batch has failed, so the outlook speaks of all its items."`

	ops  []*boardpb.WorkStep // none if the part was refused, or only reports
	news *lease.Report

	result  *boardpb.Result // of all but the claim
	logsOff bool
	grants  []lease.Grant
	steps   []*wirepb.StepsAnswer // for each grant, or nil if the worker must read them
	noMore  *boardpb.Result       // why there are fewer grants than were asked for
}

func (p *syncPart) refuse(err error) { p.result, p.ops, p.news = resultOf(err), nil, nil }

// prepare works out the part's operations, or refuses it.
func (p *syncPart) prepare(q *request, in *syncInput) {
	if p.result != nil { // it could not be decoded
		return
	}
	if err := p.parse(q, in); err != nil {
		p.refuse(err)
	}
}

func (p *syncPart) check(in *syncInput) error {
	given := 0
	for _, is := range [...]bool{p.Complete != nil, p.Fail != nil, p.Release != nil, p.Steps != nil, p.Emit != nil, p.Report != nil} {
		if is {
			given++
		}
	}
	namesLoop := p.Loop != "" && p.Lease == "" && given == 0
	onlyClaims := namesLoop && p.Claim > 0
	namesLease := p.Loop == "" && p.Lease != "" && given == 1
	switch {
	case !onlyClaims && !namesLease:
		return badRequest("parts", `write it as {"lease":…,"complete":{"result":…}} or {"loop":…,"claim":1}`,
			"a part needs a lease and one of complete, fail, release, steps, emit and report, or else a loop and a claim")
	case p.Claim == 0:
		return nil
	case p.Steps != nil || p.Emit != nil || p.Report != nil:
		return badRequest("claim", "claim with the ending of the lease", "a part that keeps its lease claims nothing")
	case p.Claim > lease.MaxBatch:
		return badRequest("claim", "ask for fewer", "a part claims at most %d items, not %d", lease.MaxBatch, p.Claim)
	case in.Next == "":
		return badRequest("next", "name a pattern such as claims/* in next", "a claim needs to know which items to claim")
	}
	return nil
}

func (p *syncPart) parse(q *request, in *syncInput) error {
	if err := p.check(in); err != nil {
		return err
	}
	if p.Loop != "" {
		p.ops = in.claimTerms().Steps(p.Loop, int(p.Claim))
		return nil
	}
	h, err := q.parseLeaseIn("lease", p.Lease)
	switch {
	case err != nil:
		return err
	case p.Report != nil:
		return p.setNews(q.parseReport("report.", h, p.Report))
	case p.Steps != nil:
		return p.parseSteps(h)
	case p.Emit != nil:
		p.ops = []*boardpb.WorkStep{{Loop: h.Loop, Op: &boardpb.WorkStep_Emit{Emit: emitOf(h, p.Emit)}}}
		return nil
	}
	return p.parseEnding(q, in, h)
}

// setNews refuses a log, because what that adds depends on when a copy of the request arrives.
func (p *syncPart) setNews(news lease.Report, err error) error {
	if news.Log != "" {
		return badRequest("report.log", "send it in output, with its offset", "sync takes no log, because a repeated request would add it again")
	}
	p.news = &news
	return err
}

func (p *syncPart) parseSteps(h lease.Handle) error {
	totals, err := parseCounts(p.Steps.Counts, p.Steps.Rising)
	if spent := attemptinfo.CountsReport(h.Ref(), totals); spent != nil {
		p.news = &lease.Report{News: spent.Attempts[0]}
	}
	p.ops = []*boardpb.WorkStep{{Loop: h.Loop, Op: &boardpb.WorkStep_StoreSteps{StoreSteps: p.Steps.op(h)}}}
	return err
}

func (p *syncPart) parseEnding(q *request, in *syncInput, h lease.Handle) (err error) {
	e := lease.Ending{Handle: h}
	var last *report
	switch {
	case p.Complete != nil:
		e.Complete, last = p.Complete.op(), p.Complete.Report
	case p.Fail != nil:
		last = p.Fail.Report
		e.Fail, err = p.failure(in.Worker)
	default:
		last = p.Release.Report
		e.Release, err = p.Release.op()
	}
	if err != nil {
		return err
	}
	p.ops = []*boardpb.WorkStep{e.Step()}
	if p.Claim > 0 {
		claims := in.claimTerms().Steps(h.Loop, int(p.Claim))
		if e.Complete != nil && p.Claim == 1 { // the board does these two at the cost of one, and claims nothing after a refusal
			e.Complete.Next = claims[0].GetClaimNext()
		} else {
			p.ops = append(p.ops, claims...)
		}
	}
	if last != nil {
		return p.setNews(q.parseLastReport(h, last))
	}
	return nil
}

func (p *syncPart) failure(w *workerState) (*boardpb.Fail, error) {
	op, err := p.Fail.op()
	if err != nil {
		return nil, err
	}
	namesDelay := p.Fail.RetryAfter != nil || len(p.Fail.RetryHeader) > 0
	if p.isAdvised(w) && !namesDelay && !op.Park {
		op.RetryAfterMs = w.defaultPauseMs(p.Attempt)
	}
	return op, nil
}

// isAdvised tells whether the part is a failure whose pause and outlook are left to the server.
func (p *syncPart) isAdvised(w *workerState) bool { return p.Fail != nil && p.Attempt > 0 && w != nil }

// take notes the outcomes of the part's operations.
func (p *syncPart) take(outcomes []lease.Outcome) {
	if len(outcomes) == 0 {
		return
	}
	got := lease.BatchOf(outcomes)
	p.result, p.grants, p.noMore = outcomes[0].Result, got.Grants, got.Missing
}

func (p *syncPart) outcomeJSON(q *request, w *workerState) (o jsonform.Object) {
	if p.result != nil {
		o = problem.Item(q.call(), p.result)
	} else {
		o.Add("outcome", "ok")
	}
	o.AddSet("logs_off", p.logsOff)
	if p.isAdvised(w) && p.result.GetOutcome() == boardpb.Outcome_OUTCOME_OK {
		o.Add("outlook", w.outlook(q.board.Name(), p.Attempt, p.ops[0].GetFail(), p.result, p.OfBatch))
	}
	claims := make([]jsonform.Object, len(p.grants))
	for i, g := range p.grants {
		claims[i] = q.grantJSON(g)
		if w != nil && g.Result.TimeLimitInMs > 0 {
			claims[i].AddSet("if_overdue", w.overdue(g.Attempt))
		}
		if p.steps != nil && p.steps[i] != nil {
			claims[i].Add("steps", jsonform.Steps(g.Handle.Key, p.steps[i]).Get("steps"))
		}
	}
	o.AddSet("claims", claims)
	if p.noMore != nil {
		call := q.call()
		namespace := q.explainUndeclared(&call, p.noMore)
		noMore := problem.Item(call, p.noMore)
		noMore.AddSet("add_namespace", namespace)
		o.Add("no_more", noMore)
	}
	return o
}
