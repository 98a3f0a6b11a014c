package workload

import (
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// HTTPCluster is a Cluster whose nodes serve HTTP.
type HTTPCluster interface {
	// DialHTTP is Dial for HTTP. The token is empty where the nodes check none.
	DialHTTP(name string) (t *http.Transport, token string, err error)
	// URL is the address of a node's HTTP port.
	URL(node int) string
}

// overHTTP runs a workload with its claims and writes on the HTTP routes. The harness still sets up
// and observes over gRPC, so the two APIs must agree.
type overHTTP struct{ Workload }

// Name implements Workload.
func (w overHTTP) Name() string { return w.Workload.Name() + history.HTTPSuffix }

// Run implements Workload.
func (w overHTTP) Run(ctx context.Context, e Env) error {
	e, err := e.withHTTP()
	if err != nil {
		return err
	}
	return w.Workload.Run(ctx, e)
}

func (e Env) withHTTP() (Env, error) {
	e.web, _ = e.Cluster.(HTTPCluster)
	if e.web == nil {
		return e, errors.New("this driver's nodes do not serve HTTP")
	}
	return e, nil
}

// callID is the context key of the recorded operation that a request belongs to.
type callID struct{}

// httpCaller plays a user's script: it knows the routes and their JSON, and shares no code with the gateway.
type httpCaller struct {
	env         Env
	name, token string
	transport   *http.Transport

	// Only httpCaller.call changes these.
	node      int    // the node to ask next
	keyPrefix string // an idempotency key is this prefix and the counter
	counter   int
	took      time.Duration // how long the last answer took
}

// dialHTTP returns nil if the workload runs over gRPC.
func (e Env) dialHTTP(name string, first int) (*httpCaller, error) {
	if e.web == nil {
		return nil, nil
	}
	t, token, err := e.web.DialHTTP(name)
	if err != nil {
		return nil, err
	}
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) { // a dial outlives its request
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		return dial(ctx, network, addr)
	}
	return &httpCaller{env: e, name: name, token: token, transport: t, node: first, keyPrefix: fmt.Sprintf("lane:%.12x:", cryptorand.Text())}, nil
}

func (h *httpCaller) close() {
	if h != nil {
		h.transport.CloseIdleConnections()
	}
}

// members are the members of a JSON object.
type members = map[string]any

type httpRequest struct {
	method, path string // the path is below the board
	body         any
	key          string // the idempotency key
	// fresh marks a claim or a renewal. Its answer describes the lease as it is now, so a retry may be refused
	// although the first try was applied.
	fresh bool
}

func post(path string, body any) httpRequest {
	return httpRequest{method: http.MethodPost, path: path, body: body}
}

func put(path string, value []byte) httpRequest {
	return httpRequest{method: http.MethodPut, path: path, body: json.RawMessage(value)}
}

type httpAnswer struct {
	Outcome, Code, Proposed, Message string
	Key, Loop, Lease                 string
	Rev, Version, Generation         uint64
	Replayed                         bool
	Value                            json.RawMessage
	TTL                              int64 `json:"ttl_ms"`
	ExpiresIn                        int64 `json:"expires_in_ms"`
	Ended                            []leaseName
	Claim                            *httpAnswer  // the next item, if a completion has claimed one
	Parts                            []partAnswer // of sync
	Previous                         []struct {
		EndedBy string `json:"ended_by"`
	}

	sent time.Time
}

type leaseName struct {
	Key        string
	Generation uint64
}

// noAnswer stands in for an answer that did not arrive.
func noAnswer(mayHaveRun bool, why string) httpAnswer {
	if mayHaveRun {
		return httpAnswer{Code: "unavailable", Proposed: "unknown", Message: why}
	}
	return httpAnswer{Code: "unavailable", Proposed: "no", Message: why}
}

// result returns the answer as the Go client would.
func (a httpAnswer) result() (*boardpb.Result, error) {
	res := &boardpb.Result{Key: a.Key, Rev: a.Rev, Version: a.Version, Generation: a.Generation, Replayed: a.Replayed, Value: a.Value, Message: a.Message,
		Outcome:  boardpb.Outcome(boardpb.Outcome_value["OUTCOME_"+strings.ToUpper(a.Outcome)]),
		Code:     boardpb.Code(boardpb.Code_value["CODE_"+strings.ToUpper(a.Code)]),
		Proposed: boardpb.Proposed(boardpb.Proposed_value["PROPOSED_"+strings.ToUpper(a.Proposed)])}
	if a.Code != "" {
		return nil, &client.Error{Result: res}
	}
	return res, nil
}

