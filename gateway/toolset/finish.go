package toolset

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/client/modeltext"
	"raftboard/client/queuetext"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

func finishTool() Tool {
	return define("bb_finish", Replaces, "End your claim: complete it, fail it (it is tried again later), park it (no retry can help), or release it untried. "+
		"Or keep it: save partial work, report your progress in one line, or extend the lease.",
		2, []param{
			{"lease", aString, "from bb_claim or bb_claims"},
			{"action", oneOf("complete", "fail", "park", "release", "save", "extend", "progress"), ""},
			{"content", aString, "the result, reason, partial work or progress"},
			{"results_key", aString, "optional: the key to store content in"},
			{"cites", aList, "what it rests on, as key@version"},
			{"retry_after", `{"type":"number","minimum":0,"maximum":86400}`, "seconds, with fail or release"},
			{"ttl", aTTL, ""},
		}, finish)
}

type finishInput struct {
	Lease, Action, Content string
	ResultsKey             string `json:"results_key"`
	Cites                  []string
	RetryAfter             seconds `json:"retry_after"`
	TTL                    seconds
}

// check refuses arguments that the action would ignore, and a missing content that it needs.
func (in finishInput) check() error {
	stores := in.Action == "complete" || in.Action == "save"
	hasKeyOrCites := in.ResultsKey != "" || len(in.Cites) > 0
	needsContent := hasKeyOrCites || in.Action == "save" || in.contentIsRemark()
	switch {
	case hasKeyOrCites && !stores:
		return badInput("results_key and cites go only with the actions complete and save")
	case in.Content == "" && needsContent:
		return badInput("content is missing")
	case in.Content != "" && !stores && !in.contentIsRemark():
		return badInput("the action %s takes no content; the action save stores it", in.Action)
	}
	return nil
}

// contentIsRemark is true if the content is a reason or a line of progress, rather than a result or
// partial work.
func (in finishInput) contentIsRemark() bool {
	switch in.Action {
	case "fail", "park", "progress":
		return true
	case "release":
		return in.RetryAfter.millis() > 0 && in.Content != ""
	}
	return false
}

// resultOf returns the content as a JSON string. A yes or no to a job's question becomes true or false, as that of a person does.
func (a *Agent) resultOf(ctx context.Context, h lease.Handle, content string) ([]byte, error) {
	choice := queuetext.YesOrNo(content)
	if choice == nil {
		return jsonString(content), nil
	}
	got, _, err := a.board().Get(ctx, h.Key, client.ReadOptions{})
	if err != nil && !errors.Is(err, client.ErrNotFound) { // a key that only serves as a lock has no value
		return nil, err
	}
	if got.GetLease().GetQuestion() {
		return choice, nil
	}
	return jsonString(content), nil
}

