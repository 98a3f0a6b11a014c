package httpapi

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

func queueRoutes() group {
	const requeued = "...Result count:int changed?:int skipped?:int dry_run?:bool " + listingShape
	const steered = "outcome changed:int dependents?:int held?:int forbidden?:int skipped?:int dry_run?:bool replayed?:bool " + listingShape
	const files = " attachments?:[Attachment] input_attachments?:[Attachment] input_ref?"
	const marks = " input_mark?:MarkedRef result_mark?:MarkedRef input_warnings?:[string] input_gaps?:InputGaps" +
		" standing? moot?:bool incomplete?:bool repeated_step? result_warnings?:[string]"
	return group{name: "queue", about: "Posting work, and looking after it.", routes: []route{
		{method: "POST", path: onBoard + "/items", id: "postItems", summary: "Post one item, or up to 256 at once",
			handler: handle(postAndAwait), posts: true, answer: "...AwaitedResult ...Result rows:int posted:int existing:int different:int restored?:int keys?:[string]"},
		{method: "POST", path: onBoard + "/items/release", id: "releaseItems", summary: "Take items from their holders",
			handler: handle(releaseItems), answer: requeued},
		{method: "POST", path: onBoard + "/items/retry", id: "retryItems", summary: "Put the parked items back into the queue, or those of another status",
			handler: handle(retryItems), answer: requeued + " held?:int forbidden?:int dependents?:int outdated?:int outdated_keys?:[string] withdrawn?:int hint?"},
		{method: "POST", path: onBoard + "/items/cancel", id: "cancelItems", summary: "Withdraw unfinished items, and stop their holders",
			handler: handle(cancelItems), answer: steered + " children?:int children_left?:int children_left_keys?:[string] children_unknown?:bool"},
		{method: "POST", path: onBoard + "/items/edit", id: "editItems", summary: "Change items that nobody holds",
			handler: handle(editItems), answer: steered + " done?:int hint?"},
		{method: "POST", path: onBoard + "/items/accept", id: "acceptItems", summary: "Use outdated results as they are, and let items run that lack input",
			handler: handle(acceptItems), answer: steered},
		{method: "GET", path: onBoard + "/queues", id: "listQueueRules", summary: "List the rules of queues, with the counts of their items",
			handler: handle(listRules), answer: "rev:int rules:[Rule] versioned?:bool"},
		{method: "GET", path: onBoard + "/queues/groups", id: "listQueueGroups", summary: "List the groups of a rule with limits for each, with what they have spent",
			handler: handle(listGroups), answer: "rev:int groups:[Rule] next? total?:int"},
		{method: "GET", path: onBoard + "/queues/groups/{group}", id: "getQueueGroup", summary: "Read one group of such a rule; has_budget says whether it has budget left",
			handler: handle(getGroup), answer: "rev:int " + ruleShape},
		{method: "POST", path: onBoard + "/queues", id: "setQueueRule", summary: "Pause, resume, limit, open or finish a queue",
			handler: handle(setRule), answer: "outcome changed:int replayed?:bool rules?:[Rule]"},
		{method: "GET", path: onBoard + "/queue", id: "getQueue", summary: "Count items by status",
			handler: handle(getQueue), answer: queueShape},
		{method: "GET", path: onBoard + "/results", id: "listResults", summary: "List done items with their inputs and results; all_done on the first page says whether all are",
			handler: handle(listResults), answer: "rev:int results:[ItemResult] unfinished?:[UnfinishedItem] next? removed?:int removed_at_most?:int removed_incomplete?:bool" +
				" all_done?:bool counts?:Counts owed?:int feeders?:Feeders withdrawn?:Withdrawn note?"},
		{method: "GET", path: onBoard + "/results/{key...}", id: "getResult", summary: "Wait for the result of one item",
			handler: handle(getResult), answer: "...ItemResult warnings?:[string]"},
		{method: "POST", path: onBoard + "/purge", id: "purgeItems", summary: "Remove finished items for good",
			handler: handle(purgeItems), answer: "dry_run:bool purged:int purged_results:int purged_bytes:int needed:int replayed?:bool"},
	}, shapes: map[string]string{
		"Rule":           ruleShape,
		"EachLimits":     "max_running?:int rate?:Rate budgets?:[QueueBudget] overrides:int",
		"ListedItem":     "key etag effect",
		"SharedBudget":   "name",
		"QueueBudget":    "text name limit:number per_ms?:int spent:number left:number reserved:number stops:bool unreported:int by_operator:bool since:time per_job?:number reported?:number estimated?:number unreported_lost?:int",
		"Feeders":        "awaited:int later:int paused:int parked:int stuck:int posted_before:int patterns?:[string] note?",
		"Withdrawn":      "outdated:int invalidated:int moot_done:int moot_cancelled:int outdated_jobs:int erased?:int without_input?:int remedy?",
		"Stranded":       "items:int needs key?",
		"Rate":           "count:int per_ms:int",
		"AwaitedResult":  "input?:any result?:any worker? done_at?:time work_ms?:int input_gone?:bool landing?:Landing sums?:{number} run_sums?:{number} run_partial? warnings?:[string]" + files + marks,
		"UnfinishedItem": "key input:any result:any worker attempts:int input_gone?:bool status reason? reason_line? blocked_by?:[string] posted_pos:int landing?:Landing sums?:{number} run_sums?:{number} run_partial?" + files + marks,
		"ItemResult":     "key input:any result:any worker attempts:int done_at:time work_ms:int result_ref? input_gone?:bool result_gone?:bool result_withheld?:bool posted_pos?:int landing?:Landing sums?:{number} run_sums?:{number} run_partial?" + files + marks,
	}}
}

