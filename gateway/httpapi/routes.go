package httpapi

import (
	"reflect"

	"raftboard/client/jsonform"
)

// groups is the route table.
func (a *api) groups() []group {
	return []group{
		a.indexRoutes(),
		claimRoutes(), batchRoutes(), syncRoutes(),
		queueRoutes(), eraseRoutes(),
		loopRoutes(),
		lockRoutes(), inboxRoutes(),
		hookRoutes(),
		keyRoutes(), attachmentRoutes(),
		searchRoutes(), triggerRoutes(), insightRoutes(), attemptRoutes(), stepRoutes(), scopeRoutes(), waitRoutes(), followRoutes(),
		eventRoutes(),
		overviewRoutes(),
		fileRoutes(),
		toolRoutes(),
		phaseRoutes(), phaseConflictRoutes(), phaseHistoryRoutes(),
		transcriptRoutes(), deltaRoutes(), digestRoutes(), decisionRoutes(),
		memberRoutes(), provenanceRoutes(), boardAdminRoutes(), clusterRoutes(), tokenRoutes(),
	}
}

// onBoard begins the path of every route that concerns one board.
const onBoard = "/v1/boards/{board}"

// A group holds the routes of one subject. Its shapes describe JSON answers (see shape.go), and go into the OpenAPI document.
type group struct {
	name   string
	about  string
	routes []route
	shapes map[string]string
}

// A route is one operation. A GET route also answers HEAD, and a route with any other method takes an
// Idempotency-Key.
type route struct {
	method  string
	path    string // {name} is one segment, and a final {name...} is the rest
	id      string // the operationId
	summary string
	handler handler
	answer  string // the shape of a 200; see shape.go. It is "" if the answer is a file

	accepted string   // the shape of a 202, if it may answer so
	media    []string // further content types of a 200, which the handler writes itself
	cached   bool     // it may answer 304
	public   bool     // it needs no credential
	posts    bool     // it can post items, and so takes a trace context
}

// A handler is a route's function together with the description of its input.
type handler struct {
	input *input
	serve func(*request) (jsonform.Object, error)
}

// handle makes a handler that decodes an In and passes it to fn. The object that fn returns is the
// body of a 200, and its error becomes an error answer. If fn has written the answer itself, it returns
// errAnswered.
func handle[In any](fn func(*request, *In) (jsonform.Object, error)) handler {
	input := describeInput(reflect.TypeFor[In]())
	return handler{input, func(q *request) (jsonform.Object, error) {
		in := new(In)
		if err := input.decode(q, reflect.ValueOf(in).Elem()); err != nil {
			return nil, err
		}
		return fn(q, in)
	}}
}
