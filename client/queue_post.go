package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/partway"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// PostAllOptions are the options of PostAll. The zero value posts the list, or resumes it.
type PostAllOptions struct {
	// Afresh ignores how far an interrupted run got, so items that were purged since are posted
	// again. No later run resumes this one either.
	Afresh bool
	// ID, of at most 64 bytes, is the name under which the board records how far the list has got, and [Board.Describe]
	// shows that. It must differ between lists. The default is a hash of the keys and values.
	ID string
	// DryRun stops after the checks.
	DryRun bool
	// WaitForRoom is how long each batch may wait for room on a full board. Without it, a list
	// that cannot fit is refused before the first write.
	WaitForRoom time.Duration
	// Check runs after the built-in checks, and its error stops PostAll before the first write. It
	// gets the items that no interrupted run has sent. Some of them may be on the board.
	Check func(unsent []*boardpb.Item) error
	// CheckIndexes is Check with the indexes of those items, which it must not change. With PostFunc, it
	// avoids having all of them in memory.
	CheckIndexes func(unsent []int) error
	// Measured is told how well the list fits on the board, before PostAll refuses a list that does not fit. Its error stops PostAll
	// too. With WaitForRoom nothing is measured.
	Measured func(Fit) error
	// Ready gets each batch before it is sent, with the indexes of its items, so that it can upload and attach their files. It
	// returns the items to post now, which must be the first ones of the batch, and at least one. The others come again in the next
	// batch.
	Ready func(batch []*boardpb.Item, indexes []int) ([]*boardpb.Item, error)
	// Progress gets the totals after each batch.
	Progress func(Posted)
	// Child marks the items as children of a job. That is the job of ctx, or else the job for which a worker has started this
	// process. Retention does not remove children until the job's own item has ended, so the job can post them in every attempt, and
	// wait for them with [Lease.WaitFor]. Child is refused outside a job.
	Child bool
}

// Posted counts what PostAll did.
type Posted struct {
	New            int
	Existing       int // posted before, and left as they were
	Different      int // existing items whose value on the board is not the list's
	FirstDifferent int // the index of the first one that PostAll met, if Different is above 0
	// Restored counts the existing items whose input a board of an early release had dropped, and that have their
	// input again now.
	Restored int
}

// PostAll posts a list of any length in batches. Items go in the list's order, except that
// prerequisites go before the items that need them or come after them, by key or by pattern. A need or an after key
// names an item of the list or of the board. Duplicate keys, cycles, unknown prerequisites and a list that cannot
// fit are refused before anything is written; the board checks keys, values and permissions batch by batch.
// The refusal of an item is an *ItemError.
//
//	items := []*boardpb.Item{
//		{Key: "claims/build", Value: []byte(`"./..."`)},
//		{Key: "claims/test", Value: []byte(`"./..."`), Needs: []string{"claims/build"}},
//	}
//	posted, err := board.PostAll(ctx, items, client.PostAllOptions{})
//
// After an error, Posted counts the batches that were acknowledged. Call PostAll again with the same
// list to post the rest: the board skips what it had, even items that were finished and purged since.
// Until then the list keeps its queue open, so that nobody takes a part of it for the whole.
// If items exist with other values, it posts the rest, and returns an error that is both ErrExists and [ErrPartial].
func (b *Board) PostAll(ctx context.Context, items []*boardpb.Item, opts PostAllOptions) (Posted, error) {
	return b.PostFunc(ctx, len(items), func(i int) (*boardpb.Item, error) { return items[i], nil }, opts)
}

// PostFunc is PostAll for a list whose values do not fit in memory. It keeps only the keys and prerequisites, and
// calls item several times with each index below count. Each call with one index must return an equal item, which
// later calls leave unchanged. An error from item stops PostFunc.
func (b *Board) PostFunc(ctx context.Context, count int, item func(index int) (*boardpb.Item, error), opts PostAllOptions) (Posted, error) {
	total, err := b.postBatches(ctx, count, item, opts)
	if err != nil {
		return total, err
	}
	return total, total.refuseIfDifferent(item)
}

