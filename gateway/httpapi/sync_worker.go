package httpapi

import (
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// This file has what a worker leaves to the server: what its claims say, when it is finished, and what it tells its user.

// workerState is the member "worker" of a request of sync.
type workerState struct {
	Pattern     string  `json:"pattern" required:"true" doc:"The worker's items. At the start, send what the user has given, and afterwards the pattern of that answer."`
	Language    string  `json:"language" enum:"python typescript" doc:"How notices and hints name options and commands. Without it, they name routes and their members."`
	UTCOffsetS  *int32  `json:"utc_offset_s" doc:"How many seconds the user's clock is ahead of UTC. Without it, no text has a time of day."`
	MaxAttempts *uint32 `json:"max_attempts" doc:"At the start, the user's limit: leave it out for the default, and send 0 for none. Afterwards, that of the start's answer."`
	RetryFor    millis  `json:"retry_for_ms" doc:"As in the policy of the worker's loops."`
	UntilEmpty  bool    `json:"until_empty" doc:"The worker ends with its queue. Without it, the verdict is always go_on."`

	Asks string `json:"asks" enum:"start idle" doc:"Send start before the first claim, and put the answer's pattern, max_attempts and ttl_ms into every claim; the user's own ttl_ms wins. Send idle when a claim finds nothing and no job runs, and again after ask_again_ms while that lasts. Only a worker with until_empty need ask sooner, after each further job. Without asks, this object only serves to word the answer."`

	HadJob       bool   `json:"had_job" doc:"For idle: the worker has begun a job since its start."`
	Running      uint64 `json:"running" doc:"For idle: how many of its jobs run now. With any, the verdict is go_on."`
	Idle         millis `json:"idle_ms" doc:"For idle: the time since its last job ended, or else since its start."`
	LackingStore uint64 `json:"lacking_store" doc:"For idle: how many items it has set aside, because their files need a store and the cluster has none. The verdict needs_store says that it can take no others."`
}

// workerShapes is a constant: the shapes of what adviseWorker returns. The verdict is go_on, done, stuck or needs_store.
var workerShapes = map[string]string{
	"WorkerAdvice": "pattern? max_attempts?:int ttl_ms?:int verdict? ask_again_ms?:int queue?:EndedQueue stuck?:StuckAdvice",
	"EndedQueue":   queueShape,
	"StuckAdvice":  "message hint",
	"Notice":       "subject text quiet_ms:int",
}

// A worker prints a notice unless it has printed one with the same subject within quiet_ms.
type notice struct{ *wirepb.Notice }

func (n notice) json() jsonform.Object {
	return jsonform.Obj("subject", n.Subject, "text", n.Text, "quiet_ms", n.QuietMs)
}

func (w *workerState) on(board string) advice.Worker {
	q := &wirepb.AdviceQuery{Pattern: w.Pattern, UtcOffsetS: w.UTCOffsetS, MaxAttempts: w.MaxAttempts, RetryForMs: int64(w.RetryFor),
		UntilEmpty: w.UntilEmpty, HadJob: w.HadJob, Running: w.Running, IdleMs: int64(w.Idle), LackingStore: w.LackingStore}
	// An empty word has no entry, and so gives the unspecified value.
	q.Language = wirepb.AdviceQuery_Language(wirepb.AdviceQuery_Language_value["LANGUAGE_"+strings.ToUpper(w.Language)])
	q.Ask = wirepb.AdviceQuery_Ask(wirepb.AdviceQuery_Ask_value["ASK_"+strings.ToUpper(w.Asks)])
	return advice.Worker{AdviceQuery: q, Board: board}
}

// adviseWorker answers what a worker asks, in the shape WorkerAdvice. It returns nothing if w is nil or asks nothing.
func (q *request) adviseWorker(w *workerState) (o jsonform.Object, notices []notice, err error) {
	if w == nil || w.Asks == "" {
		return nil, nil, nil
	}
	worker := w.on(q.board.Name())
	if worker.Ask == wirepb.AdviceQuery_ASK_START {
		if err := q.checkLevelForSync(); err != nil {
			return nil, nil, err
		}
	}
	answer, read, err := q.board.Advice(q.ctx, worker.AdviceQuery)
	if err != nil {
		return nil, nil, err
	}
	for _, n := range answer.Notices {
		notices = append(notices, notice{n})
	}
	if start := answer.Start; start != nil {
		o = jsonform.Obj("pattern", start.Pattern)
		o.AddSet("max_attempts", start.MaxAttempts)
		o.AddSet("ttl_ms", start.TtlMs)
		return o, notices, nil
	}
	o = jsonform.Obj("verdict", strings.ToLower(strings.TrimPrefix(answer.Verdict.String(), "VERDICT_")), "ask_again_ms", answer.AskAgainMs)
	if answer.Verdict == wirepb.Verdict_VERDICT_GO_ON {
		// A worker inside a job waits for its items as any other wait does. The request's idempotency key belongs to its parts.
		_ = q.board.LendBudget(q.r.Context(), answer.Queue) // the next question tries again
	} else {
		o.Add("queue", q.queueJSON(answer.Queue, read, nil))
	}
	if stuck := answer.Stuck; stuck != nil {
		o.Add("stuck", jsonform.Obj("message", stuck.Message, "hint", stuck.Hint))
	}
	return o, notices, nil
}

// syncLevel is the feature level from which a batch takes the steps of jobs.
const syncLevel = 7

// checkLevelForSync refuses a worker before it claims. Below that level, a request with steps would take a commit for each part.
func (q *request) checkLevelForSync() error {
	boards, err := q.caller.Client.Boards(q.ctx)
	if level := boards.GetCluster().GetLevel(); err == nil && level < syncLevel {
		return &client.Error{Result: hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(level), Limit: syncLevel,
			Message: fmt.Sprintf("this worker needs feature level %d, and the cluster is at level %d", syncLevel, level)},
			hint.New("run every node with the new binary and without --max-feature-level, or use the client of 0.6.0 until then; "+
				"{status} names the nodes that hold the level"))}
	}
	return err
}

// passedOver has the notice, if any, for a claim that has got no item. slot may be nil.
func (w *workerState) passedOver(board string, slot *uint32, claim *boardpb.Result) []notice {
	if n := w.on(board).PassedOver(slot, claim); n != nil {
		return []notice{{n}}
	}
	return nil
}

// defaultPauseMs is the retry_after_ms of a failure that names none and does not park. It is 0 if the board chooses the pauses.
func (w *workerState) defaultPauseMs(attempt uint32) int64 {
	if w.RetryFor > 0 {
		return 0
	}
	return advice.Pause(attempt).Milliseconds()
}

// outlook is the clause that says what follows a failure, such as "it is parked". With ofBatch, it speaks of all items of a batch.
func (w *workerState) outlook(board string, attempt uint32, op *boardpb.Fail, res *boardpb.Result, ofBatch bool) string {
	return w.on(board).Outlook(attempt, op, res, ofBatch)
}

// overdue is outlook for an attempt that the board has ended at its time limit. It is "" if there is nothing to say.
func (w *workerState) overdue(attempt uint32) string { return w.on("").Overdue(attempt) }
