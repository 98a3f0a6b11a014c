package toolset

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/concurrent"
)

// nextStep returns the last sentence of the answer to an agent that has ended a lease.
func (a *Agent) nextStep() string {
	if a.Item != nil {
		return "That was your only item, so you can stop."
	}
	return "For more work, call bb_claim."
}

// ownItem answers bb_claim for an agent that a worker started for one item. It only reads, because
// a real claim could be granted anew after the worker's lease has ended.
func ownItem(ctx context.Context, a *Agent, in claimInput) (*client.Observation, error) {
	h := *a.Item
	principal := a.startPrincipal(ctx)
	row, err := a.item(ctx, h.Key)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, err
	}
	record := row.GetLease()
	if record.GetState() != boardpb.LeaseState_LEASE_STATE_HELD || record.Generation != h.Generation || record.Loop != h.Loop {
		return itemIsOver(h, record), nil
	}
	if me, err := principal(); err != nil {
		return nil, err
	} else if me != record.Owner {
		return foreignItem(h, "belongs to "+record.Owner+", and you are "+me), nil
	}
	if offered, err := a.hasOffered(ctx, row); err != nil {
		return nil, err
	} else if offered {
		return ok("No more work for you: you have %s", offeredText(h.Key))
	}
	if slices.ContainsFunc(append(in.Keys, in.Key), func(key string) bool { return key != "" && key != h.Key }) {
		return nil, badInput("you were started for %s, and can claim nothing else; without key and keys you get that item", h.Key)
	}
	files := func() string { return "" }
	if record.HasAttachments || len(record.Needs)+len(record.After) > 0 {
		files = concurrent.Start(func() string { return itemFiles(ctx, a.board(), h.Key, fileListBytes) })
		defer files()
	}
	g, err := grantOf(ctx, a, record)
	if err != nil {
		return nil, err
	}
	var omitted string
	if n := len(record.Needs) - len(g.Result.Needs); n > 0 {
		omitted = fmt.Sprintf("It needed %d more items; bb_claims with status done lists their results.\n", n)
	}
	return ok("claimed %s (generation %d, attempt %d, renewed for you; it is your only item)\nlease: %s\n%s\n%s%s",
		h.Key, h.Generation, g.Attempt, h, quotedGrant(g, pageBytes)+earlierFault(ctx, a.board(), record.Retried)+files(), omitted, modeltext.ItemRules)
}

// grantOf rebuilds, from reads alone, the grant with which the worker claimed the agent's item. It lists at most a page
// of the prerequisites.
func grantOf(ctx context.Context, a *Agent, record *boardpb.Lease) (lease.Grant, error) {
	b, h := a.board(), *a.Item
	item, _, err := b.Get(ctx, h.Key, client.ReadOptions{})
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return lease.Grant{}, err
	}
	r := &boardpb.Result{Key: h.Key, Value: item.GetEntry().GetValue(), Version: item.GetEntry().GetVersion(),
		Previous: record.Previous, Retried: record.Retried, InputNotes: item.GetInputNotes()}
	if record.PostedVersion < r.Version {
		r.PostedVersion = record.PostedVersion
	}
	r.Needs = make([]*boardpb.Need, min(len(record.Needs), pageRows))
	if err := concurrent.Each(len(r.Needs), a.atOnce(), func(i int) error {
		need, err := a.item(ctx, record.Needs[i])
		r.Needs[i] = &boardpb.Need{Key: record.Needs[i], ResultRef: need.GetLease().GetResultRef()}
		if errors.Is(err, client.ErrForbidden) { // a token may be allowed to read the item, but not its prerequisites
			return nil
		}
		return err
	}); err != nil {
		return lease.Grant{}, err
	}
	g := lease.Grant{Handle: h, Result: r, Attempt: attemptOf(record)}
	g.Input, err = b.InputOf(ctx, r)
	g.InputGone = errors.Is(err, client.ErrCompacted)
	if g.InputGone {
		err = nil
	}
	return g, err
}

func itemIsOver(h lease.Handle, record *boardpb.Lease) *client.Observation {
	i := slices.IndexFunc(record.GetPrevious(), func(p *boardpb.Previous) bool { return p.Generation == h.Generation && p.Loop == h.Loop })
	if i < 0 {
		return foreignItem(h, "is unknown on this board")
	}
	switch cause := record.Previous[i].EndedBy; cause {
	case boardpb.EndedBy_ENDED_BY_COMPLETED, boardpb.EndedBy_ENDED_BY_FAILED, boardpb.EndedBy_ENDED_BY_RELEASED:
		return &client.Observation{Outcome: "ok", Text: fmt.Sprintf("No more work for you: you were started for %s alone, and it was %s. You can stop. %s",
			h.Key, word(cause, "ENDED_BY_"), ifNoWorker)}
	default:
		return foreignItem(h, "has ended ("+word(cause, "ENDED_BY_")+")")
	}
}

const ifNoWorker = "If no worker started you, ask your user to unset RAFTBOARD_LEASE and to start you again."

func foreignItem(h lease.Handle, what string) *client.Observation {
	return &client.Observation{Outcome: "no_lease",
		Text: fmt.Sprintf("no_lease: you were started for %s alone, but that lease %s. Stop this work. %s", h.Key, what, ifNoWorker)}
}
