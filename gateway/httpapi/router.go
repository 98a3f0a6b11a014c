package httpapi

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/problem"
	"raftboard/internal/scratch"
)

// api routes requests itself, because http.ServeMux answers some paths with a redirect and its
// errors in plain text.
type api struct {
	version   string
	endpoints []*endpoint // those with the fewest wildcards first
	byMethod  map[string][]*endpoint
	document  func() ([]byte, error)
	loops     lease.Loops
	answers   scratch.Pool

	majoritySeen atomic.Pointer[time.Time] // when an event stream last found that this node reaches a majority of the cluster
}

// An endpoint is a route with its path taken apart.
type endpoint struct {
	route
	segments []string
	openEnd  bool // the last segment takes the rest of the path
}

// New returns the handler of all routes. It expects the caller in each request's context.
func New(version string) http.Handler {
	a := &api{version: version, byMethod: map[string][]*endpoint{}}
	groups := a.groups()
	a.document = sync.OnceValues(func() ([]byte, error) { return openAPI(version, groups) })
	for _, g := range groups {
		for _, r := range g.routes {
			e := &endpoint{route: r, segments: strings.Split(r.documentedPath(), "/"), openEnd: strings.HasSuffix(r.path, "...}")}
			a.endpoints = append(a.endpoints, e)
		}
	}
	slices.SortStableFunc(a.endpoints, func(x, y *endpoint) int { return strings.Count(x.path, "{") - strings.Count(y.path, "{") })
	for _, e := range a.endpoints {
		a.byMethod[e.method] = append(a.byMethod[e.method], e)
	}
	return a
}

func (r *route) documentedPath() string { return strings.Replace(r.path, "...}", "}", 1) }

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	segments := strings.Split(r.URL.EscapedPath(), "/")
	for i, s := range segments {
		segments[i], _ = url.PathUnescape(s) // EscapedPath returns only valid escapes
	}
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	for _, e := range a.byMethod[method] {
		if e.matches(segments) {
			q := &request{w: w, r: r, ctx: r.Context(), loops: &a.loops, api: a, endpoint: e, segments: segments}
			q.serve()
			return
		}
	}
	a.refuseUnrouted(w, r, segments)
}

func (e *endpoint) matches(segments []string) bool {
	if len(segments) < len(e.segments) || len(segments) > len(e.segments) && !e.openEnd {
		return false
	}
	for i, want := range e.segments {
		got := segments[i]
		fits := got == want || got != "" && strings.HasPrefix(want, "{") // a wildcard takes any segment but an empty one
		if !fits {
			return false
		}
	}
	return true
}

// pathValue returns what stands in the place of a wildcard, or "" if the route has none of that name.
func (q *request) pathValue(name string) string {
	switch i := slices.Index(q.endpoint.segments, "{"+name+"}"); {
	case i < 0:
		return ""
	case q.endpoint.openEnd && i == len(q.endpoint.segments)-1:
		return strings.Join(q.segments[i:], "/")
	default:
		return q.segments[i]
	}
}

func (a *api) methodsOf(segments []string) (methods []string) {
	for _, e := range a.endpoints {
		if e.matches(segments) {
			methods = append(methods, e.method)
		}
	}
	if slices.Contains(methods, http.MethodGet) {
		methods = append(methods, http.MethodHead)
	}
	slices.Sort(methods)
	return slices.Compact(methods)
}

// refuseUnrouted answers 405 or 404. The code is bad_request, since a program would take not_found
// to mean that a record is absent.
func (a *api) refuseUnrouted(w http.ResponseWriter, r *http.Request, segments []string) {
	res := &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST}
	if allowed := strings.Join(a.methodsOf(segments), ", "); allowed != "" {
		w.Header().Set("Allow", allowed)
		res.Field, res.Message, res.Hint = "method", fmt.Sprintf("this route does not take %.20s", r.Method), "use one of: "+allowed
		problem.WriteStatus(w, http.StatusMethodNotAllowed, res)
		return
	}
	res.Field, res.Message, res.Hint = "path", fmt.Sprintf("there is no route %.200q", r.URL.Path), a.routeHint(segments)
	// The segments of the same path without empty ones. The first stays empty, because a path begins with a slash.
	tidy := append([]string{""}, slices.DeleteFunc(segments, func(s string) bool { return s == "" })...)
	if len(a.methodsOf(tidy)) > 0 {
		res.Hint = "remove the doubled or trailing slash"
	}
	problem.WriteStatus(w, http.StatusNotFound, res)
}