// try sends a request to one node, once. Several goroutines may use it.
func (h *httpCaller) try(ctx context.Context, node int, r httpRequest) httpAnswer {
	if r.body == nil {
		r.body = members{}
	}
	body, err := json.Marshal(r.body)
	if err != nil {
		return noAnswer(false, err.Error())
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, r.method, h.env.web.URL(node)+"/v1/boards/"+h.env.Board+r.path, bytes.NewReader(body))
	if err != nil {
		return noAnswer(false, err.Error())
	}
	req.GetBody = nil // or net/http would repeat the request unseen
	req.Header.Set("Raftboard-As", h.name)
	if h.token != "" {
		req.Header.Set("Authorization", "Bearer "+h.token)
	}
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	if id, recorded := ctx.Value(callID{}).(string); recorded {
		req.Header.Set("Raftboard-Call-Id", id)
	}
	a := httpAnswer{sent: time.Now()}
	resp, err := h.transport.RoundTrip(req)
	if err != nil {
		return noAnswer(connected.Load(), err.Error())
	}
	body, err = io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close(), json.Unmarshal(body, &a)); err != nil {
		return noAnswer(true, err.Error())
	}
	if resp.StatusCode == http.StatusOK { // a script believes the status, so the checkers judge the status
		a.Outcome, a.Code = "ok", ""
	} else if a.Outcome == "ok" {
		a.Outcome, a.Code = "", "internal"
	}
	return a
}

// hangUpOneIn says that one in so many first tries is cut short, so that answers are lost without a fault too.
const hangUpOneIn = 8

// nextKey is the idempotency key that the next call will use.
func (h *httpCaller) nextKey() string { return fmt.Sprintf("%s%012x", h.keyPrefix, h.counter+1) }

// call repeats a request under one idempotency key, from node to node, until it is answered or ctx ends.
func (h *httpCaller) call(ctx context.Context, r httpRequest) httpAnswer {
	r.key = h.nextKey()
	h.counter++
	uncertain := false
	for n := 0; ; n++ {
		patience := time.Duration(2+n) * time.Second / 2
		if n == 0 && rand.N(hangUpOneIn) == 0 {
			patience = rand.N(h.took + 1)
		}
		try, cancel := context.WithTimeout(ctx, patience)
		a := h.try(try, h.node, r)
		cancel()
		switch {
		case a.Code == "unavailable", a.Code == "limit_requests":
			uncertain = uncertain || a.Proposed == "unknown"
		// An earlier try may have been applied, so this refusal does not prove that the request failed.
		case a.Code != "" && r.fresh && uncertain:
			return noAnswer(true, "an answer was lost, and then: "+a.Message)
		default:
			h.took = min(time.Since(a.sent), tookAtMost)
			return a
		}
		h.node = h.nodeAfter(h.node)
		if !rest(ctx, time.Duration(n)*shortestRest/2) {
			return noAnswer(uncertain, a.Message)
		}
	}
}

// nodeAfter skips the nodes that are gone for good.
func (h *httpCaller) nodeAfter(node int) int {
	for names := h.env.Cluster.Nodes(); ; {
		node = (node + 1) % len(names)
		if names[node] != "" {
			return node
		}
	}
}

func (h *httpCaller) postItem(ctx context.Context, item *boardpb.Item) (*boardpb.Result, error) {
	return h.call(ctx, post("/items", members{"key": item.Key, "value": json.RawMessage(item.Value), "priority": item.Priority,
		"delay_ms": item.DelayMs, "needs": item.Needs})).result()
}

// writeAt sends the set or append that op describes to one node, once, and records it. Env.applyAt does so over gRPC.
func (h *httpCaller) writeAt(ctx context.Context, node int, op history.Op) *boardpb.Result {
	r := post("/append/"+op.Key, json.RawMessage(op.Args.Value))
	if op.Kind == history.Set {
		r = put(fmt.Sprintf("/keys/%s?if_version=%d", op.Key, op.Args.IfVersion), []byte(op.Args.Value))
	}
	r.key, op.Asked = op.Args.Identity, h.env.Cluster.Nodes()[node]
	res, err := h.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) { return h.try(ctx, node, r).result() })
	if err != nil {
		return clientRefusal(err)
	}
	return res
}
