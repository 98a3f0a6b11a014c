package httpapi

import (
	"raftboard/client/jsonform"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

func insightRoutes() group {
	return group{name: "insight", about: "Why items fail, what they wait for, who works on them and how long they will take.", routes: []route{
		{method: "GET", path: onBoard + "/failures", id: "getFailures", summary: "Group the failed items by reason",
			handler: handle(getFailures), answer: "rev:int total:int parked:int others:int groups:[FailureGroup]"},
		{method: "GET", path: onBoard + "/graph", id: "getGraph", summary: "Show the prerequisites and the unfinished dependents of an item",
			handler: handle(getGraph), answer: "rev:int nodes:[GraphNode] edges:[GraphEdge]"},
		{method: "GET", path: onBoard + "/workers", id: "listWorkers", summary: "List the workers with their rates and failures",
			handler: handle(listWorkers), answer: "rev:int from:time time:time total:int workers:[Worker] retry_waits?:[RetryWait] retries_unlisted?:int" +
				" unserved?:[Unserved] unserved_unlisted?:int"},
		{method: "GET", path: onBoard + "/activity", id: "getActivity", summary: "Get a time series of what happened to items",
			handler: handle(getActivity), answer: "rev:int from:time time:time step_ms:int truncated:bool points:[ActivityPoint]"},
		{method: "GET", path: onBoard + "/forecast", id: "getForecast", summary: "Estimate the time that is left for queues",
			handler: handle(getForecast), answer: "rev:int queues:[Forecast]"},
	}, shapes: shapes{
		"Preview":        "text bytes:int truncated?:bool ref? gone?:bool withheld?:bool ...Mark",
		"FailureGroup":   "id reason count:int parked:int example:FailureExample time?:time",
		"FailureExample": "key reason",
		"GraphNode":      "key level:int status? standing? incomplete?:bool counts?:Counts more_prerequisites?:int more_dependents?:int",
		"GraphEdge":      "from to kind",
		"Worker":         "name held:int waiting:int done:int failed:int per_second:number last_seen?:time last_error?:WorkerError processes?:[ProcessRow]",
		"Unserved":       "pattern for? items:int first_key",
		"WorkerError":    "key time:time ...Preview",
		"ActivityPoint":  "time:time span_ms:int posted:int done:int failed:int parked:int cancelled:int waiting:int held:int",
		"Forecast":       "pattern left:int per_second:number time_left_ms?:int unknown? partly?:bool rule? held_back? open?:bool",
	}}
}

func getFailures(q *request, in *struct {
	Pattern string `query:"pattern" doc:"The default is every item."`
	Limit   uint32 `query:"limit" doc:"How many of the largest groups to return. The default is 20, and the most is 100."`
	reading
}) (jsonform.Object, error) {
	found, read, err := q.board.Failures(q.ctx, &wirepb.FailuresQuery{Pattern: in.Pattern, Limit: in.Limit}, q.readOptions(in.reading))
	return jsonform.Failures(read.Rev, found, jsonform.FailureGroup), err
}

func getGraph(q *request, in *struct {
	Key   string `query:"key" required:"true" doc:"The item in the middle."`
	Depth uint32 `query:"depth" doc:"Levels in each direction. The default is 2, and the most is 8."`
	Limit uint32 `query:"limit" doc:"Nodes in each direction. The default is 25, and the most is 200."`
	reading
}) (jsonform.Object, error) {
	found, read, err := q.board.Graph(q.ctx, &wirepb.GraphQuery{Key: in.Key, Depth: in.Depth, Limit: in.Limit}, q.readOptions(in.reading))
	return jsonform.Graph(read.Rev, found), err
}

// recentItems is the input of the reads that look back over the events of items.
type recentItems struct {
	Pattern  string `query:"pattern" doc:"The default is every item."`
	WindowMs int64  `query:"window_ms" doc:"How far to look back, from 1 second to 7 days. The default is 10 minutes."`
	reading
}

func listWorkers(q *request, in *struct {
	recentItems
	Limit    uint32 `query:"limit" doc:"How many of the workers that were seen last to return. The default is 100, and the most is 1,000."`
	Unserved bool   `query:"unserved" doc:"Also list the queues with ready items that no worker takes. Questions and paused items do not count."`
}) (jsonform.Object, error) {
	query := &wirepb.WorkersQuery{Pattern: in.Pattern, WindowMs: in.WindowMs, Limit: in.Limit, Unserved: in.Unserved}
	found, read, err := q.board.Workers(q.ctx, query, q.readOptions(in.reading))
	return append(jsonform.Workers(read.Rev, found), jsonform.RetryWaits(found.GetRetryWaits(), hint.HTTP)...), err
}

func getActivity(q *request, in *struct {
	recentItems
	Points uint32 `query:"points" doc:"Into how many steps to cut the window. The default is 120, and the most is 1,000. Steps of whole minutes reach back a day, even if the events are gone."`
}) (jsonform.Object, error) {
	found, read, err := q.board.Activity(q.ctx, &wirepb.ActivityQuery{Pattern: in.Pattern, WindowMs: in.WindowMs, Points: in.Points}, q.readOptions(in.reading))
	return jsonform.Activity(read.Rev, found), err
}

func getForecast(q *request, in *struct {
	Patterns []string `query:"pattern" doc:"Up to 32 queues, each of which gets an estimate. The default is all items together."`
	reading
}) (jsonform.Object, error) {
	found, read, err := q.board.Forecast(q.ctx, &wirepb.ForecastQuery{Patterns: in.Patterns}, q.readOptions(in.reading))
	return jsonform.Forecast(read.Rev, found), err
}
