package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// One request in so many loses an answer that has arrived, as many are repeated after their answer, and as many are followed by
// a late copy of one of the recent ones.
const mishapOneIn, recentRequests = 5, 6

// A syncLane sends a worker's requests one after the other under numbered idempotency keys, and plays a bad network.
type syncLane struct {
	web       *httpCaller
	canceller *client.Board
	dice      *rand.Rand
	lease     time.Duration

	isCalm bool          // there are no more mishaps
	recent []syncRequest // the last ones that were answered
	copies sync.WaitGroup
}

// A syncRequest is a request as it is sent, and as it is recorded.
type syncRequest struct {
	httpRequest
	args history.Args
}

// partAnswer is the outcome of a part.
type partAnswer struct {
	Outcome, Code string
	Claims        []grantAnswer
	NoMore        struct{ Code string } `json:"no_more"`
}

type grantAnswer struct {
	Key, Lease string
	Generation uint64
	NoSteps    bool `json:"no_steps"`
	Steps      []struct {
		Name  string
		Value json.RawMessage
	}
}

func (g grantAnswer) told() terms.SyncGrant {
	told := terms.SyncGrant{Key: g.Key, Generation: g.Generation}
	if g.NoSteps || g.Steps != nil {
		told.Steps = map[string]string{}
	}
	for _, step := range g.Steps {
		told.Steps[step.Name] = string(step.Value)
	}
	return told
}

// send repeats a request until it is answered, and returns an outcome for each part. It returns none if ctx ends first.
func (l *syncLane) send(ctx context.Context, parts []plannedPart, wait time.Duration) []partAnswer {
	r := l.request(parts, wait)
	a := l.record(ctx, terms.Sync, l.web.name, r, func(ctx context.Context) httpAnswer {
		if l.hasMishap() {
			l.loseAnswer(ctx, r)
		}
		return l.web.call(ctx, r.httpRequest)
	})
	if a.Outcome != "ok" {
		return nil
	}
	if l.hasMishap() {
		l.sendCopy(ctx, terms.SyncRepeat, l.web.name, r, l.anyNode())
	}
	if len(l.recent) > 0 && l.hasMishap() {
		late, node := l.recent[l.dice.IntN(len(l.recent))], l.anyNode()
		sender := fmt.Sprintf("%s/copy-%d", l.web.name, l.web.counter) // copies may overlap, and a client's operations may not
		l.copies.Go(func() { l.sendCopy(ctx, terms.SyncLateCopy, sender, late, node) })
	}
	l.recent = append(l.recent[max(0, len(l.recent)-recentRequests+1):], r)
	return a.Parts
}

func (l *syncLane) hasMishap() bool { return !l.isCalm && l.dice.IntN(mishapOneIn) == 0 }

func (l *syncLane) anyNode() int {
	return l.web.nodeAfter(l.dice.IntN(len(l.web.env.Cluster.Nodes())))
}

// loseAnswer makes a try, and throws its answer away. Now and then the first item that it was granted is cancelled before the next try.
func (l *syncLane) loseAnswer(ctx context.Context, r syncRequest) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for _, lost := range l.web.try(ctx, l.anyNode(), r.httpRequest).Parts {
		if len(lost.Claims) == 0 || l.dice.IntN(3) > 0 {
			continue
		}
		const withDependents = false
		key := lost.Claims[0].Key
		op := history.Op{Client: l.web.name + "/canceller", Kind: history.Cancel, Key: key}
		_, _ = l.web.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) { // the history has the outcome
			return l.canceller.Do(ctx, cancelOf(&boardpb.Selection{Keys: []string{key}}, withDependents))
		})
	}
}

// sendCopy sends an answered request once more.
func (l *syncLane) sendCopy(ctx context.Context, kind history.Kind, sender string, r syncRequest, node int) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	l.record(ctx, kind, sender, r, func(ctx context.Context) httpAnswer { return l.web.try(ctx, node, r.httpRequest) })
}

func (l *syncLane) record(ctx context.Context, kind history.Kind, sender string, r syncRequest, do func(context.Context) httpAnswer) (a httpAnswer) {
	op := history.Op{Client: sender, Kind: kind, Args: r.args}
	_, _ = l.web.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) { // a has the outcome
		a = do(ctx)
		outcomes := make([]terms.SyncOutcome, len(a.Parts))
		for i, p := range a.Parts {
			outcomes[i] = terms.SyncOutcome{Answer: cmp.Or(p.Code, p.Outcome), Refusal: p.NoMore.Code}
			for _, g := range p.Claims {
				outcomes[i].Grants = append(outcomes[i].Grants, g.told())
			}
		}
		a.Value, _ = json.Marshal(outcomes) // plain data
		return a.result()
	})
	return a
}

func (l *syncLane) request(parts []plannedPart, wait time.Duration) syncRequest {
	sent, recorded := make([]members, len(parts)), make([]terms.SyncPart, len(parts))
	for i, p := range parts {
		sent[i], recorded[i] = p.json(), p.SyncPart
	}
	r := post("/sync", members{"next": items, "ttl_ms": l.lease.Milliseconds(), "wait_ms": wait.Milliseconds(), "parts": sent})
	r.key = l.web.nextKey()
	text, _ := json.Marshal(recorded) // plain data
	return syncRequest{r, history.Args{Identity: r.key, Value: string(text), Wait: wait}}
}

func (p plannedPart) json() members {
	if p.job == nil {
		return members{"loop": p.slot.loop, "claim": p.Claim}
	}
	news := members{}
	if p.Total > 0 {
		news = members{"counts": members{"usd": p.Total}, "rising": []string{"usd"}}
	}
	body := news
	switch {
	case p.Do == terms.DoComplete:
		body = members{"result": json.RawMessage(p.Value), "report": news}
	case p.Do == terms.DoSteps && p.Value == "":
		body["forget"] = []string{p.Step}
	case p.Do == terms.DoSteps:
		body["steps"] = []members{{"name": p.Step, "value": json.RawMessage(p.Value)}}
	}
	return members{"lease": p.job.lease, p.Do: body, "claim": p.Claim}
}
