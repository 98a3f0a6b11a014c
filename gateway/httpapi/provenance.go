package httpapi

import (
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func provenanceRoutes() group {
	return group{name: "provenance", about: "Where records come from, who read them, and marking wrong ones.", routes: []route{
		{method: "GET", path: onBoard + "/why/{key...}", id: "explainKey", summary: "Explain who holds a key or phase:ID, and what it waits for",
			handler: handle(explainKey), answer: "rev:int key rows:[WhyRow] running?:Attempt sums?:{number} run_sums?:{number} run_partial? landings?:[Landing]"},
		{method: "GET", path: onBoard + "/diff", id: "getDiff", summary: "List the keys that differ between two revisions",
			handler: handle(getDiff), answer: "from_rev:int to_rev:int keys:[DiffRow] next?"},
		{method: "GET", path: onBoard + "/trace", id: "getTrace", summary: "Show what a record cites, and what cites it",
			handler: handle(getTrace), answer: "rev:int record:TracedRecord rows:[TraceRow] readers:[Reader] next?:int truncated?:bool"},
		{method: "GET", path: onBoard + "/readers", id: "listReaders", summary: "List who has read a record",
			handler: handle(listReaders), answer: "rev:int ref readers:[Reader] forgotten?:int dropped?:int"},
		{method: "POST", path: onBoard + "/invalidate", id: "invalidateRecord", summary: "Mark a version or a message as wrong",
			handler: handle(invalidateRecord), answer: "Result"},
	}, shapes: shapes{
		"WhyRow":       "what who about since ends_in_ms?:int command? route?",
		"DiffRow":      "key change before?:KeyVersion after:KeyVersion count_before?:int count_after?:int",
		"TracedRecord": "...Entry ...Mark",
		"TraceRow":     "ref cites_it:bool distance:int gone?:bool author? time?:time rev?:int source? invalidated?:Invalidation",
		"Reader":       "principal loop? lowest_version:int highest_version:int reads:int time:time perhaps?:bool",
	}}
}

func explainKey(q *request, in *struct {
	Key string `path:"key"`
	reading
}) (jsonform.Object, error) {
	got, read, err := q.board.Why(q.ctx, in.Key, q.readOptions(in.reading))
	return jsonform.Why(read.Rev, in.Key, got, func(row *wirepb.WhyRow) string {
		if row.GetCommand() == "" || q.board.Name() == "default" {
			return row.GetCommand()
		}
		return row.GetCommand() + " -b " + q.board.Name()
	}), err
}

func getDiff(q *request, in *struct {
	Pattern string `query:"pattern" doc:"The default is every key."`
	FromRev uint64 `query:"from_rev" doc:"The default is the empty board."`
	ToRev   uint64 `query:"to_rev" doc:"The default is now. For a further page, send the to_rev of the first."`
	After   string `query:"after" doc:"The value of next on the previous page."`
	Limit   uint32 `query:"limit" doc:"The default is 200, and the most 1,000."`
	reading
}) (jsonform.Object, error) {
	query := &wirepb.DiffQuery{Pattern: in.Pattern, FromRev: in.FromRev, ToRev: in.ToRev, After: in.After, Limit: in.Limit}
	got, _, err := q.board.Diff(q.ctx, query, q.readOptions(in.reading))
	return jsonform.Diff(in.FromRev, got.GetToRev(), got.GetItems(), got.GetNext()), err
}

type onRecord struct {
	Ref string `query:"ref" required:"true" doc:"A key, a version such as facts/a@3, or a message such as msg:17."`
	reading
}

func getTrace(q *request, in *struct {
	onRecord
	After uint32 `query:"after" doc:"The value of next on the previous page."`
	Limit uint32 `query:"limit" doc:"The default and the most is 200."`
}) (jsonform.Object, error) {
	got, read, err := q.board.Trace(q.ctx, in.Ref, in.Limit, in.After, q.readOptions(in.reading))
	return jsonform.Trace(read.Rev, got), err
}

func listReaders(q *request, in *onRecord) (jsonform.Object, error) {
	got, read, err := q.board.WhoRead(q.ctx, in.Ref, q.readOptions(in.reading))
	return jsonform.Readers(read.Rev, got), err
}

func invalidateRecord(q *request, in *struct {
	Ref    string `json:"ref" required:"true" doc:"A key, a version such as facts/a@3, or a message such as msg:17."`
	Reason string `json:"reason" doc:"At most 512 bytes. A record keeps the first reason that it was given."`
	inLoop
}) (jsonform.Object, error) {
	op := &boardpb.Invalidate{Ref: in.Ref, Reason: in.Reason}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_Invalidate{Invalidate: op}}))
}
