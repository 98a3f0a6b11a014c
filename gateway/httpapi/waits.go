package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/hint"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

func waitRoutes() group {
	const items = " items:[AwaitedItem] next?"
	return group{name: "waits", about: "A job waits for other items, a person or the clock, and holds no lease meanwhile.", routes: []route{
		{method: "POST", path: onBoard + "/claims/{lease}/wait", id: "waitFor", summary: "Get the results of other items, or sleep; 202 if your job must end and will run again",
			handler: handle(waitFor), answer: "suspended:bool key wait:JobWait" + items, accepted: "suspended:bool key name"},
		{method: "GET", path: onBoard + "/claims/{lease}/wait", id: "getClaimWait", summary: "Read a page of the results of your wait; 409 if the lease has ended",
			handler: handle(getClaimWait), answer: "key wait:JobWait" + items},
		{method: "GET", path: onBoard + "/waits/{key...}", id: "getWaits", summary: "Read the waits, parents or children of any item",
			handler: handle(getWaits), answer: "key waits:[JobWait] parents:[string]" + items},
		{method: "GET", path: onBoard + "/asked", id: "listAsked", summary: "List the questions and other assigned items for which a job waits",
			handler: handle(listAsked), answer: items},
		{method: "POST", path: onBoard + "/items/answer", id: "answerItem", summary: "Complete an item that is assigned to you; a message says if no job is going to use the answer",
			handler: handle(answerItem), answer: "Result"},
	}, shapes: shapes{
		"JobWait": "name state sleep?:bool any?:bool patterns?:[string] pending:int done:int failed:int since:time ends_in_ms?:int failure?",
		"AwaitedItem": `key status parent? input?:any input_ref? input_files?:int result?:any result_ref? by? for? reason? reason_line? unreadable? attachments?:[Attachment]
			mark?:MarkedRef child?:bool question?:bool unawaited?:bool note? posted?:time`,
	}}
}

type newWait struct {
	onClaim
	Name    string    `json:"name" required:"true" doc:"A later attempt finds the wait by this name. Up to 256 bytes, without control characters."`
	Keys    oneOrMore `json:"keys" doc:"The keys and patterns of the items to wait for, in any order."`
	Timeout *millis   `json:"timeout_ms" doc:"How long to wait for them, from the first request in any attempt. The default is no limit. With one, a key that is no item yet is awaited too, such as that of a signal."`
	Partial bool      `json:"partial" doc:"Answer 200 even if items are parked, cancelled, invalidated, missing or late. Otherwise that is a 409 with the field wait_failed."`
	Any     bool      `json:"any" doc:"End the wait at the first result. The answer then has that item alone. Such a wait fails only if no item has a result."`
	Sleep   *millis   `json:"sleep_ms" doc:"Instead of keys: wait for this long, from the first request in any attempt."`

	Counts countsByName `json:"counts" doc:"Totals of this attempt, as in a report. They are stored in the same commit."`
	risingNames
}

func (in *newWait) command(h *lease.Handle) (*boardpb.Command, error) {
	sleeps := in.Sleep != nil
	hasOptions := in.Timeout != nil || in.Partial || in.Any
	switch {
	case sleeps == (in.Keys != nil): // both or neither
		return nil, badRequest("keys", `send {"name":…,"keys":[…]}, perhaps with timeout_ms, or {"name":…,"sleep_ms":…}`, "a wait has either keys or sleep_ms")
	case sleeps && hasOptions:
		return nil, badRequest("sleep_ms", "leave them out", "timeout_ms, partial and any do not apply to a sleep")
	}
	op := &boardpb.WaitFor{Key: h.Key, Generation: h.Generation, Name: in.Name, Items: slices.Compact(slices.Sorted(slices.Values(in.Keys))),
		Sleep: sleeps, Partial: in.Partial, Any: in.Any}
	if limit := cmp.Or(in.Sleep, in.Timeout); limit != nil {
		op.TimeoutMs = new(int64(min(*limit, math.MaxInt64)))
	}
	totals, err := parseCounts(in.Counts, in.Rising)
	return &boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: op}, WithReport: attemptinfo.CountsReport(h.Ref(), totals)}, err
}

func waitFor(q *request, in *newWait) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	cmd, err := in.command(h)
	if err != nil {
		return nil, err
	}
	res, err := q.loops.Do(q.ctx, q.holder(), *h, cmd)
	if _, err := written(res, err); err != nil {
		return nil, err
	}
	if res.Field == leaseinfo.FieldSuspended {
		q.status = http.StatusAccepted
		return jsonform.Suspended(h.Key, in.Name), nil
	}
	page, err := q.readOwnWait(inprocess.Patient(q.ctx), h, in.Name, awaitedPage{})
	if err != nil {
		return nil, err
	}
	if failure := page.Waits[0].Failure; failure != "" && !in.Partial {
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: h.Key, Field: "wait_failed", Message: failure,
			Hint: `fail your item with "park":true and this wait's name in "failed_wait", or send "partial":true to go on without those results`})
	}
	return append(jsonform.Obj("suspended", false), ownWaitJSON(h, page)...), nil
}