func (b *Board) postBatches(ctx context.Context, count int, item func(index int) (*boardpb.Item, error), opts PostAllOptions) (Posted, error) {
	var total Posted
	if count <= 0 {
		return total, nil
	}
	leave, err := b.c.admitPost(ctx)
	if err != nil {
		return total, err
	}
	defer leave()
	// With Child, these are the loop that holds the parent's lease, that lease, and the step that the job is in.
	var holder *Loop
	var parent *boardpb.LeaseRef
	var step string
	if opts.Child {
		loop, job, err := b.findParent(ctx)
		if err != nil {
			return total, err
		}
		holder, parent, step = loop, job.Lease, job.Step(ctx)
		opts.Afresh = true // the board must see every item to mark it
	}
	list, err := newBacklog(count, item)
	if err != nil {
		return total, err
	}
	id := opts.ID
	if id == "" {
		if id, err = list.id(); err != nil {
			return total, err
		}
	}
	if err := b.checkBacklog(ctx, list, id, opts); err != nil || opts.DryRun {
		return total, err
	}
	if opts.Afresh {
		id = rand.Text() // under a name of its own, this run skips nothing
	}
	offset := 0
	post := func(ctx context.Context, w writes) error {
		for offset < count {
			batch, err := readyBatch(list, offset, opts)
			if err != nil {
				return err
			}
			op := &boardpb.Enqueue{Items: batch, SkipExisting: true, Fence: parent, Children: opts.Child, Step: step}
			// A list in several parts keeps its queue open, for which the board needs a record even of a fresh run.
			mayBeSplit := len(batch) < count || opts.WaitForRoom > 0
			if !opts.Afresh || mayBeSplit && !opts.Child {
				op.Backlog = &boardpb.Backlog{Id: id, Offset: uint64(offset), Total: uint64(count)}
			}
			res, sent, err := enqueueWhenRoom(ctx, w, op, opts.WaitForRoom)
			if refused, is := errors.AsType[*Error](err); is && refused.Result.FailedOp != nil {
				return &ItemError{Index: list.order[offset+int(refused.Result.GetFailedOp())], Err: err}
			}
			if err != nil {
				return err
			}
			tally := res.GetTally()
			if total.Different == 0 && tally.GetDifferent() > 0 {
				total.FirstDifferent = list.order[offset+int(tally.GetFirstDifferent())]
			}
			total.New += int(tally.GetPosted())
			total.Existing += int(tally.GetExisting())
			total.Different += int(tally.GetDifferent())
			total.Restored += int(tally.GetRestored())
			if opts.Progress != nil {
				opts.Progress(total)
			}
			offset += sent
		}
		return nil
	}
	if opts.Child {
		// One idempotency key is for one write, so the batches must not inherit the caller's. Track lets ofAllCommands correct the
		// error of a batch if earlier ones were written.
		ctx = WithIdempotencyKey(partway.Track(ctx), "")
		err = post(ctx, holder.writes)
		return total, ofAllCommands(ctx, err)
	}
	// With Afresh and without WaitForRoom, a short list is posted without a loop (a session on the board), because opening and
	// closing one would triple its commits. The client then makes an idempotency key for the write. If the board has no room for
	// another key, a loop is used after all.
	if opts.Afresh && opts.WaitForRoom == 0 && count <= maxEnqueueItems {
		ctx = WithIdempotencyKey(partway.Track(ctx), "")
		if err := post(ctx, b.writes); CodeOf(err) != boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS {
			return total, ofAllCommands(ctx, err)
		}
	}
	err = b.withLoop(ctx, "post", func(ctx context.Context, loop *Loop) error { return post(ctx, loop.writes) })
	return total, err
}

// readyBatch returns the batch that begins at an offset of the list, after opts.Ready has prepared and perhaps shortened it.
func readyBatch(list *backlog, offset int, opts PostAllOptions) ([]*boardpb.Item, error) {
	batch, err := list.batch(offset)
	if err != nil || opts.Ready == nil {
		return batch, err
	}
	given := len(batch)
	batch, err = opts.Ready(batch, list.order[offset:offset+given])
	if err == nil && (len(batch) == 0 || len(batch) > given) {
		err = fmt.Errorf("PostAllOptions.Ready returned %d items for a batch of %d", len(batch), given)
	}
	return batch, err
}

