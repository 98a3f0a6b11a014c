package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/meant"
	"raftboard/internal/nextstep"
)

// This file words the next step after an unknown route, and after a key that no namespace has.

const everydayRoutes = "GET / lists the routes; the usual ones below /v1/boards/NAME are GET and PUT /keys/KEY, GET /history/KEY, POST /append/KEY, " +
	"GET /find?text=, POST /items, POST /claims, GET /queue?pattern=, GET /results?pattern=, GET and POST /inbox, and GET /who"

// routeHint is for a path that is no route. It answers the first segment that is another tool's word, or one of ours misspelled.
func (a *api) routeHint(segments []string) string {
	var ours []string
	for _, e := range a.endpoints {
		ours = append(ours, e.segments...)
	}
	for i, word := range segments {
		// Our own words are passed over, so that /items/reopen is answered for reopen. But reopen is also ours, for phases.
		isBoardName := i > 0 && segments[i-1] == "boards"
		isOurs := slices.Contains(ours, word)
		if isBoardName || isOurs && i < len(segments)-1 {
			continue
		}
		if row, _ := meant.FindWord(word); row.HTTP != "" {
			return word + ": " + row.HTTP + "; " + everydayRoutes
		}
		if near := slices.IndexFunc(ours, func(name string) bool { return meant.IsTypo(word, name) }); near >= 0 && !isOurs {
			return "did you mean /" + ours[near] + "? " + everydayRoutes
		}
	}
	return everydayRoutes
}

// isForm tells whether the body is a browser's form, as curl -F sends it. No route takes one, and its sender wants to attach a file.
func isForm(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/")
}

// declaringVerbs is a constant: for each route with which a namespace is first used, the command whose kind of namespace it needs.
// A client's mutate begins with getKey, and its worker with openLoop or getQueue.
var declaringVerbs = map[string]string{"getKey": "set", "setKey": "set", "appendItem": "append", "postItems": "post",
	"claim": "work", "claimBatch": "work", "sync": "work", "openLoop": "work", "getQueue": "work"}

// explainUndeclared adds to call what words the fix for an undeclared key. It returns the body of POST /namespaces that lets a refused
// request succeed, or nil. It reads the namespaces with the caller's rights.
func (q *request) explainUndeclared(call *nextstep.Call, res *boardpb.Result) jsonform.Object {
	if res.GetCode() != boardpb.Code_CODE_UNDECLARED_NAMESPACE || q.board == nil {
		return nil
	}
	described, _, _ := q.board.Describe(q.ctx, client.ReadOptions{}) // a failure only leaves the hint more general
	call.Verb, call.Namespaces = declaringVerbs[q.endpoint.id], described.GetHead().GetSettings().GetNamespaces()
	if pattern, mode := call.NewNamespace(res); pattern != "" {
		return jsonform.Obj("pattern", pattern, "mode", mode)
	}
	return nil
}
