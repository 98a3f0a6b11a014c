package toolset

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// unattendedTTL is the default duration of a lease that nobody renews for the model. A namespace's
// default can shrink to seconds, which is less than one turn of a model.
const unattendedTTL seconds = 600

func claimTool() Tool {
	return define("bb_claim", Adds, "Claim a work item before you work on it. Give one of next, key and keys. You get its input and a lease for bb_finish.",
		0, []param{
			{"next", aString, "the next ready item of a pattern, such as claims/*"},
			{"key", aString, ""},
			{"keys", aList, "all or none"},
			{"wait", aWait, ""},
			{"ttl", aTTL, ""},
		}, claim)
}

type claimInput struct {
	Next, Key string
	Keys      []string
	Wait, TTL seconds
}

func claim(ctx context.Context, a *Agent, in claimInput) (*client.Observation, error) {
	if a.Item != nil {
		return ownItem(ctx, a, in)
	}
	// A Keeper renews the leases of the agent's loop (its session on the board). Without a Keeper, a lease must last longer.
	// With one, the empty call of inLoop tells the Keeper the agent's loop. The Keeper must know it even if nothing is granted.
	if a.Keeper == nil {
		in.TTL = cmp.Or(in.TTL, unattendedTTL)
	} else if err := a.inLoop(ctx, func(*client.Loop) error { return nil }); err != nil {
		return nil, err
	}
	req := lease.Request{Next: in.Next, Key: in.Key, Keys: in.Keys, TTLMs: in.TTL.orDefault(), WaitMs: in.Wait.wait().Milliseconds()}
	if in.Next != "" { // limit the attempts as a worker does, so that an item which crashes its agents gets parked
		var err error
		if req.MaxAttempts, err = a.attemptLimit(ctx, in.Next); err != nil {
			return nil, err
		}
	}
	faults := earlierFaults{}
	defer faults.wait()
	req.OnGrant = func(grant *boardpb.Result) { faults.start(ctx, a.board(), grant) }
	grants, res, err := a.take(ctx, req)
	if _, err := accepted(res, err); err != nil {
		return nil, err
	}
	return describeGrants(ctx, a, grants, faults)
}

// take claims for the agent. An agent with a keeper first asks without waiting, because a grant to
// a waiting claim takes two more commits to confirm.
func (a *Agent) take(ctx context.Context, req lease.Request) ([]lease.Grant, *boardpb.Result, error) {
	if a.Keeper != nil && req.Next != "" && req.WaitMs > 0 {
		now := req
		now.WaitMs = 0
		if grants, res, err := a.Loops.Claim(ctx, a.Caller, now); err != nil || len(grants) > 0 {
			return grants, res, err
		}
	}
	return a.Loops.Claim(ctx, a.Caller, req)
}

func describeGrants(ctx context.Context, a *Agent, grants []lease.Grant, faults earlierFaults) (*client.Observation, error) {
	heads, files := make([]string, len(grants)), make([]string, len(grants))
	next := "To save partial work, and when you are done, call bb_finish with the lease."
	for i, g := range grants {
		a.Depths.note(g.Result.Depth)
		if g.Result.HasAttachments {
			files[i] = itemFiles(ctx, a.board(), g.Handle.Key, fileListBytes/len(grants))
		}
		lead := "claimed"
		if g.Result.Renewed {
			// A subagent shares its parent's session, and so would be granted its parent's item.
			lead = "you already hold this:"
			next = "What you already hold is no new grant. If you did not claim it yourself, another agent " +
				"in your session is working on it: leave it, and call bb_claim with next. Otherwise call bb_finish with the lease when you are done."
		}
		heads[i] = fmt.Sprintf("%s %s (generation %d, attempt %d, %s)\nlease: %s", lead, g.Handle.Key, g.Handle.Generation, g.Attempt,
			a.granted(g.Handle, g.Result), g.Handle)
		if g.Input == nil && !g.InputGone && !g.Result.Renewed {
			heads[i] += "\nNobody posted this key, so it has no input. If you mistyped it, release it."
		}
	}
	// Fit lowers room, the bytes for each grant, until the whole text fits into an answer.
	return answer(modeltext.Fit(pageBytes/len(grants), 0, func(room int) (string, error) {
		var out lines
		for i, g := range grants {
			out.add("%s", heads[i])
			if details := describeGrant(g, room); len(details) > 0 {
				out.add("%s", modeltext.FenceItem(g.Input, details.String()))
			}
			fault := faults.of(g.Handle.Key)
			if len(fault) > room {
				fault = "\nWarning: its earlier result has problems, which bb_claim with this key alone lists."
			}
			out[len(out)-1] += inputWarnings(g, room) + fault + files[i]
		}
		return out.String() + "\n" + next, nil
	}))
}

// describeGrant lists what others left with an item. It shows at most room bytes of the input, and about as many
// of the prerequisites.
func describeGrant(g lease.Grant, room int) (out lines) {
	r := g.Result
	switch input := textOf(g.Input); {
	case g.InputGone:
		out.add("input: the board no longer has it")
	case g.Input != nil:
		end := runeStart(input, room)
		out.add("input:\n%s", indent(input[:end]))
		if end < len(input) {
			out.add("(the first %d of %d bytes; bb_read %s@%d has all of your input)", end, len(input), g.Handle.Key, cmp.Or(r.PostedVersion, r.Version))
		}
	}
	if r.PostedVersion != 0 {
		out.add("written to the item since it was posted: %s@%d", g.Handle.Key, r.Version)
	}
	if r.ValueGone {
		out.add("(prerequisites may be left out; bb_claim with this key alone lists them)")
	}
	if again := r.Retried; again != nil {
		out.add("sent back by %s", again.By)
		if again.Note != "" {
			out.add("%s", indent(again.Note))
		}
		if again.ResultRef != "" {
			out.add("earlier result by %s, for bb_read: %s", again.Worker, again.ResultRef)
		}
		if again.InputRef != "" {
			out.add("(that was made from another input, %s)", again.InputRef)
		}
	}
	for i, need := range r.Needs {
		room -= len(need.Key) + len(need.ResultRef) + len("needed , result: \n")
		if room < 0 && i > 0 {
			out.add("(and %d more prerequisites; bb_claims with status done lists their results)", len(r.Needs)-i)
			break
		}
		out.add("needed %s, result: %s", need.Key, cmp.Or(need.ResultRef, "none"))
	}
	if len(r.Needs) > 1 {
		out.add("(bb_claims with these keys shows the results in one call)")
	}
	for _, p := range r.Previous {
		line := fmt.Sprintf("earlier attempt by %s: %s", p.Owner, word(p.EndedBy, "ENDED_BY_"))
		if p.InputRef != "" {
			line += "; it had another input, " + p.InputRef
		}
		if refs := slices.Concat(p.PartialRefs, p.OutdatedRefs); len(refs) > 0 {
			line += "; partial work for bb_read: " + strings.Join(refs, ", ")
		}
		if p.PartialOmitted > 0 {
			line += fmt.Sprintf(" and %d older keys", p.PartialOmitted)
		}
		out.add("%s", line)
		if p.Reason != "" {
			out.add("%s", indent(p.Reason))
		}
	}
	return out
}