const queueShape = "rev:int counts:Counts stuck:int parked:[Claim] open?:bool for_others?:int stranded?:Stranded rules?:[Rule] " +
	"sums?:{number} owed?:int feeders?:Feeders withdrawn?:Withdrawn"

type newItem struct {
	Key         string           `json:"key" doc:"A key in a leased namespace."`
	Value       jsonform.Raw     `json:"value" doc:"The input for the worker: any JSON value."`
	Priority    *uint32          `json:"priority" doc:"From 0, which is claimed first, to 9. The default is 5."`
	Delay       int64            `json:"delay_ms" doc:"How long nobody can claim the item."`
	Needs       []string         `json:"needs" doc:"Items that must be done first. They are on the board, or earlier in the list."`
	After       []string         `json:"after" doc:"Keys and patterns of the items that must have ended first, whether done, parked or cancelled."`
	AcceptGaps  bool             `json:"accept_gaps" doc:"The item runs even if inputs were removed or invalidated, instead of being parked. Its result is marked incomplete."`
	Signal      bool             `json:"signal" doc:"Post the item as done, with value as its result, for a job that waits for its key with a timeout. The same signal again changes nothing."`
	For         string           `json:"for" doc:"The only principal that can claim the item."`
	Ask         *string          `json:"ask" doc:"Instead of for, in a child: the person who is to answer. No worker takes the item. A single item with ask is always a child."`
	Expected    uint32           `json:"expected_dependents" doc:"How many items of later requests will need this one. keep_done spares it until they are posted."`
	Source      string           `json:"source" doc:"Where the value comes from."`
	Summary     string           `json:"summary" doc:"What the value says, on one line."`
	Cites       []string         `json:"cites" doc:"References to what the value rests on."`
	Attachments jsonform.Uploads `json:"attachments" doc:"The files of the input, each as POST /uploads gave it."`
}

