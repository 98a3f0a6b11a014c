package mcp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/gateway/lease"
	"raftboard/gateway/problem"
	"raftboard/gateway/toolset"
	"raftboard/internal/jsonscan"
	"raftboard/internal/lazyregexp"
)

// handler is the /mcp endpoint of a node.
type handler struct {
	version string
	catalog func() *toolset.Catalog
	loops   lease.Loops
	waits   openWaits

	mu      sync.Mutex
	servers map[toolset.Set]http.Handler
}

// Handler serves Streamable HTTP without sessions. It expects the gateway to have checked Host and
// Origin, bounded the body, and put the caller into the request's context.
func Handler(version string) http.Handler {
	return &handler{version: version, catalog: sync.OnceValue(toolset.NewCatalog), servers: map[toolset.Set]http.Handler{}}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := caller.BodyOf(r) // the gateway has it in memory
	r.Body = io.NopCloser(bytes.NewReader(body))
	s, set, err := h.parse(r)
	if refused, is := errors.AsType[*client.Error](cmp.Or(err, toolset.CheckSize(body), checkBatch(body))); is {
		problem.Write(w, refused.Result)
		return
	}
	defer h.waits.register(w, r, s, body)()
	// The SDK gets a context that is never cancelled, because it would send an empty answer when the node shuts down.
	// Instead, s.endCalls ends the tool call, and the model is told why.
	h.server(set).ServeHTTP(&answerWriter{ResponseWriter: w}, r.WithContext(s.in(context.WithoutCancel(r.Context()))))
}

// maxBatch bounds a JSON-RPC batch, which older versions of the protocol allow. The SDK runs all its calls at once.
const maxBatch = 64

func checkBatch(body []byte) error {
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) || !jsonscan.Valid(body) { // the SDK reports what is malformed
		return nil
	}
	messages := 0
	for range jsonscan.Elements(body) {
		messages++
	}
	if messages <= maxBatch {
		return nil
	}
	return &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "body", Got: uint64(messages), Limit: maxBatch,
		Message: "the batch has too many messages", Hint: "send each in a request of its own"}}
}

// answerWriter flushes only keepalives, which are comment lines of the event stream. The server sends no progress
// events, so its one event is the answer and ends the stream. Without a flush, that answer leaves in one write instead
// of two.
type answerWriter struct {
	http.ResponseWriter
	comment bool // the last write was a comment line
}

func (w *answerWriter) Write(p []byte) (int, error) {
	w.comment = len(p) > 0 && p[0] == ':'
	return w.ResponseWriter.Write(p)
}

func (w *answerWriter) FlushError() error {
	if !w.comment {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// boardName is a constant: the board names that are safe to put into a model's instructions. The board checks the name
// more closely.
var boardName = lazyregexp.New(`^[\w.-]{0,64}$`)

// parse reads the caller, the board and the toolsets from a request. Its error is a *client.Error.
func (h *handler) parse(r *http.Request) (*session, toolset.Set, error) {
	refuse := func(field, message, hint string) (*session, toolset.Set, error) {
		return nil, toolset.Set{}, &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: message, Hint: hint}}
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	board := strings.Join(query["board"], ",")
	toolsets := strings.Join(query["toolsets"], ",")
	key := r.Header.Get("Idempotency-Key")
	query.Del("board")
	query.Del("toolsets")
	who := caller.From(r.Context())
	switch {
	case err != nil || len(query) > 0:
		return refuse("query", "the URL takes only the parameters board and toolsets", "write it as /mcp?board=NAME&toolsets=phases,transcript")
	case strings.Contains(board+toolsets, "${"):
		return refuse("query", "the URL holds a literal ${…}, so its variable was not set", "export the variable, then start the client again")
	case !boardName.MatchString(board):
		return refuse("board", "this is not the name of one board", "GET /v1/boards lists them")
	case !utf8.ValidString(key) || !utf8.ValidString(who.Agent):
		return refuse("header", "Idempotency-Key or Raftboard-Agent is not UTF-8", "use letters, digits and dashes")
	}
	set, err := h.catalog().Select(toolsets)
	s := &session{endCalls: r.Context(), agent: toolset.Agent{
		Caller: lease.Caller{Client: who.Client, Board: cmp.Or(board, who.Actor.GetJob().GetBoard(), "default"), Agent: who.Agent, Key: caller.IdempotencyKey(key), Renew: true},
		Loops:  &h.loops, Principal: cmp.Or(who.Actor.GetActingFor(), who.Actor.GetPrincipal()),
	}}
	s.agent.Confine(who.Actor.GetJob())
	return s, set, err
}

// server builds the server of each choice of toolsets once.
func (h *handler) server(set toolset.Set) http.Handler {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.servers[set] == nil {
		server := newServer(h.version, set)
		// Answers are event streams, because only those get keepalives while a call waits.
		h.servers[set] = sdk.NewStreamableHTTPHandler(func(*http.Request) *sdk.Server { return server }, &sdk.StreamableHTTPOptions{
			Stateless: true, StreamKeepAlive: 30 * time.Second, DisableLocalhostProtection: true, MaxRequestBodyBytes: -1})
	}
	return h.servers[set]
}
