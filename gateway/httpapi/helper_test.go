package httpapi_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"raftboard/gateway/gatewaytest"
	"raftboard/gateway/httpapi"
	"raftboard/internal/testing/testgc"
	"raftboard/transport/clustertest"
)

// An operation is a route as the served document describes it.
type operation struct {
	routers.Route
	pattern *regexp.Regexp
}

var (
	operations []*operation
	succeeded  sync.Map                     // the operations that have answered 200
	validators openapi3.JSONSchema2020Cache // without it, each call compiles its schemas again
)

// TestMain fails a run of all tests in which some route never succeeded.
func TestMain(m *testing.M) {
	if err := loadDocument(); err != nil {
		fmt.Println("FAIL: /openapi.json:", err)
		os.Exit(1)
	}
	testgc.Relax()
	status := m.Run()
	filtered := slices.ContainsFunc([]string{"test.run", "test.skip", "test.list", "test.fuzz"},
		func(name string) bool { return flag.Lookup(name).Value.String() != "" })
	for _, op := range operations {
		if _, ok := succeeded.Load(op); !ok && !filtered {
			fmt.Printf("FAIL: no test got a 200 from %s %s\n", op.Method, op.Path)
			status = 1
		}
	}
	os.Exit(status)
}

func loadDocument() error {
	w := httptest.NewRecorder()
	httpapi.New("test").ServeHTTP(w, httptest.NewRequest("GET", "/openapi.json", nil))
	var tree any
	if err := json.Unmarshal(w.Body.Bytes(), &tree); err != nil || w.Code != 200 {
		return errors.New(w.Body.String())
	}
	closeObjects(tree)
	closed, err := json.Marshal(tree)
	if err != nil {
		return err
	}
	doc, err := openapi3.NewLoader().LoadFromData(closed)
	if err != nil {
		return err
	}
	wildcard := regexp.MustCompile(`\{(\w+)\}`)
	for _, rest := range []string{"[^/]+", ".+"} { // a key or path at the end may contain slashes
		for _, path := range doc.Paths.InMatchingOrder() {
			open := strings.HasSuffix(path, "}") && !strings.HasSuffix(path, "{board}") &&
				!slices.ContainsFunc(doc.Paths.Keys(), func(other string) bool { return strings.HasPrefix(other, path+"/") })
			if open != (rest == ".+") {
				continue
			}
			pattern := strings.Replace("^"+wildcard.ReplaceAllString(path, "(?P<$1>[^/]+)")+"$", "[^/]+)$", rest+")$", 1)
			item := doc.Paths.Value(path)
			for method, op := range item.Operations() {
				operations = append(operations, &operation{routers.Route{Spec: doc, Path: path, PathItem: item, Method: method, Operation: op}, regexp.MustCompile(pattern)})
			}
		}
	}
	return doc.Validate(context.Background())
}

// closeObjects forbids undeclared members, which the served document allows for later versions.
func closeObjects(tree any) {
	switch tree := tree.(type) {
	case []any:
		for _, child := range tree {
			closeObjects(child)
		}
	case map[string]any:
		for _, child := range tree {
			closeObjects(child)
		}
		if tree["type"] == "object" && tree["additionalProperties"] == nil {
			tree["additionalProperties"] = false
		}
	}
}

// A session calls one node, and checks every exchange against the document.
type session struct {
	*gatewaytest.Cluster
	t       *testing.T
	node    int
	headers []string
}

// run tests a single node on virtual time.
func run(t *testing.T, test func(*testing.T, *session)) {
	runCluster(t, clustertest.Options{Nodes: 1}, test)
}

func runCluster(t *testing.T, o clustertest.Options, test func(*testing.T, *session)) {
	gatewaytest.Run(t, o, func(t *testing.T, c *gatewaytest.Cluster) { test(t, &session{Cluster: c, t: t}) })
}

// at returns a session with another node.
func (c session) at(node int) *session {
	c.node = node
	return &c
}

// with returns a session that adds headers, each written "Name: value", to its requests.
func (c session) with(headers ...string) *session {
	c.headers = slices.Concat(c.headers, headers)
	return &c
}

