package httpapi

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/problem"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

func claimRoutes() group {
	const one = onBoard + "/claims/{lease}"
	return group{name: "claims", about: "Leases of keys and of queued items. A 200 from a claim means that you hold the lease.", routes: []route{
		{method: "POST", path: onBoard + "/claims", id: "claim", summary: "Claim a key, several keys, or the next item of a queue",
			handler: handle(claim), answer: "...Grant lease? attempt?:int results?:[Grant]"},
		{method: "GET", path: onBoard + "/claims", id: "listClaims", summary: "List held leases, or items in another state",
			handler: handle(listClaims), answer: "rev:int claims:[Claim] has_more?:bool next?"},
		{method: "POST", path: onBoard + "/claims/ended", id: "listEndedClaims", summary: "Ask which of your leases were taken from you; this changes nothing",
			handler: handle(listEnded), answer: "rev:int ended:[EndedClaim]"},
		{method: "POST", path: one + "/heartbeat", id: "renewClaim", summary: "Renew a lease",
			handler: handle(renewClaim), answer: "Result"},
		{method: "POST", path: one + "/complete", id: "completeClaim", summary: "Store a result and mark the item as done, and optionally claim the next",
			handler: handle(completeClaim), answer: "...Result claim?:NextClaim renew?:Renew"},
		{method: "POST", path: one + "/fail", id: "failClaim", summary: "Give an item back with a reason, or park it",
			handler: handle(failClaim), answer: "Result"},
		{method: "POST", path: one + "/failed-files", id: "keepFailedFiles", summary: "Keep the files of an attempt that fails or has failed, as KEY@failed",
			handler: handle(keepFailedFiles), answer: "Result"},
		{method: "POST", path: one + "/release", id: "releaseClaim", summary: "Give a lease back",
			handler: handle(releaseClaim), answer: "Result"},
	}, shapes: map[string]string{
		"Grant":      "...Result loop lease attempt:int input?:any input_gone?:bool no_steps?:bool value_is_input?:bool renew?:Renew",
		"Renew":      "leases:[string] ttl_ms:int",
		"NextClaim":  "...Grant loop? lease? attempt?:int",
		"EndedClaim": "lease ...Ended",
		"Claim":      "...Lease lease?",
	}}
}

func claim(q *request, in *struct {
	inLoop
	Key      string   `json:"key" doc:"The key to claim. Give exactly one of key, keys and next."`
	Keys     []string `json:"keys" doc:"Up to 64 keys, granted all or none. The answer has their leases in results."`
	Next     string   `json:"next" doc:"A pattern whose most urgent ready item is claimed."`
	TTL      *int64   `json:"ttl_ms" doc:"How long the lease lives after each renewal. The default is the namespace's."`
	Wait     int64    `json:"wait_ms" doc:"How long to wait in line, at most 600000."`
	Takeover bool     `json:"takeover" doc:"End a lease that another loop of yours has on the key."`
	Attempts uint32   `json:"max_attempts" doc:"Park the item if this attempt has this number or a higher one, and ends without a completion or a refund."`
	Limit    int64    `json:"time_limit_ms" doc:"The attempt fails this long after the grant, even if you renew the lease."`
	BodyLoop string   `json:"loop" doc:"The same as the parameter. A claim without a loop or agent name gets a loop of its own."`
	Process  *process `json:"process" doc:"Where you run, for the loop that this claim opens."`
}) (jsonform.Object, error) {
	who, err := q.claimant(in.inLoop, in.BodyLoop, in.Process)
	if err != nil {
		return nil, err
	}
	grants, res, err := q.loops.Claim(q.ctx, who,
		lease.Request{Key: in.Key, Keys: in.Keys, Next: in.Next, TTLMs: in.TTL, WaitMs: in.Wait, Takeover: in.Takeover, MaxAttempts: in.Attempts,
			TimeLimitMs: in.Limit})
	switch {
	case err != nil:
		return nil, err
	case len(grants) == 0:
		return nil, refuse(res)
	case len(in.Keys) == 0:
		return q.grantJSON(grants[0]), nil
	}
	// Several keys were claimed. Replace the plain results by the full grants.
	o := slices.DeleteFunc(jsonform.Result(res), func(f jsonform.Field) bool { return f.Name == "results" })
	return append(o, jsonform.Obj("loop", grants[0].Handle.Loop, "results", jsonform.Each(grants, q.grantJSON))...), nil
}