// checkBacklog looks up the prerequisites that are not in the list, runs the caller's check, and measures the room.
// An item that was posted before may have unknown prerequisites, because they may have been purged since.
func (b *Board) checkBacklog(ctx context.Context, list *backlog, id string, opts PostAllOptions) error {
	awaitLookups := concurrent.Start(func() map[string]bool { return b.findFirstPrerequisites(ctx, list) })
	board, _, err := b.Describe(ctx, ReadOptions{})
	found := awaitLookups()
	if err != nil {
		return err
	}
	sent := 0
	for _, known := range board.GetBacklogs() {
		if known.GetId() == id && !opts.Afresh {
			sent = int(known.GetOffset())
		}
	}
	unsent := list.order[min(sent, len(list.order)):]
	for _, i := range unsent {
		key := list.keys.Key(i)
		for n, need := range list.waits[i].entries {
			// The entries are first the item's needs, and then its after entries.
			after := n >= len(list.needs(i))
			if after && isPattern(need) { // a pattern need not match anything yet
				continue
			}
			if _, listed := list.keys.Find(need); listed || found[need] {
				continue
			}
			if found[need], err = b.hasItem(ctx, need); err != nil {
				return &ItemError{Index: i, Err: err}
			}
			if found[need] {
				continue
			}
			posted, err := b.hasItem(ctx, key)
			if err != nil {
				return &ItemError{Index: i, Err: err}
			}
			if !posted {
				return refuseUnknown(i, key, need, after)
			}
		}
	}
	if opts.Check != nil {
		items := make([]*boardpb.Item, len(unsent))
		for n, i := range unsent {
			if items[n], err = list.item(i); err != nil {
				return err
			}
		}
		err = opts.Check(items)
	}
	if err == nil && opts.CheckIndexes != nil {
		err = opts.CheckIndexes(unsent)
	}
	if err != nil || opts.WaitForRoom > 0 {
		return err
	}
	fit, err := b.measure(ctx, board, list, unsent)
	if err == nil && opts.Measured != nil {
		err = opts.Measured(fit)
	}
	return cmp.Or(err, fit.refusal(b.name))
}

// prerequisitesAtOnce is how many prerequisites are looked up side by side.
const prerequisitesAtOnce = 64

// findFirstPrerequisites looks up in parallel the first prerequisites that are not in the list, and tells which are on the board.
// That saves a distant client a round trip for each. checkBacklog asks again for those that were not found, and reports any failure.
func (b *Board) findFirstPrerequisites(ctx context.Context, list *backlog) map[string]bool {
	lookups, found := map[string]func() bool{}, map[string]bool{}
	isRemote := b.c.node == nil // a client inside a node has no round trips to save
	for i := 0; isRemote && i < list.needed.Len() && len(lookups) < prerequisitesAtOnce; i++ {
		key := list.needed.Key(i)
		if _, listed := list.keys.Find(key); !listed {
			lookups[key] = concurrent.Start(func() bool { has, _ := b.hasItem(ctx, key); return has })
		}
	}
	for key, has := range lookups {
		found[key] = has()
	}
	return found
}

func refuseUnknown(index int, key, prerequisite string, after bool) error {
	r, verb := &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Hint: "correct the name, or post that item first"}, "needs"
	if after {
		r.Field, verb = "after", "comes after"
	}
	r.Message = fmt.Sprintf("%s %s %s, which is neither in the list nor an item on the board", key, verb, prerequisite)
	return &ItemError{Index: index, Err: &Error{Result: r}}
}

func (b *Board) hasItem(ctx context.Context, key string) (bool, error) {
	got, _, err := b.Get(ctx, key, ReadOptions{})
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return got.GetLease().GetPosted(), err
}

// enqueueWhenRoom repeats an Enqueue while the board is full, for the duration wait, and returns how many items it sent. Each try
// halves the batch, because the whole of it may never fit. It does not give up before it has tried a single item.
func enqueueWhenRoom(ctx context.Context, w writes, op *boardpb.Enqueue, wait time.Duration) (*boardpb.Result, int, error) {
	deadline := time.Now().Add(wait)
	for try := 0; ; try++ {
		res, err := w.Enqueue(ctx, op)
		left := time.Until(deadline)
		if !errors.Is(err, ErrLimitBoardBytes) || left <= 0 && len(op.Items) == 1 {
			return res, len(op.Items), err
		}
		if err := w.c.rest(ctx, min(left, backoff(try, 10*time.Millisecond, 5*time.Second))); err != nil {
			return nil, 0, err
		}
		op = proto.CloneOf(op) // the connection may still hold the refused command
		op.Items = op.Items[:(len(op.Items)+1)/2]
	}
}