type itemsToPost struct {
	newItem
	toQueue
	Lease        *string   `query:"lease" doc:"The handle of a claim. The items are posted only while you hold that lease."`
	Items        []newItem `json:"items" doc:"Several items instead of one, posted all or none."`
	SkipExisting bool      `json:"skip_existing" doc:"Leave an item that exists as it is. Otherwise it is a conflict."`
	Identical    bool      `json:"accept_identical" doc:"Leave an item as it is if it exists with the same value, files and options. Any other is a conflict."`
	Child        bool      `json:"child" doc:"With lease: mark the items as children of yours. Retention spares them until it has ended, and its job may post them again."`
	Name         *string   `json:"name" doc:"With child: a name for this post, which a run may use once. Its first items then stand: a later run gets their keys, whatever it sends."`
	Step         string    `json:"step" doc:"With child: the name of the step that your job is in. The board then does not expect this post from the runs that skip that step. Send * if your job has another way to skip it, such as a checkpoint."`
	Backlog      *struct {
		ID     string `json:"id" required:"true" doc:"A name for the whole list, such as its hash."`
		Offset uint64 `json:"offset" doc:"How many items of the list come before these."`
		Total  uint64 `json:"total" required:"true" doc:"How many items the list has."`
	} `json:"backlog" doc:"The items are a part of a longer list. The board skips the parts that it has had."`
}

func postItems(q *request, in *itemsToPost) (jsonform.Object, error) {
	single := !reflect.ValueOf(in.newItem).IsZero()
	if in.To != nil && in.Value == nil && len(in.Items) == 0 {
		return nil, badRequest("value", `send {"to":…,"value":…}`, "the item has no value")
	}
	if isList := len(in.Items) > 0; single == isList { // the body has both forms, or neither
		return nil, badRequest("items", `send {"key":…,"value":…}, or {"items":[…]} with such objects; {"to":"QUEUE","value":…} needs no key`, "the body must be either one item or a list of items")
	}
	if single {
		in.Items = []newItem{in.newItem}
		in.Child = in.Child || in.Ask != nil
	}
	if in.Child && in.Lease == nil {
		return nil, badRequest("child", "add ?lease= with the handle of the parent's claim, or leave out child and ask", "only a job can post a child")
	}
	if in.Step != "" && !in.Child {
		return nil, badRequest("step", `add "child":true, or leave out step`, "only a post of children names its step")
	}
	op := &boardpb.Enqueue{SkipExisting: in.SkipExisting, AcceptIdentical: in.Identical, Children: in.Child, Step: in.Step}
	if b := in.Backlog; b != nil {
		op.Backlog = &boardpb.Backlog{Id: b.ID, Offset: b.Offset, Total: b.Total}
	}
	for _, it := range in.Items {
		if it.Value == nil {
			return nil, badRequest("value", "give every item a value, which may be null", "the item %.256q has no value", it.Key)
		}
		if it.Ask != nil {
			if it.For != "" {
				return nil, badRequest("ask", "leave out the assignee, which is for handing out work", "ask already says whom the item is for")
			}
			it.For = *it.Ask
		}
		op.Items = append(op.Items, &boardpb.Item{Key: it.Key, Value: it.Value, Priority: it.Priority, DelayMs: it.Delay, Needs: it.Needs,
			After: it.After, Assignee: it.For, Question: it.Ask != nil, AcceptGaps: it.AcceptGaps, Signal: it.Signal,
			ExpectedDependents: it.Expected, Source: it.Source, Summary: it.Summary, Cites: it.Cites, Attachments: it.Attachments.Messages()})
	}
	held, err := q.parseLease(in.Lease)
	if err != nil {
		return nil, err
	}
	if in.Name != nil {
		return in.postNamed(q, *in.Name, op, held, single)
	}
	if in.To != nil || in.Call != "" {
		return in.post(q, op, held, single)
	}
	send := func(cmd *boardpb.Command) (*boardpb.Result, error) { return q.board.Do(q.ctx, cmd) }
	if held != nil {
		op.Fence = held.Ref()
		send = func(cmd *boardpb.Command) (*boardpb.Result, error) { return q.doUnder(held, inLoop{}, cmd) }
	}
	res, err := send(&boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}})
	if isEarly(err) { // the client repeats such a post until the job's other branches have caught up
		res, err = q.board.AttachLoop(held.Loop).Enqueue(client.WithIdempotencyKey(inprocess.Patient(q.ctx), ""), op)
	}
	tally := res.GetTally()
	if refusal, is := errors.AsType[*client.Error](err); is && errors.Is(err, client.ErrBadKey) && in.Items[0].Key == "" {
		refusal.Result.Hint = `add "to":"QUEUE" to the body, and the key is generated; or give each item a "key"`
		refusal.Result.HintWording = nil // this is the structured form of the hint that was replaced
	}
	o, err := written(res, err)
	posted := client.Posted{New: int(tally.GetPosted()), Existing: int(tally.GetExisting()), Different: int(tally.GetDifferent()), Restored: int(tally.GetRestored())}
	return append(o, jsonform.Posted(len(in.Items), posted)...), err
}

