package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client/keynames"
	"raftboard/client/worker/steps"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// PostNamed posts up to 256 children of a job under one name, all or none, and returns their keys. They get new keys in a queue, as
// with [Board.PostTo]. If queue is "", they must have keys of their own.
//
// As with a step, the first post of a name stands: a later run of the job gets the same keys and posts nothing, whatever it passes.
// So the children do not run again if a deploy or a model changes their input. A run may use a name only once, and a job that
// returns that refusal is parked. The job is found as for PostAllOptions.Child.
func (b *Board) PostNamed(ctx context.Context, name, queue string, items []*boardpb.Item) (keys []string, res *boardpb.Result, err error) {
	if err := checkNamedPost(name, queue, items); err != nil {
		return nil, nil, err
	}
	leave, err := b.c.admitPost(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer leave()
	loop, job, err := b.findParent(ctx)
	if err != nil {
		return nil, nil, err
	}
	if job.TakeName != nil {
		giveBack, refused := job.TakeName(name)
		if refused != nil {
			return nil, nil, refuseTakenName(name, refused)
		}
		defer func() {
			if err != nil { // like a step that has failed, the post may be tried again
				giveBack()
			}
		}()
	}
	post := &namedPost{b: b, child: true, enclosingStep: job.Step(ctx), loop: loop, lease: job.Lease, step: steps.PostStepPrefix + steps.Hash("name", name)}
	if res, err = post.postOnce(inprocess.Patient(ctx), queue, items); err != nil {
		return nil, nil, err
	}
	res.Key = post.keys[len(post.keys)-1]
	return post.keys, res, nil
}

func checkNamedPost(name, queue string, items []*boardpb.Item) error {
	isMiskeyed := func(item *boardpb.Item) bool { return item == nil || (item.Key == "") == (queue == "") }
	switch _, isQueue := keynames.ParseQueue(queue); {
	case name == "" || len(name) > boardpb.MaxStepNameBytes:
		return refusePostTo("name", fmt.Sprintf("the name of a child has 1 to %d bytes, not %d", boardpb.MaxStepNameBytes, len(name)), "name it as you would a step")
	case len(items) == 0 || len(items) > maxEnqueueItems:
		return refusePostTo("items", fmt.Sprintf("a post has 1 to %d items, not %d", maxEnqueueItems, len(items)), "post a longer list in parts, each with its own name")
	case slices.ContainsFunc(items, isMiskeyed):
		return refusePostTo("key", "a child needs either a key or a queue", "give one of the two")
	case queue != "" && !isQueue:
		return refuseQueue(queue)
	}
	return nil
}

func refuseTakenName(name string, cause error) error {
	if !errors.Is(cause, steps.ErrNameTaken) {
		return cause
	}
	return refusePostTo(leaseinfo.FieldRepeatedName, fmt.Sprintf("this run has used the name %q for a child already, so this post would get that child", name),
		"give each child its own name; in a loop, put the index into the name")
}

// postOnce posts the items, unless an earlier post of the name has arrived. It leaves the keys in p.keys.
// The step records the keys before the post, and the board's mark of the first child shows whether the post has followed.
func (p *namedPost) postOnce(ctx context.Context, queue string, items []*boardpb.Item) (*boardpb.Result, error) {
	wanted := keysFor(queue, items)
	p.keys = wanted
	if err := p.loadOrStore(ctx); err != nil {
		return nil, err
	}
	ctx = WithIdempotencyKey(ctx, "")
	switch arrived, err := p.hasChild(ctx, p.keys[0]); {
	case err != nil:
		return nil, err
	case arrived:
		res := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Rev: p.b.Rev(), Tally: &boardpb.Tally{Existing: uint64(len(p.keys))}}
		return res, p.repeatChildren(ctx, len(p.keys))
	}
	// Keep the recorded keys where they fit, because a copy of this request may be about to post under them.
	isSameQueue := queue != "" && queueOfKey(p.keys[0]) == queueOfKey(wanted[0])
	if fits := slices.Equal(p.keys, wanted) || isSameQueue && len(p.keys) == len(wanted); !fits {
		p.keys = wanted
		if err := p.store(ctx); err != nil {
			return nil, err
		}
	}
	return p.enqueue(ctx, items)
}

func queueOfKey(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// keysFor returns the items' own keys, or new ones in a queue.
func keysFor(to string, items []*boardpb.Item) []string {
	key := func(i int) string { return items[i].Key }
	if queue, _ := keynames.ParseQueue(to); to != "" {
		key = keynames.ReserveItemNames(len(items)).Keys(queue)
	}
	keys := make([]string, len(items))
	for i := range keys {
		keys[i] = key(i)
	}
	return keys
}

// hasChild tells whether the job has a key as its child.
func (p *namedPost) hasChild(ctx context.Context, key string) (bool, error) {
	// The list begins behind After, so that is the key cut short. Siblings may lie in between.
	q := &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_CHILDREN, Key: p.lease.Key, Generation: p.lease.Generation, After: key[:len(key)-1], Limit: 16,
		WithoutValues: true}
	for {
		page, _, err := p.loop.b.Waits(ctx, q, ReadOptions{})
		found := slices.ContainsFunc(page.GetItems(), func(row *wirepb.AwaitedRow) bool { return row.Key == key })
		if isPast := page.GetNext() == "" || page.Next > key; found || isPast {
			return found, err
		}
		q.After, q.Limit = page.Next, 0
	}
}