// open sends a request such as "GET /keys/draft" and leaves the answer unread. A path is taken to be
// under /v1/boards/default unless it is /, /openapi.json or begins with /v1.
func (c *session) open(line, body string, headers ...string) *http.Response {
	c.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	if path != "/" && path != "/openapi.json" && !strings.HasPrefix(path, "/v1") {
		path = "/v1/boards/default" + path
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.URL(c.node)+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	for _, header := range slices.Concat(c.headers, headers) {
		name, value, _ := strings.Cut(header, ":")
		req.Header.Add(name, strings.TrimSpace(value))
	}
	resp, err := c.HTTP.Transport.RoundTrip(req) // follows no redirect
	if err != nil {
		c.t.Fatalf("%s: %v", line, err)
	}
	return resp
}

// call sends a request and expects a status; 0 accepts any.
func (c *session) call(status int, line, body string, headers ...string) *reply {
	c.t.Helper()
	resp := c.open(line, body, headers...)
	raw, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err != nil || status != 0 && resp.StatusCode != status {
		c.t.Fatalf("%.200s: status %d, want %d (%v): %.2000s", line, resp.StatusCode, status, err, raw)
	}
	r := &reply{Response: resp, t: c.t, body: string(raw)}
	if err := r.conforms(body); err != nil {
		c.t.Fatalf("%.200s does not fit the document: %.600v\n%.2000s", line, err, raw)
	}
	return r
}

type reply struct {
	*http.Response
	t    *testing.T
	body string
}

// conforms checks the answer against the document, and the request too if it was accepted.
func (r *reply) conforms(sent string) error {
	req := r.Request.Clone(r.t.Context())
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	i := slices.IndexFunc(operations, func(op *operation) bool {
		return op.Method == strings.Replace(req.Method, "HEAD", "GET", 1) && op.pattern.MatchString(req.URL.EscapedPath())
	})
	if i < 0 {
		if media == "application/problem+json" && (r.text("field") == "path" || r.text("field") == "method") {
			return nil
		}
		return errors.New("the route is served but not documented")
	}
	op := operations[i]
	options := &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true,
		ExcludeRequestBody: sent != "" && !json.Valid([]byte(sent)), ExcludeResponseBody: r.StatusCode == 200 && req.URL.Query().Has("raw")}
	options.SchemaValidationOptions = []openapi3.SchemaValidationOption{openapi3.WithJSONSchema2020Cache(&validators)}
	input := &openapi3filter.RequestValidationInput{Request: req, Route: &op.Route, PathParams: map[string]string{}, Options: options}
	for i, value := range op.pattern.FindStringSubmatch(req.URL.EscapedPath()) {
		input.PathParams[op.pattern.SubexpNames()[i]] = value
	}
	if r.StatusCode == 200 {
		succeeded.Store(op, true)
		if op.Operation.RequestBody != nil {
			req.Body, req.GetBody = io.NopCloser(strings.NewReader(cmp.Or(sent, "{}"))), nil
		}
		req.Header.Set("Content-Type", "application/json")
		if httpapi.IsUpload(req) {
			req.Header.Set("Content-Type", "application/octet-stream")
		}
		if err := openapi3filter.ValidateRequest(req.Context(), input); err != nil {
			return err
		}
	}
	return openapi3filter.ValidateResponse(req.Context(), &openapi3filter.ResponseValidationInput{RequestValidationInput: input,
		Status: r.StatusCode, Header: r.Header, Body: io.NopCloser(strings.NewReader(r.body)), Options: options})
}

func decode(t *testing.T, text string) (v any) {
	t.Helper()
	dec := json.NewDecoder(bytes.NewBufferString(text))
	dec.UseNumber()
	if err := dec.Decode(&v); err != nil {
		t.Fatalf("%v: %.2000s", err, text)
	}
	return v
}

// get returns the member at a path such as "results.0.key", or nil.
func (r *reply) get(path string) any {
	r.t.Helper()
	v := decode(r.t, r.body)
	for name := range strings.SplitSeq(path, ".") {
		members, _ := v.(map[string]any)
		elements, _ := v.([]any)
		v = members[name]
		if i, err := strconv.Atoi(name); err == nil && i < len(elements) {
			v = elements[i]
		}
	}
	return v
}

// text is get as text, and "" for a member that is absent.
func (r *reply) text(path string) string {
	r.t.Helper()
	if v := r.get(path); v != nil {
		return fmt.Sprint(v)
	}
	return ""
}

// want checks the members that a JSON text names. Arrays must have the same length, null stands for
// an absent member, and a string that begins with ~ must be contained.
func (r *reply) want(members string) *reply {
	r.t.Helper()
	if !includes(decode(r.t, r.body), decode(r.t, members)) {
		r.t.Fatalf("got %.3000s\nwant %s", r.body, members)
	}
	return r
}

func (r *reply) wantHeader(name, want string) *reply {
	r.t.Helper()
	if got := r.Header.Get(name); got != want {
		r.t.Fatalf("the header %s is %q, want %q", name, got, want)
	}
	return r
}

func includes(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		members, ok := got.(map[string]any)
		for name := range want {
			ok = ok && includes(members[name], want[name])
		}
		return ok
	case []any:
		elements, ok := got.([]any)
		return ok && slices.EqualFunc(elements, want, includes)
	case string:
		if part, ok := strings.CutPrefix(want, "~"); ok {
			text, ok := got.(string)
			return ok && strings.Contains(text, part)
		}
	}
	return got == want
}