type queuePattern struct {
	Pattern string `query:"pattern" required:"true" doc:"The items of the queue, such as claims/*."`
}

func getQueue(q *request, in *struct {
	queuePattern
	Sums    bool    `query:"sums" doc:"Also add up what the jobs have counted, in all attempts at the items that are on the board."`
	Feeders *uint64 `query:"feeders" doc:"Also count the items that feed the pattern through triggers. A wait sends 0, and then posted_before of the last answer."`
	reading
}) (jsonform.Object, error) {
	opts := q.readOptions(in.reading)
	count := q.board.Queue
	switch {
	case in.Sums && in.Feeders != nil:
		return nil, badRequest("feeders", "send a request for each", "one request counts either sums or feeders")
	case in.Sums:
		count = q.board.QueueWithSums
	case in.Feeders != nil:
		count = func(ctx context.Context, pattern string, opts client.ReadOptions) (*wirepb.QueueAnswer, client.Read, error) {
			return q.board.QueueWithFeeders(ctx, pattern, *in.Feeders, opts)
		}
	}
	got, read, err := count(q.ctx, in.Pattern, opts)
	if err != nil {
		return nil, err
	}
	if isWait := in.Feeders != nil; isWait {
		_ = q.board.LendBudget(q.ctx, got) // the next poll tries again
	}
	var sums jsonform.Object
	if in.Sums {
		sums.Add("sums", jsonform.Sums(got.Sums))
	}
	return q.queueJSON(got, read, sums), nil
}

// queueJSON has the shape queueShape. sums has that member, if it was asked for.
func (q *request) queueJSON(got *wirepb.QueueAnswer, read client.Read, sums jsonform.Object) jsonform.Object {
	o := jsonform.Obj("rev", read.Rev, "counts", jsonform.Counts(got.Counts), "stuck", got.Stuck, "parked", q.claimsJSON(got.Parked, read.TMs))
	return slices.Concat(o, sums, jsonform.QueueSteering(got))
}

func listResults(q *request, in *struct {
	queuePattern
	itemPage
	Unfinished bool    `query:"unfinished" doc:"Also list the items that are not done, outdated or invalidated, in the member unfinished."`
	Outdated   bool    `query:"outdated" doc:"List outdated and invalidated results among the others, each with its standing."`
	WaitMs     *millis `query:"wait_ms" doc:"First wait until no item, nor one that feeds it through a trigger, can end by itself and the queue is not open; at most 600,000."`
}) (jsonform.Object, error) {
	queue, err := q.awaitResults(in.Pattern, in.WaitMs)
	// The first page says whether the listing will have every item. The count comes before the read, because a later one would
	// miss the items that finish behind a page that has been read.
	if in.WaitMs == nil && in.After == "" {
		queue, _, err = q.board.QueueWithFeeders(q.ctx, in.Pattern, 0, q.readOptions(in.reading))
	}
	if err != nil {
		return nil, err
	}
	query := &wirepb.ResultsQuery{Pattern: in.Pattern, Limit: in.Limit, After: in.After, Unfinished: in.Unfinished, Outdated: in.Outdated}
	page, read, err := q.board.ResultsPage(q.ctx, query, q.readOptions(in.reading))
	if err != nil {
		return nil, err
	}
	var done, unfinished []*wirepb.ItemResult
	for _, item := range page.Items {
		if item.Status == boardpb.ItemStatus_ITEM_STATUS_DONE {
			done = append(done, item)
		} else {
			unfinished = append(unfinished, item)
		}
	}
	o := jsonform.Obj("rev", read.Rev, "results", jsonform.Each(done, func(item *wirepb.ItemResult) jsonform.Object {
		row := jsonform.ItemResult(item)
		row.Add("posted_pos", item.PostedPos)
		return row
	}))
	if in.Unfinished {
		o.Add("unfinished", jsonform.Each(unfinished, jsonform.ItemWithStatus))
	}
	o.AddSet("next", page.Next)
	return slices.Concat(o, jsonform.Removed(page.Removed), completeness(queue, query, in.WaitMs != nil)), nil
}

