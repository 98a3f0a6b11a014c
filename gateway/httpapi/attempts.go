package httpapi

import (
	"raftboard/client/jsonform"
	wirepb "raftboard/transport/pb"
)

func attemptRoutes() group {
	return group{name: "attempts", about: "What jobs print, how far they are and where they run.", routes: []route{
		{method: "GET", path: onBoard + "/logs", id: "getLogs", summary: "List the attempts at an item, with the output of one",
			handler: handle(getLogs), answer: `rev:int key status attempts:[Attempt] sums:{number} generation:int pieces:[LogPiece]
				next_stdout:int next_stderr:int more:bool logs_off:bool`},
		{method: "POST", path: onBoard + "/claims/{lease}/report", id: "reportClaim", summary: "Store the output, progress and counts of an attempt; this renews nothing",
			handler: handle(reportClaim), answer: "outcome key generation:int logs_off:bool"},
		{method: "POST", path: onBoard + "/claims/{lease}/add", id: "addCounts", summary: "Add what one call has used to the counts of an attempt",
			handler: handle(addCounts), answer: "Result"},
		{method: "POST", path: onBoard + "/claims/report", id: "reportBatch", summary: "Report on several attempts in one commit",
			handler: handle(reportBatch), answer: "...BatchOutcomes logs_off:bool"},
		{method: "GET", path: onBoard + "/runs", id: "listRuns", summary: "Count the items of each run of nested keys, such as claims/monday/**",
			handler: handle(listRuns), answer: "rev:int runs:[Run] next?"},
		{method: "GET", path: onBoard + "/tree", id: "getTree", summary: "Add up a job with its children and theirs, and list some of them",
			handler: handle(getTree), answer: "rev:int items:[TreeItem] next? top? top_removed?:bool limited?:bool"},
		{method: "GET", path: onBoard + "/trees", id: "listTrees", summary: "List the jobs that have children and no parent, each with the totals of its tree",
			handler: handle(listTrees), answer: "rev:int items:[TreeItem] next? limited?:bool"},
	}, shapes: shapes{
		"Attempt": `key generation:int attempt?:int worker process?:Process began_wall_ms?:int ran_ms:int ended_by? reason? reason_line? quiet_ms?:int
			last_line? progress? progress_wall_ms?:int counts?:{number} printed_bytes?:int stdout_is_result?:bool log_gone?:bool failed_files?:int
			rejected?:bool log_withheld?:bool shares_key? stopped?:bool`,
		"LogPiece": "stdout:bool text data? dropped?:int",
		"Process":  "host pid:int slot?:int worker_id? pattern? backs_off_alone?:bool",
		"ProcessRow": `process:Process failures:int backing_off:bool probe_in_ms?:int rides_out_ms?:int failing_slots?:[int] failing_groups?:[string]
			retry_for_ms?:int rests_ms?:int draining?:bool last_error_key? last_error? last_error_line?`,
		"RetryWait": `pattern items:int rides_out:bool ends_in_ms:int pausing?:int next_in_ms?:int need_second_slot?:int failure?
			last_error_key last_error last_error_line? message hint`,
		"Run": "counts:Counts sums:{number} began_at?:time ended_at?:time removed?:int perhaps_removed?:int",
		"TreeItem": `key depth:int status standing? incomplete?:bool wait? sleeping?:bool forgotten?:bool shared?:bool own:{number}
			counts:Counts sums:{number} partial? children:int next? removed?`,
	}}
}

func getLogs(q *request, in *struct {
	Key        string `query:"key" required:"true" doc:"The item."`
	Attempt    uint32 `query:"attempt" doc:"The number of the attempt whose output to return. The default is the newest."`
	Generation uint64 `query:"generation" doc:"Or its generation. To follow a log, send that of the previous answer."`
	FromStdout uint64 `query:"from_stdout" doc:"The value of next_stdout in the previous answer."`
	FromStderr uint64 `query:"from_stderr" doc:"The value of next_stderr in the previous answer."`
	Raw        bool   `query:"raw" doc:"Return the bytes as they were printed, in base64, instead of cleaned text."`
	reading
}) (jsonform.Object, error) {
	query := &wirepb.LogsQuery{Key: in.Key, Attempt: in.Attempt, Generation: in.Generation, FromStdout: in.FromStdout, FromStderr: in.FromStderr, Raw: in.Raw}
	found, read, err := q.board.Logs(q.ctx, query, q.readOptions(in.reading))
	return jsonform.Logs(read.Rev, in.Key, found), err
}

func listRuns(q *request, in *struct {
	Pattern string `query:"pattern" doc:"The default is every item."`
	Limit   uint32 `query:"limit" doc:"The default is 50, and the most is 1,000."`
	After   string `query:"after" doc:"The value of next on the previous page."`
	Flat    bool   `query:"flat" doc:"First list the items whose keys are not nested too, in groups such as claims/*."`
	reading
}) (jsonform.Object, error) {
	query := &wirepb.RunsQuery{Pattern: in.Pattern, Limit: in.Limit, After: in.After, Flat: in.Flat}
	found, read, err := q.board.Runs(q.ctx, query, q.readOptions(in.reading))
	return jsonform.Runs(read.Rev, found), err
}
