package httpapi

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// This file takes items from their holders: one by its key, or all that match a filter. A filter
// takes one command for each item, so its caller must say how many items it expects.

// requeueAtOnce is how many commands of one request are in flight, so that they share commits.
const requeueAtOnce = 32

// itemSelection names the items that go back into the queue.
type itemSelection struct {
	Key        string  `json:"key" doc:"One item, instead of a filter."`
	Generation *uint64 `json:"if_generation" doc:"Change the item only if it still has this generation."`
	itemFilter

	IfMatch map[string]string `json:"if_match,omitempty" doc:"Instead of a key or a filter: the keys and etags that a dry run has listed. An item that has changed since stays as it is."`
}

type itemFilter struct {
	Pattern string  `json:"pattern" doc:"All matching items that the route can change."`
	Holder  string  `json:"holder" doc:"Only what this principal holds or has completed."`
	Text    string  `json:"text" doc:"Only items that GET /search finds by this text."`
	Failure string  `json:"failure" doc:"Only the items of this group of GET /failures."`
	Expect  *uint64 `json:"expect" doc:"How many items you expect to match. With another count, nothing changes."`
	DryRun  bool    `json:"dry_run" doc:"Only count."`
	List    bool    `json:"list,omitempty" doc:"With dry_run: also name each item that the request would touch, with its etag."`
}

func releaseItems(q *request, in *struct {
	itemSelection
	Reason  string `json:"reason" doc:"The next claimant is told this."`
	Stalled bool   `json:"stalled" doc:"With a pattern: only items with less than half of their lease left."`
}) (jsonform.Object, error) {
	state := "held"
	if in.Stalled {
		state = "stalled"
	}
	command := func(key string, generation *uint64) *boardpb.Command {
		return &boardpb.Command{Op: &boardpb.Command_ForceRelease{ForceRelease: &boardpb.ForceRelease{Key: key, IfGeneration: generation, Reason: in.Reason}}}
	}
	switch etags, err := in.etags(); {
	case err != nil:
		return nil, err
	case etags == nil:
		return in.requeue(q, state, command)
	case in.DryRun || in.Stalled:
		return nil, badRequest("if_match", "leave out dry_run and stalled, or give a pattern instead", "a release with if_match takes exactly those items")
	default:
		return releaseListed(q, etags, command)
	}
}

// A requeueCommand makes the command for one item.
type requeueCommand func(key string, generation *uint64) *boardpb.Command

// requeue sends a command for each selected item that is in the given state.
func (in itemSelection) requeue(q *request, state string, command requeueCommand) (jsonform.Object, error) {
	switch {
	case in.Key != "" && state != "stalled" && in.itemFilter == itemFilter{}:
		o, err := written(q.board.Do(q.ctx, command(in.Key, in.Generation)))
		return append(o, jsonform.Obj("count", 1)...), err
	case in.Key != "" || in.Generation != nil || in.Pattern == "":
		return nil, badRequest("key", `send {"key":…}, or {"pattern":…,"expect":N}`, "the body must have either a key or a filter with a pattern")
	case in.Expect == nil && !in.DryRun:
		return nil, badRequest("expect", `ask for the count with "dry_run":true`, "a filter needs expect, the number of items that it should match")
	}
	items, _, err := in.list(q, state)
	if err != nil || in.DryRun {
		o := jsonform.Obj("outcome", "ok", "count", len(items), "dry_run", true)
		if in.List {
			listHeld(items, &o)
		}
		return o, err
	}
	count := uint64(len(items))
	expected, mark, err := markFirstTry(q, in.describe(state), count == *in.Expect)
	if err != nil {
		return nil, err
	}
	if !expected {
		res := unexpectedCount(*in.Expect, count)
		res.Replayed = mark.GetReplayed()
		return nil, refuse(res)
	}
	if mark.GetReplayed() {
		if items, err = unchangedSince(q, items, mark); err != nil {
			return nil, partlyDone(err, true) // the first try may have changed items
		}
	}
	o := jsonform.Obj("outcome", "ok", "count", *in.Expect)
	o.AddSet("replayed", mark.GetReplayed())
	skipped, err := sendForEach(q, items, command, nil)
	o.AddSet("skipped", skipped)
	return o, err
}

func unexpectedCount(expected, count uint64) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Field: "expect", Got: count,
		Message: fmt.Sprintf("the filter did not match the expected %d items, so nothing was changed; it matches %d now", expected, count),
		Hint:    "look at them with GET /claims, and send a new request with their count"}
}

// describe returns a text that tells one request from another, for markFirstTry. It must not change, because a node of
// the previous release may get the retry.
func (in itemFilter) describe(state string) string {
	return fmt.Sprintf("%s %q %q %q %d", state, in.Pattern, in.Text, in.Holder, *in.Expect) + in.Failure
}