// claimant describes the caller of a claim to package lease. A claim may name its loop in the body too.
func (q *request) claimant(in inLoop, bodyLoop string, p *process) (lease.Caller, error) {
	if in.Loop != "" && bodyLoop != "" {
		return lease.Caller{}, badRequest("loop", "name it once", "both the URL and the body name a loop")
	}
	who := q.who(inLoop{Loop: cmp.Or(in.Loop, bodyLoop)})
	if who.Loop != "" && p != nil {
		return lease.Caller{}, badRequest("process", "send it with POST /loops instead", "a loop names its process when it is opened")
	}
	who.Process = p.message()
	return who, nil
}

func (q *request) grantJSON(g lease.Grant) jsonform.Object {
	o := append(jsonform.Result(g.Result), jsonform.Obj("loop", g.Handle.Loop, "lease", g.Handle.String(), "attempt", g.Attempt)...)
	o.AddSet("input", jsonform.Raw(g.Input))
	o.AddSet("input_gone", g.InputGone)
	o.AddSet("no_steps", g.Result.NoSteps)
	if q.r.Header.Get(headerLeanGrants) == "true" {
		return q.lean.add(g, o)
	}
	return o
}

// itemPage is embedded in the input of a listing of items.
type itemPage struct {
	reading
	Limit uint32 `query:"limit" doc:"The most rows in the page, up to 1000."`
	After string `query:"after" doc:"The next of the previous page."`
}

func listClaims(q *request, in *struct {
	itemPage
	Pattern     string   `query:"pattern" doc:"The default is every leased namespace."`
	States      []string `query:"state" enum:"held free parked cancelled done" doc:"The default is held."`
	Status      []string `query:"status" enum:"ready delayed blocked cancelled outdated" doc:"Only items with this status. outdated stands alone, and lists the items that wait to be redone or accepted."`
	Holder      string   `query:"holder" doc:"Only what this principal holds or has completed."`
	MinAttempts uint32   `query:"min_attempts" doc:"Only items that were granted at least this often."`
	Reclaimable bool     `query:"reclaimable" doc:"Only leases that ran out, the oldest first."`
	Expiring    int64    `query:"expiring_within_ms" doc:"Only leases with at most this much time left."`
}) (jsonform.Object, error) {
	query := &wirepb.LeasesQuery{Pattern: in.Pattern, Holder: in.Holder, Reclaimable: in.Reclaimable, ExpiringWithinMs: in.Expiring,
		Limit: in.Limit, After: in.After}
	if slices.Contains(in.Status, "outdated") {
		if len(in.Status) > 1 {
			return nil, badRequest("status", "send a request for each", "outdated cannot be combined with another status")
		}
		query.Outdated, in.Status = true, nil
		if len(in.States) == 0 {
			in.States = []string{"free", "parked", "done"}
		}
	}
	// The board selects by state. The statuses ready, delayed and blocked all have the state free, and are filtered below.
	if len(in.Status) > 0 && len(in.States) == 0 && !in.Reclaimable {
		for _, status := range in.Status {
			if status != "cancelled" {
				status = "free"
			}
			in.States = append(in.States, status)
		}
	}
	for _, state := range in.States {
		if state == "cancelled" {
			state = "parked" // the board gives both the same state
		}
		query.States = append(query.States, boardpb.LeaseState(boardpb.LeaseState_value["LEASE_STATE_"+strings.ToUpper(state)]))
	}
	query.States = slices.Compact(slices.Sorted(slices.Values(query.States)))
	page, read, err := q.board.Leases(q.ctx, query, q.readOptions(in.reading))
	if err != nil {
		return nil, err
	}
	rows := slices.DeleteFunc(page.Leases, func(row *wirepb.LeaseRow) bool {
		status := row.Lease.Status().Word()
		// Of parked and cancelled items, drop the kind that the caller has not asked for.
		if row.Lease.State == boardpb.LeaseState_LEASE_STATE_PARKED && !slices.Contains(in.States, status) {
			return true
		}
		return row.Lease.Attempts < in.MinAttempts || len(in.Status) > 0 && !slices.Contains(in.Status, status)
	})
	o := jsonform.Obj("rev", read.Rev, "claims", jsonform.Each(rows, q.claimJSON))
	o.AddSet("has_more", page.Next != "")
	o.AddSet("next", page.Next)
	return o, nil
}