// completeness returns the members that keep a part of the results from looking like all of them. There are none if queue is nil.
func completeness(queue *wirepb.QueueAnswer, query *wirepb.ResultsQuery, hasWaited bool) jsonform.Object {
	if queue == nil {
		return nil
	}
	withdrawn := jsonform.Withdrawn(queue)
	if query.Outdated {
		queue = queue.WithOutdated()
	}
	lacking, statuses := queue.Lacking()
	toCome := queuetext.ToCome(queue)
	o := slices.Concat(jsonform.Obj("all_done", lacking == 0 && toCome == "", "counts", jsonform.Counts(queue.Counts)), jsonform.StillToPost(queue), withdrawn)
	switch remedy := queue.Withdrawn.GetRemedy(); {
	case remedy != nil:
		o.Add("note", "some items have no good result ("+statuses+"); "+hint.HTTP(remedy))
	case hasWaited:
	case lacking > 0 && !query.Unfinished:
		o.Add("note", "some items are not done ("+statuses+"); the parameter wait_ms=60000 waits for them, and unfinished lists them")
	default:
		o.AddSet("note", toCome)
	}
	return o
}

// purgeItems purges in several commands, whose idempotency keys are derived from the caller's.
// Board.Purge cannot do that. Thanks to those keys, a retry gets the old answers of the commands that ran,
// and so does not remove the items that have finished since.
func purgeItems(q *request, in *struct {
	Pattern     string `json:"pattern" required:"true" doc:"The items, or owned keys, to look at."`
	Parked      bool   `json:"parked" doc:"Remove parked items instead of done ones."`
	Cancelled   bool   `json:"cancelled" doc:"Remove cancelled items instead of done ones."`
	OlderThan   int64  `json:"older_than_ms" doc:"Remove only what ended at least this long ago."`
	KeepResults bool   `json:"keep_results" doc:"Leave results and partial work that have keys of their own."`
	DryRun      bool   `json:"dry_run" doc:"Only count."`
}) (jsonform.Object, error) {
	if in.Parked && in.Cancelled {
		return nil, badRequest("cancelled", "send a request for each", "a purge removes either parked or cancelled items")
	}
	state := boardpb.LeaseState_LEASE_STATE_DONE
	if in.Parked || in.Cancelled {
		state = boardpb.LeaseState_LEASE_STATE_PARKED
	}
	var total client.Purged
	for key, after := q.idempotencyKey, ""; ; key = keynames.NextSubkey(key) {
		op := &boardpb.Purge{Pattern: in.Pattern, State: state, Cancelled: in.Cancelled, OlderThanMs: in.OlderThan,
			KeepResults: in.KeepResults, DryRun: in.DryRun, After: after}
		res, err := q.bulkCommand(key, &boardpb.Command{Op: &boardpb.Command_Purge{Purge: op}})
		if err != nil {
			earlierStepsRan := after != "" && !in.DryRun
			return nil, partlyDone(err, earlierStepsRan)
		}
		total.Items += res.Tally.GetPurged()
		total.Results += res.Tally.GetPurgedResults()
		total.Bytes += res.Tally.GetPurgedBytes()
		total.Needed += res.Tally.GetNeeded()
		after = res.Key
		if after == "" {
			o := jsonform.Purged(total, in.DryRun)
			o.AddSet("replayed", res.Replayed)
			return o, nil
		}
	}
}