// list finds the matching items that are in the given state, or in any state if state is "". rev is the
// revision at which it read the first page.
func (in itemFilter) list(q *request, state string) (items []*boardpb.Lease, rev uint64, err error) {
	for after := ""; ; {
		query := &wirepb.SearchQuery{Pattern: in.Pattern, Holder: in.Holder, Text: in.Text, Failure: in.Failure, Status: state, Limit: 1000, After: after}
		page, read, err := q.board.Search(inprocess.Patient(q.ctx), query, client.ReadOptions{})
		rev = cmp.Or(rev, read.Rev)
		for _, row := range page.GetRows() {
			if row.Lease != nil { // a search without a status also finds plain keys
				items = append(items, row.Lease.Lease)
			}
		}
		if after = page.GetNext(); after == "" {
			return items, rev, err
		}
	}
}

// markFirstTry lets one idempotency key cover a request of many commands. A retry cannot check the
// count again, because the first try has changed the items, so it needs the first try's verdict:
// whether the count was as expected. The argument expected is the verdict of the present try.
//
// To store the verdict, markFirstTry opens a short-lived loop (a session on the board) under the key, with the verdict in
// its label. The board refuses a used key with another command. So a retry learns the verdict from
// which of the two labels the board accepts. The result mark is the board's answer. In a retry that answer
// is replayed, so it has the revision of the first try.
func markFirstTry(q *request, request string, expected bool) (verdict bool, mark *boardpb.Result, err error) {
	if q.idempotencyKey == "" {
		return expected, nil, nil
	}
	digest := sha256.Sum256([]byte(request))
	for _, verdict = range []bool{expected, !expected} {
		op := &boardpb.LoopOpen{TtlMs: 1, Label: fmt.Sprintf("requeue %.8x, count as expected: %t", digest, verdict)}
		mark, err = q.bulkCommand(q.idempotencyKey, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: op}})
		if !errors.Is(err, client.ErrRequestIDReused) {
			break
		}
	}
	return verdict, mark, err
}

// unchangedSince drops the items that have entered their state since the first try. mark is the result of markFirstTry, so its
// loop was opened at the time of that try.
func unchangedSince(q *request, items []*boardpb.Lease, mark *boardpb.Result) ([]*boardpb.Lease, error) {
	first, _, err := q.board.LoopStatus(inprocess.Patient(q.ctx), mark.Loop, client.ReadOptions{})
	// A newer revision is not enough, because saving partial work also gives a lease one. So an item with
	// attempts is dropped only if an attempt has begun or ended since the first try.
	return slices.DeleteFunc(items, func(l *boardpb.Lease) bool {
		return l.Rev > mark.Rev && (l.Attempts == 0 || max(l.AcquiredTMs, l.EndedTMs) >= first.GetLoop().GetOpenedTMs())
	}), err
}

// sendForEach stops at the first refusal. It skips and counts the items that have left their state or changed hands meanwhile.
// idempotencyKeys has those of the commands by item, and may be nil.
func sendForEach(q *request, items []*boardpb.Lease, command requeueCommand, idempotencyKeys map[string]string) (uint64, error) {
	var changed atomic.Bool
	var skipped atomic.Uint64
	send := func(l *boardpb.Lease) error {
		for {
			_, err := q.bulkCommand(idempotencyKeys[l.Key], command(l.Key, &l.Generation))
			switch {
			case errors.Is(err, client.ErrLimitRequests) && changed.Load() && q.ctx.Err() == nil:
				continue // our commands for the other items have used up the caller's rate limit, so try again
			case errors.Is(err, client.ErrWrongState), errors.Is(err, client.ErrNotFound):
				skipped.Add(1)
				return nil
			case err == nil, errors.Is(err, client.ErrUnknown):
				changed.Store(true)
			}
			return err
		}
	}
	slices.SortStableFunc(items, byPosting)
	for part := range slices.Chunk(items, requeueAtOnce) {
		var sending errgroup.Group
		for _, l := range part {
			sending.Go(func() error { return send(l) })
		}
		if err := sending.Wait(); err != nil {
			return 0, partlyDone(err, changed.Load())
		}
	}
	return skipped.Load(), nil
}

func byPosting(a, b *boardpb.Lease) int { return cmp.Compare(a.PostedPos, b.PostedPos) }

// bulkCommand sends one of a request's many commands, at the rate that the caller is allowed.
func (q *request) bulkCommand(key string, cmd *boardpb.Command) (*boardpb.Result, error) {
	res, err := q.board.Do(client.WithIdempotencyKey(inprocess.Patient(q.ctx), key), &boardpb.Command{Op: cmd.Op})
	if err == nil && res.Outcome != boardpb.Outcome_OUTCOME_OK {
		return nil, refuse(res)
	}
	return res, err
}

// partlyDone keeps the error of a later command from saying that nothing was done. begun says that earlier
// commands of the request may have changed items.
func partlyDone(err error, begun bool) error {
	if !begun {
		return err
	}
	res := proto.CloneOf(resultOf(err))
	res.Message += "; some of the items may have been changed already"
	if res.Code == boardpb.Code_CODE_UNAVAILABLE {
		res.Proposed, res.Hint = boardpb.Proposed_PROPOSED_UNKNOWN, "send the request again to change the rest"
	}
	return refuse(res)
}