func finish(ctx context.Context, a *Agent, in finishInput) (*client.Observation, error) {
	h, err := lease.Parse(in.Lease)
	if err != nil {
		return &client.Observation{Outcome: "bad_request", Text: "bad_request: this is not a lease, or it was not copied exactly. To see yours, call bb_claims"}, nil
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	var res *boardpb.Result
	var text string
	if a.Mask != nil && in.contentIsRemark() {
		in.Content = a.Mask(in.Content)
	}
	switch in.Action {
	case "save":
		return save(ctx, a, h, in)
	case "progress":
		return reportProgress(ctx, a, h, in)
	case "extend":
		if res, err = accepted(a.Loops.Heartbeat(ctx, a.Caller, h, in.TTL.orDefault())); err != nil {
			return nil, err
		}
		return ok("extended %s: the lease %s.", h.Key, a.lasts(ctx, h, res))
	case "complete":
		op := &boardpb.Complete{ResultsKey: in.ResultsKey, Cites: in.Cites}
		if in.Content != "" {
			if op.Result, err = a.resultOf(ctx, h, in.Content); err != nil {
				return nil, err
			}
		}
		if a.Outputs != nil && h == *a.Item {
			if op.Attachments, err = a.Outputs(ctx, a.board(), op); err != nil {
				return outputsRefused(err), nil
			}
		}
		res, err = a.Loops.Complete(ctx, a.Caller, h, op)
		// An offer is a result that the board has stored, but that does not complete the item yet.
		if err == nil && queuetext.Offered(res) {
			return ok("%s%s", offeredText(h.Key), a.uncitedInResult(ctx, h.Key, in))
		}
		text = "completed " + h.Key
		if res.GetResultRef() != "" {
			text += "; the result is " + res.ResultRef
		}
	case "fail", "park":
		res, text, err = fail(ctx, a, h, in)
	case "release":
		res, text, err = release(ctx, a, h, in.RetryAfter.millis(), in.Content)
	}
	if _, err := accepted(res, err); err != nil {
		return nil, err
	}
	a.finished(h.Key, h.Generation)
	text += ". " + a.nextStep()
	if in.Action == "complete" {
		text += a.uncitedInResult(ctx, h.Key, in) + citationWarning(res)
	}
	return &client.Observation{Outcome: "ok", Text: text, Ref: res.ResultRef, Version: res.Version}, nil
}

// ErrLeftToWorker says that the files could not be stored now, but that the worker has the result and will keep trying.
// An error of Agent.Outputs may wrap it.
var ErrLeftToWorker = errors.New("the worker takes over")

// outputsRefused tells the model that its files could not be attached. It quotes the cause, which
// has the names of files.
func outputsRefused(err error) *client.Observation {
	outcome := "bad_request"
	cause := err.Error()
	next := "Correct the files in $RAFTBOARD_OUT, and call bb_finish again; or call it with the action fail"
	if refused, is := errors.AsType[*client.Error](err); is {
		outcome, cause = modeltext.Outcome(refused.Result), refused.Result.Message
		if outcome != "bad_request" && outcome != "too_large" {
			next = "Wait a little and call bb_finish again, or call it with the action release and a retry_after"
			if errors.Is(err, ErrLeftToWorker) {
				next = "Leave the files as they are, and end your turn. The worker has your result, and completes the item once it can store them"
			}
		}
	}
	return &client.Observation{Outcome: outcome,
		Text: outcome + ": your files could not be attached, so the item is not completed.\n" + modeltext.Fence(cause) + "\n" + next}
}

// release gives an item back untried, and says what became of it.
func release(ctx context.Context, a *Agent, h lease.Handle, retryAfterMs int64, reason string) (res *boardpb.Result, text string, err error) {
	text = "released " + h.Key
	if retryAfterMs > 0 {
		res, err = a.Loops.ReleaseWith(ctx, a.Caller, h, &boardpb.Release{RetryAfterMs: retryAfterMs, Reason: reason})
		return res, text + "; nobody can claim it for " + span(retryAfterMs), err
	}
	// A release normally refunds the attempt, but not for an agent that a worker started. The worker starts the next agent
	// at once, and would otherwise do so for ever.
	refund := a.Item == nil
	res, err = a.Loops.Release(ctx, a.Caller, h, refund)
	return res, text, err
}

// save stores partial work in place of what was saved before, and renews the lease.
func save(ctx context.Context, a *Agent, h lease.Handle, in finishInput) (_ *client.Observation, err error) {
	store := func(who lease.Caller, key string) (*boardpb.Result, error) {
		op := &boardpb.Set{Key: key, Value: jsonString(in.Content), Overwrite: true, ForClaim: h.Ref(), Cites: in.Cites}
		if key == h.Key {
			// A write to the item's own key names the lease by its generation instead.
			op.ForClaim = nil
			op.Generation = h.Generation
		}
		return accepted(a.Loops.Do(ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Set{Set: op}}))
	}
	key := in.ResultsKey
	if key == "" {
		if key, err = a.partialKey(ctx, h.Key); err != nil {
			return nil, err
		}
	}
	res, err := store(a.Caller, key)
	if in.ResultsKey == "" && client.CodeOf(err) == boardpb.Code_CODE_BAD_KEY { // partialKey made too long a key, so use the item's own
		who := a.Caller
		who.Key = keynames.NextSubkey(who.Key) // a second write needs an idempotency key of its own
		res, err = store(who, h.Key)
	}
	if err != nil {
		return nil, err
	}
	seen := &client.Observation{Outcome: "ok", Ref: fmt.Sprintf("%s@%d", res.Key, res.Version), Version: res.Version}
	seen.Text = "saved " + seen.Ref + " as partial work on " + h.Key + "; the next save replaces it. "
	if res.Late {
		seen.Text += "Your claim has ended, so stop this work. " + a.nextStep()
	} else if renewed, err := accepted(a.Loops.Heartbeat(ctx, a.Caller, h, in.TTL.orDefault())); err != nil {
		seen.Text += "The lease could not be renewed: call bb_finish with the action extend."
	} else {
		seen.Text += "The lease " + a.lasts(ctx, h, renewed) + "."
		seen.Text += a.uncited(ctx, modeltext.Written{Text: in.Content, Cites: in.Cites, Own: h.Key, Mend: "call bb_finish again with the action save"})
	}
	seen.Text += citationWarning(res)
	return seen, nil
}

// citationWarning is a line to add to the answer to a write that rests on an invalidated record, or "".
func citationWarning(res *boardpb.Result) string {
	if warning := marktext.CitationWarning(res); warning != "" {
		return "\nWarning: " + warning
	}
	return ""
}

// partialKey returns a key of the agent's own for partial work on an item, such as
// results/ann/claims/a. If the board has no place for that within the agent's reach, it returns the item's key.
func (a *Agent) partialKey(ctx context.Context, item string) (string, error) {
	principal := a.startPrincipal(ctx)
	settings, keys, err := a.Reach(ctx)
	for _, ns := range settings.GetNamespaces() {
		if prefix, fits := strings.CutSuffix(ns.Pattern, "*/**"); fits && ns.Mode == boardpb.Mode_MODE_OWNED && !strings.Contains(prefix, "*") {
			me, err := principal()
			if key := prefix + me + "/" + item; err != nil || len(keynames.Within(key, keys)) > 0 {
				return key, err
			}
		}
	}
	return item, err
}