type awaitedPage struct {
	After string `query:"after" doc:"The value of next on the previous page."`
	Limit uint32 `query:"limit" doc:"The default and the most is 1,000. A page also ends at 1 MiB."`
}

// readOwnWait reads a page of the results that the job with the lease h has waited for. It refuses unless
// the wait is over and the job may read every result on the page.
func (q *request) readOwnWait(ctx context.Context, h *lease.Handle, name string, at awaitedPage) (*wirepb.WaitsAnswer, error) {
	page, _, err := q.board.Waits(ctx, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ITEMS, Key: h.Key, Generation: h.Generation, Name: name,
		After: at.After, Limit: at.Limit}, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if len(page.GetWaits()) == 0 || page.Waits[0].Wait.GetState() != boardpb.JobWait_STATE_OVER {
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: h.Key, Field: "name",
			Message: fmt.Sprintf("%s has no wait %.256q that is over", h.Key, name), Hint: "POST the wait to this route first"})
	}
	for _, row := range page.Items {
		if row.Unreadable != "" {
			return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: h.Key, Field: "unreadable",
				Message: fmt.Sprintf("the wait %q cannot use %s: %s", name, row.Key, row.Unreadable),
				Hint:    `fail your item with "park":true, because the job must not go on without that result`})
		}
	}
	return page, nil
}

func ownWaitJSON(h *lease.Handle, page *wirepb.WaitsAnswer) jsonform.Object {
	return append(jsonform.Obj("key", h.Key, "wait", jsonform.JobWait(page.Waits[0])), jsonform.Asked(page)...)
}

func getClaimWait(q *request, in *struct {
	onClaim
	Name string `query:"name" required:"true" doc:"The name of a wait that is over. Its items come in the order of their keys."`
	awaitedPage
}) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	page, err := q.readOwnWait(q.ctx, h, in.Name, in.awaitedPage)
	if err != nil {
		return nil, err
	}
	return ownWaitJSON(h, page), nil
}

func isFalse(flag *bool) bool { return flag != nil && !*flag }

func getWaits(q *request, in *struct {
	Key      string `path:"key" doc:"The item."`
	Name     string `query:"name" doc:"Only this wait, with its items."`
	Children bool   `query:"children" doc:"List the children of the item instead."`
	Values   *bool  `query:"values" doc:"With false, the items come without their inputs and results."`
	Done     *bool  `query:"done" doc:"With false, the items that are done are left out."`
	awaitedPage
}) (jsonform.Object, error) {
	query := &wirepb.WaitsQuery{Key: in.Key, Name: in.Name, After: in.After, Limit: in.Limit, WithoutValues: isFalse(in.Values), WithoutDone: isFalse(in.Done)}
	switch {
	case in.Children && in.Name != "":
		return nil, badRequest("children", "send a request for each", "one request lists either the children or the items of a wait")
	case in.Children:
		query.List = wirepb.WaitsQuery_LIST_CHILDREN
	case in.Name != "":
		query.List = wirepb.WaitsQuery_LIST_ITEMS
	}
	page, _, err := q.board.Waits(q.ctx, query, client.ReadOptions{})
	return jsonform.Waits(in.Key, page), err
}

func listAsked(q *request, in *struct {
	Values *bool `query:"values" doc:"With false, the items come without their inputs."`
	All    bool  `query:"all" doc:"Also list the open questions for which no job waits now. They are unawaited, and have a note if no job is going to use an answer."`
	awaitedPage
}) (jsonform.Object, error) {
	query := &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ASKED, All: in.All, After: in.After, Limit: in.Limit, WithoutValues: isFalse(in.Values)}
	page, _, err := q.board.Waits(q.ctx, query, client.ReadOptions{})
	return jsonform.Asked(page), err
}

func answerItem(q *request, in *struct {
	Key   string       `json:"key" required:"true" doc:"An item that was posted for you. Give its input_ref instead, and the answer is refused if the question has changed."`
	Value jsonform.Raw `json:"value" required:"true" doc:"Any JSON value. Sending the same one again changes nothing."`
}) (jsonform.Object, error) {
	res, err := q.board.Answer(inprocess.Patient(q.r.Context()), in.Key, in.Value)
	if err == nil {
		res.Hint = hint.HTTPFor(res.Hint, res.HintWording)
	}
	return written(res, err)
}
