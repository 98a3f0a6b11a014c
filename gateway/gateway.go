package gateway

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/gateway/httpapi"
	"raftboard/gateway/mcp"
	"raftboard/gateway/problem"
	"raftboard/gateway/ui"
	"raftboard/transport/inprocess"
)

type gateway struct {
	node     inprocess.Node
	clients  *clientPool
	bodies   *bodyRoom
	api, mcp http.Handler
}

// New makes the gateway of a node. It is the value for transport.Config.Gateway.
func New(node inprocess.Node) inprocess.Gateway {
	return &gateway{
		api:     httpapi.New(node.Version()),
		node:    node,
		clients: newClientPool(),
		bodies:  newBodyRoom(),
		mcp:     mcp.Handler(node.Version()),
	}
}

func (g *gateway) Close() { g.clients.close() }

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if isEditHook(r) {
		w = &editHookWriter{ResponseWriter: w}
	}
	paced := deadlineWriter{w}
	w = paced
	w.Header().Set("X-Content-Type-Options", "nosniff") // no browser may take an agent's text for a page
	r = downloadFromForm(r)
	if refused := g.checkOrigin(r); refused != nil {
		refuseUnread(w, r, refused)
		return
	}
	if ui.Serve(w, r) {
		return
	}
	bodiless := r.ContentLength == 0 // the routes that need no credential read no body
	if r.Method == http.MethodGet && r.URL.Path == "/openapi.json" && bodiless {
		g.api.ServeHTTP(w, r)
		return
	}
	if r.Method == http.MethodGet && r.URL.Path == "/ca.crt" && bodiless {
		g.serveAuthorities(w)
		return
	}
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if isRead && r.URL.Path == httpapi.ClusterIDPath && bodiless {
		g.api.ServeHTTP(w, r.WithContext(caller.With(r.Context(), &caller.Caller{Host: g.node})))
		return
	}
	if text := r.Header.Get(inprocess.LeaderWaitHeader); text != "" {
		ms, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			refuseUnread(w, r, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: inprocess.LeaderWaitHeader,
				Message: "the header " + inprocess.LeaderWaitHeader + " is not a number of milliseconds", Hint: "send a whole number such as 1000, or leave it out"})
			return
		}
		r = r.WithContext(inprocess.WithLeaderWait(r.Context(), time.Duration(ms)*time.Millisecond))
	}
	who, refused := g.authenticate(r)
	if refused != nil {
		refuseUnread(w, r, refused)
		return
	}
	if known := r.Header.Get(inprocess.KnownMembersHeader); known != "" {
		w = &membersWriter{deadlineWriter: paced, node: g.node, known: known}
	}
	if refused := g.checkRemoved(r); refused != nil {
		refuseUnread(w, r, refused)
		return
	}
	r = r.WithContext(caller.With(r.Context(), who))
	if httpapi.IsUpload(r) {
		defer streamBody(w, r)()
		g.serve(w, r, who)
	} else {
		g.bodies.serveBuffered(w, r, func() { g.serve(w, r, who) })
	}
}

func (g *gateway) serve(w http.ResponseWriter, r *http.Request, who *caller.Caller) {
	pooled := g.clients.acquire(who.Node, who.Actor)
	defer g.clients.release(pooled)
	who.Client = pooled.client
	if r.URL.Path == "/mcp" {
		g.mcp.ServeHTTP(w, r)
	} else {
		g.api.ServeHTTP(w, r)
	}
}

func (g *gateway) authenticate(r *http.Request) (*caller.Caller, *boardpb.Result) {
	if refused := checkPlaceholders(r.Header); refused != nil {
		return nil, refused
	}
	agent := r.Header.Get("Raftboard-Agent")
	conn, actor, refused := g.node.Authenticate(r, cmp.Or(agent, "guest"))
	switch {
	case refused == nil:
		return &caller.Caller{Actor: actor, Agent: agent, Node: conn, Host: g.node}, nil
	case refused.Field == boardpb.FieldLease: // the hint for a job's token holds here too
	case refused.Code == boardpb.Code_CODE_UNAUTHENTICATED && strings.Contains(r.Header.Get("Authorization"), "rblogin_"):
		refused.Message = "this is a login string, not a token"
		refused.Hint = "give it to `raftboard login`, and send the token from the file that `raftboard profile show` names; " +
			"or ask an operator for a token, which POST /v1/tokens makes"
	case refused.Code == boardpb.Code_CODE_UNAUTHENTICATED && strings.Contains(r.Header.Get("Authorization"), "rbjoin_"):
		refused.Message = "this is a join string, not a token"
		refused.Hint = "it is only for `raftboard serve --join`; ask an operator for a token, which POST /v1/tokens makes"
	case refused.Code == boardpb.Code_CODE_UNAUTHENTICATED:
		refused.Hint = "send the header Authorization: Bearer TOKEN; an operator makes a token with POST /v1/tokens"
	case refused.Code == boardpb.Code_CODE_FORBIDDEN:
		refused.Hint = "leave out the header Raftboard-As; only an operator may act as another principal"
	case refused.Field == "raftboard-user":
		refused.Field = "Raftboard-Agent"
	}
	return nil, refused
}

// refuseUnread answers without reading the body. Under HTTP/1, net/http would first wait for the body, unless the connection is to be
// closed.
func refuseUnread(w http.ResponseWriter, r *http.Request, refused *boardpb.Result) {
	if r.ContentLength != 0 && r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
	problem.Write(w, refused)
}