// claimJSON adds the handle to the caller's own leases, so that a caller that has lost a handle can go on. The locks of phases
// and paths, whose keys have a colon, get no handle here.
func (q *request) claimJSON(row *wirepb.LeaseRow) jsonform.Object {
	o := jsonform.Lease(row)
	l, me := row.Lease, q.caller.Actor
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD && l.Owner == cmp.Or(me.GetActingFor(), me.GetPrincipal()) && !strings.Contains(l.Key, ":") {
		o.Add("lease", lease.HandleOf(q.board, l).String())
	}
	return o
}

// claimsJSON is claimJSON for bare records that were read at a board time.
func (q *request) claimsJSON(leases []*boardpb.Lease, tMs int64) []jsonform.Object {
	return jsonform.Each(leases, func(l *boardpb.Lease) jsonform.Object { return q.claimJSON(jsonform.LeaseAt(l, tMs)) })
}

// onClaim is embedded in the input of the routes of one lease.
type onClaim struct {
	Handle string `path:"lease" doc:"The lease of a claim's answer."`
}

// write parses the handle, attaches the attempt's last report if there is one, and answers with the
// result of send.
func (in onClaim) write(q *request, last *report, send func(lease.Caller, lease.Handle) (*boardpb.Result, error)) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	if err := q.attachReports([]lease.Handle{*h}, []*report{last}); err != nil {
		return nil, err
	}
	return written(send(q.holder(), *h))
}

// holder describes the caller to package lease, for a request that names leases. It needs no loop,
// because each handle names its own.
func (q *request) holder() lease.Caller {
	return lease.Caller{Client: q.caller.Client, Board: q.board.Name(), Bound: q.board, Key: q.idempotencyKey}
}

func renewClaim(q *request, in *struct {
	onClaim
	Extend *int64 `json:"extend_ms" doc:"How long the lease lives from now. The default is its ttl_ms."`
}) (jsonform.Object, error) {
	return in.write(q, nil, func(who lease.Caller, h lease.Handle) (*boardpb.Result, error) {
		return q.loops.Heartbeat(q.ctx, who, h, in.Extend)
	})
}

