package httpapi

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"raftboard/client/jsonform"
)

func (a *api) indexRoutes() group {
	return group{name: "index", about: "Where to begin.", routes: []route{
		{method: "GET", path: "/", id: "getIndex", summary: "List the routes",
			handler: handle(a.getIndex), answer: "name version start:[string] openapi mcp authorities routes:{string}"},
		{method: "GET", path: "/openapi.json", id: "getOpenAPI", summary: "Get the OpenAPI document",
			handler: handle(a.getOpenAPI), answer: "{any}", public: true},
	}}
}

// getIndex indents its answer, since people read it.
func (a *api) getIndex(q *request, _ *struct{}) (jsonform.Object, error) {
	var routes jsonform.Object
	for _, e := range slices.SortedStableFunc(slices.Values(a.endpoints), func(x, y *endpoint) int { return strings.Compare(x.path, y.path) }) {
		routes.Add(e.method+" "+e.documentedPath(), e.summary)
	}
	index := jsonform.Obj("name", "raftboard", "version", a.version, "start", []string{
		"GET /v1/boards/default/schema shows which keys you can write.",
		"PUT /v1/boards/default/keys/draft stores its JSON body, and GET reads it back.",
		"GET /v1/boards/default/prompt has the instructions for an agent.",
	}, "openapi", "/openapi.json", "mcp", "/mcp", "authorities", "/ca.crt", "routes", routes)
	var body bytes.Buffer
	if err := json.Indent(&body, append(jsonform.AppendJSON(nil, index, false), '\n'), "", "  "); err != nil {
		return nil, err
	}
	q.send(mediaJSON, body.Bytes())
	return nil, errAnswered
}

func (a *api) getOpenAPI(q *request, _ *struct{}) (jsonform.Object, error) {
	document, err := a.document()
	if err != nil {
		return nil, err
	}
	q.send(mediaJSON, document)
	return nil, errAnswered
}
