package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/client/keynames"
	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// PostToOptions are the options of PostTo.
type PostToOptions struct {
	// RepostRemoved is for a job that needs the items' results. If an earlier attempt has posted an item that was
	// removed since, the item is posted again under the same key.
	RepostRemoved bool
	// Child marks the items as children of the job, as PostAllOptions.Child does.
	Child bool
}

// PostTo posts up to 256 items without keys to a queue such as "emails", all or none, and returns their keys. A key is the
// queue, a slash and a name of 18 characters that sorts by time. Each call posts new items, even if it equals another call.
// A call that is sent again, after a failover or under [WithIdempotencyKey], posts once and returns the same keys.
//
// A job that runs again does not repeat the posts of its earlier attempts: it gets their keys, and the Result's tally counts
// them as existing. The board remembers them for as long as the job's steps; see [Lease.Step].
// The job is that of ctx, or else the one for which a worker has started this process. In a batch, pass the [Lease.Context] of one
// item. If a job of this client posts with another context, the error is [Permanent]; see [OutsideJob].
func (b *Board) PostTo(ctx context.Context, queue string, items []*boardpb.Item, opts PostToOptions) ([]string, *boardpb.Result, error) {
	if len(items) == 0 || len(items) > maxEnqueueItems {
		return nil, nil, refusePostTo("items", fmt.Sprintf("a post has 1 to %d items, not %d", maxEnqueueItems, len(items)), "post a longer list in parts")
	}
	if slices.ContainsFunc(items, func(item *boardpb.Item) bool { return item == nil || item.Key != "" }) {
		return nil, nil, refusePostTo("key", "an item that is posted to a queue has a value and no key", "give either the key or the queue")
	}
	leave, err := b.c.admitPost(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer leave()
	post, err := b.beginPost(ctx, queue, len(items), opts, func() string { return steps.PostDigest(slices.All(items)) })
	if err != nil {
		return nil, nil, err
	}
	// res begins as the answer for items that an earlier attempt of the job has posted. An enqueue replaces it.
	res := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Rev: b.Rev(), Tally: &boardpb.Tally{Existing: uint64(len(items))}}
	if !post.posted || opts.RepostRemoved {
		res, err = post.enqueue(ctx, items)
	} else if err := post.repeatChildren(ctx, len(items)); err != nil {
		return nil, nil, err
	}
	// If the post was refused because its job has completed meanwhile, send it again as an ordinary post.
	if !errors.Is(err, ErrRequestIDReused) && post.leaveDoneJob(ctx, err) {
		res, err = post.enqueue(WithIdempotencyKey(ctx, ""), items) // the board may remember the refusal under the caller's key
	}
	if errors.Is(err, ErrRequestIDReused) {
		res, err = post.replay(inprocess.Patient(ctx), items, err)
	}
	if err != nil {
		return nil, nil, post.nameInDoubt(ctx, err)
	}
	post.finish(ctx)
	keys := make([]string, len(items))
	for i := range keys {
		keys[i] = post.key(i)
	}
	res.Key = keys[len(keys)-1]
	return keys, res, nil
}

// PostToFunc is [Board.PostTo] for a list of any length. The function send must post the list with [Board.PostFunc]. It gets a
// function that gives the key for each index below count, and PostToFunc returns the same function. The digest stands for the list's
// content. A job that runs again with the same digest gets the same keys, and send is not called again once it has succeeded. With
// opts.Child, send must post children.
func (b *Board) PostToFunc(ctx context.Context, queue string, count int, digest string, opts PostToOptions,
	send func(key func(index int) string) error,
) (func(index int) string, error) {
	leave, err := b.c.admitPost(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	post, err := b.beginPost(ctx, queue, count, opts, func() string { return digest })
	if err != nil {
		return nil, err
	}
	if !post.posted || opts.RepostRemoved {
		err = send(post.key)
	} else {
		err = post.repeatChildren(ctx, count)
	}
	if err != nil {
		return nil, err
	}
	post.finish(ctx)
	return post.key, nil
}

func refusePostTo(field, message, hint string) error {
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: message, Hint: hint}}
}

func refuseQueue(to string) error {
	return refusePostTo("to", fmt.Sprintf("%.256q is not the name of a queue", to),
		"give what its keys have before the last slash, such as emails or claims/emails")
}