// completion, failure and release are the ways to end a lease, alone or in a batch.
type (
	completion struct {
		Result      jsonform.Raw     `json:"result" doc:"Any JSON value."`
		ResultsKey  string           `json:"results_key" doc:"An owned key of yours for the result. The default is the item's key."`
		Cites       []string         `json:"cites" doc:"References to what the result rests on."`
		Attachments jsonform.Uploads `json:"attachments" doc:"The files of the result, each as POST /uploads gave it."`
		lastReport
	}
	failure struct {
		Reason      string       `json:"reason" doc:"The next claimant is told this. The first 512 bytes are kept."`
		RetryAfter  *int64       `json:"retry_after_ms" doc:"How long nobody can claim the item."`
		RetryHeader jsonform.Raw `json:"retry_after" doc:"Instead of retry_after_ms: the seconds or the date of a provider's header Retry-After."`
		Park        bool         `json:"park" doc:"Take the item out of the queue until somebody retries it."`
		FailedWait  string       `json:"failed_wait" doc:"The wait whose failure has ended your job. A retry then repeats it, even if the job has stored steps meanwhile."`
		KeepsOutput bool         `json:"keeps_output" doc:"This host has the output of the job, so the next attempt waits for its workers for up to an hour."`
		Kind        string       `json:"kind" enum:"crash check time_limit" doc:"The job was killed, its finished work was rejected, or you stopped it at its time limit. Leave it out for any other failure. retry_for_ms gives crash and check no extra tries."`
		lastReport
	}
	release struct {
		Refund      bool         `json:"refund" doc:"Do not count this claim as an attempt."`
		RetryAfter  int64        `json:"retry_after_ms" doc:"How long nobody can claim the item. With it, this claim never counts as an attempt."`
		RetryHeader jsonform.Raw `json:"retry_after" doc:"Instead of retry_after_ms: the seconds or the date of a provider's header Retry-After."`
		Pause       int64        `json:"pause_worker_ms" doc:"How long your worker gets no item. This claim does not count as an attempt. Without a worker, the item waits instead."`
		PauseHeader jsonform.Raw `json:"pause_worker" doc:"Instead of pause_worker_ms: the seconds or the date of Retry-After, where 0 means a second."`
		KeepsOutput bool         `json:"keeps_output" doc:"With a delay: this host has the output of the job, so the item waits for its workers for up to an hour."`
		NeedsJob    bool         `json:"needs_job" doc:"After a claim with finish_only: the kept output is of no use, so the item waits for its budget."`
		DiskLimit   string       `json:"disk_limit" enum:"names case unicode" doc:"Why your disk cannot hold the item's files: it forbids a name, or takes two letter cases or Unicode forms for one. The item goes to workers without that limit, and uses no attempt. Without a worker, it waits for retry_after_ms instead, by default a minute."`
		Reason      string       `json:"reason" doc:"Why the item goes back. The first 512 bytes are kept."`
		lastReport
	}
)

func (in completion) op() *boardpb.Complete {
	return &boardpb.Complete{Result: in.Result, ResultsKey: in.ResultsKey, Cites: in.Cites, Attachments: in.Attachments.Messages()}
}

func (in failure) op() (*boardpb.Fail, error) {
	kind, known := jsonform.FailureKind(in.Kind)
	if !known {
		return nil, badRequest("kind", "use crash, check or time_limit, or leave it out", "%q is no kind of failure", in.Kind)
	}
	const leastDelayMs = 0 // a failure takes a header that asks for no delay at its word
	ms, err := delayMs("retry_after", in.RetryHeader, *cmp.Or(in.RetryAfter, new(int64)), leastDelayMs)
	return &boardpb.Fail{Reason: in.Reason, RetryAfterMs: ms, Park: in.Park, Kind: kind, KeepsOutput: in.KeepsOutput, FailedWait: in.FailedWait}, err
}

func (in release) op() (*boardpb.Release, error) {
	limit, known := jsonform.DiskLimit(in.DiskLimit)
	if !known {
		return nil, badRequest("disk_limit", "use names, case or unicode, or leave it out", "%q is no limit of a disk", in.DiskLimit)
	}
	const leastDelayMs, leastPauseMs = 1, 1000 // these stand in for a header that asks for no delay
	ms, err := delayMs("retry_after", in.RetryHeader, in.RetryAfter, leastDelayMs)
	if in.DiskLimit != "" { // a holder that is no worker would get the item again at once
		ms = cmp.Or(ms, 60_000)
	}
	pauseMs, pauseErr := delayMs("pause_worker", in.PauseHeader, in.Pause, leastPauseMs)
	return &boardpb.Release{Refund: in.Refund && ms == 0 && pauseMs == 0, RetryAfterMs: ms, PauseWorkerMs: pauseMs, Reason: in.Reason,
		KeepsOutput: in.KeepsOutput, NeedsJob: in.NeedsJob, DiskLimit: limit}, cmp.Or(err, pauseErr)
}