// namedPost is a post whose items get generated names, or to which its job has given a name.
type namedPost struct {
	b     *Board
	queue string
	first keynames.ItemName // of the first item; the others follow from it
	keys  []string          // instead of those two, if the job has given the post a name

	child         bool
	enclosingStep string // the job's step inside which the children are posted, or ""

	loop   *Loop // the session that holds the job's lease; nil outside a job
	lease  *boardpb.LeaseRef
	step   string // the name of the job's step that records the post, or ""
	posted bool   // the step says that the board has taken the items

	during []string // the job's steps that may have made the post in any attempt
	sentIn uint64   // the generation of the lease, if the job does not number equal posts
}

func (b *Board) beginPost(ctx context.Context, to string, count int, opts PostToOptions, digest func() string) (*namedPost, error) {
	queue, ok := keynames.ParseQueue(to)
	if !ok {
		return nil, refuseQueue(to)
	}
	post := &namedPost{b: b, queue: queue, first: keynames.ReserveItemNames(count), child: opts.Child}
	if err := post.joinJob(ctx, digest); err != nil && !post.leaveDoneJob(ctx, err) {
		return nil, err
	}
	return post, nil
}

func (p *namedPost) key(index int) string {
	if p.keys != nil {
		return p.keys[index]
	}
	return p.first.Keys(p.queue)(index)
}

// nameInDoubt adds the first key to the error of a post whose outcome is unknown, so that the caller can look for it.
// It adds none under an idempotency key, because an earlier call may have posted the items under other keys.
func (p *namedPost) nameInDoubt(ctx context.Context, err error) error {
	failed, is := errors.AsType[*Error](err)
	inDoubt := is && failed.Result.GetProposed() == boardpb.Proposed_PROPOSED_UNKNOWN
	if !inDoubt || stringFrom(ctx, identityKey) != "" {
		return err
	}
	r := proto.CloneOf(failed.Result)
	r.Key = p.key(0)
	r.Message += "; if the post was made, the board has " + r.Key
	return &Error{Result: r, cause: failed.cause, failures: failed.failures}
}

func (p *namedPost) enqueue(ctx context.Context, items []*boardpb.Item) (*boardpb.Result, error) {
	op := &boardpb.Enqueue{SkipExisting: p.step != "", Children: p.child, Step: p.enclosingStep}
	for i, item := range items {
		named := proto.CloneOf(item)
		named.Key = p.key(i)
		op.Items = append(op.Items, named)
	}
	// The caller's idempotency key was used up when the step that records this post was stored.
	if p.step != "" {
		ctx = WithIdempotencyKey(inprocess.Patient(ctx), "")
	}
	onBoardOfJob := p.loop != nil && p.loop.b.c == p.b.c && p.loop.b.name == p.b.name
	if onBoardOfJob {
		op.Fence = p.lease // the board then takes the items only while the job holds its lease
		return p.loop.Enqueue(ctx, op)
	}
	return p.b.Enqueue(ctx, op)
}

// replay handles a repeat of PostTo under the caller's idempotency key. The repeat has generated new names, so the board has
// refused it as another command. replay looks up the names of the first call, and sends the items under those.
// The board then gives its first answer again, or still refuses the idempotency key if more than the names differ.
func (p *namedPost) replay(ctx context.Context, items []*boardpb.Item, reused error) (*boardpb.Result, error) {
	// WaitCancel serves as the look-up. The first call is not waiting, so cancelling it changes nothing, and the board replies with
	// what it remembers of that call's answer.
	recall := &boardpb.WaitCancel{IdempotencyKey: stringFrom(ctx, identityKey)}
	var earlier *boardpb.Result
	err := p.b.withLoop(ctx, "post", func(ctx context.Context, loop *Loop) error {
		ans, err := loop.submit(ctx, ctx, &boardpb.Command{Op: &boardpb.Command_WaitCancel{WaitCancel: recall}})
		earlier = ans.result
		return err
	})
	if err != nil {
		return nil, unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, err, "this post was sent before, and its key could not be looked up: %v", err)
	}
	named, ok := keynames.ParseItemName(earlier.GetKey())
	if !ok {
		return nil, reused
	}
	p.first = named
	// A successful answer has the key of the last item, whereas most refusals have the key of the first.
	if earlier.Outcome == boardpb.Outcome_OUTCOME_OK {
		p.first = named.Plus(1 - len(items))
	}
	return p.enqueue(ctx, items)
}