// delayMs reads a time that is given either as in the header Retry-After, or in milliseconds.
// forZero stands in for a header that asks for no delay.
func delayMs(field string, header jsonform.Raw, ms, forZero int64) (int64, error) {
	text := string(header)
	if text == "" || text == "null" {
		return ms, nil
	}
	_ = json.Unmarshal(header, &text) // this unquotes a JSON string; for a number it fails, and text stays as it is
	d, err := units.ParseDelay(text)
	if err != nil || ms != 0 {
		return 0, badRequest(field, `write it as 30 or "Wed, 21 Oct 2026 07:28:00 GMT"`, "%s is neither seconds nor an HTTP date, or stands beside %[1]s_ms", field)
	}
	return cmp.Or(d.Milliseconds(), forZero), nil
}

func completeClaim(q *request, in *struct {
	onClaim
	completion
	Next     string `json:"next" doc:"A pattern whose next item is claimed in the same commit. You hold one if the answer's claim has a lease."`
	TTL      *int64 `json:"ttl_ms" doc:"The ttl_ms of that claim."`
	Attempts uint32 `json:"max_attempts" doc:"The max_attempts of that claim."`
	Limit    int64  `json:"time_limit_ms" doc:"The time_limit_ms of that claim."`
}) (jsonform.Object, error) {
	if in.TTL != nil && in.Next == "" {
		return nil, badRequest("ttl_ms", "name a pattern in next", "ttl_ms is for the claim of the next item")
	}
	if in.Attempts != 0 && in.Next == "" {
		return nil, badRequest("max_attempts", "name a pattern in next", "max_attempts is for the claim of the next item")
	}
	if in.Limit != 0 && in.Next == "" {
		return nil, badRequest("time_limit_ms", "name a pattern in next", "time_limit_ms is for the claim of the next item")
	}
	var done lease.Completed
	o, err := in.write(q, in.Report, func(who lease.Caller, h lease.Handle) (_ *boardpb.Result, err error) {
		op := in.op()
		if in.Next == "" {
			return q.loops.Complete(q.ctx, who, h, op)
		}
		op.Next = &boardpb.ClaimNext{Pattern: in.Next, DurationMs: in.TTL, MaxAttempts: in.Attempts, TimeLimitMs: in.Limit}
		done, err = q.loops.CompleteAndClaimNext(q.ctx, who, h, op)
		return done.Result, err
	})
	switch {
	case err != nil:
		return nil, err
	case len(done.Grants) > 0:
		o.Add("claim", q.grantJSON(done.Grants[0]))
	case done.Claim.GetCode() != boardpb.Code_CODE_UNSPECIFIED:
		o.Add("claim", problem.Part(done.Claim))
	case done.Claim != nil:
		o.Add("claim", jsonform.Result(done.Claim))
	}
	return o, nil
}

func failClaim(q *request, in *struct {
	onClaim
	failure
}) (jsonform.Object, error) {
	return in.write(q, in.Report, func(who lease.Caller, h lease.Handle) (*boardpb.Result, error) {
		op, err := in.op()
		if err != nil {
			return nil, err
		}
		return q.loops.Fail(q.ctx, who, h, op)
	})
}

// loneRelease is a release outside a batch.
type loneRelease struct {
	release
	IgnoreClaimLimit bool `json:"ignore_claim_limit" doc:"Count this attempt, but do not park the item for the claim's max_attempts. That of the namespace still applies."`
}

func (in loneRelease) op() (*boardpb.Release, error) {
	op, err := in.release.op()
	if err != nil {
		return nil, err
	}
	countsAsAttempt := !in.Refund && op.RetryAfterMs == 0 && op.PauseWorkerMs == 0
	op.IgnoreClaimLimit = in.IgnoreClaimLimit && countsAsAttempt
	return op, nil
}

func releaseClaim(q *request, in *struct {
	onClaim
	loneRelease
}) (jsonform.Object, error) {
	return in.write(q, in.Report, func(who lease.Caller, h lease.Handle) (*boardpb.Result, error) {
		op, err := in.op()
		if err != nil {
			return nil, err
		}
		return q.loops.ReleaseWith(q.ctx, who, h, op)
	})
}
