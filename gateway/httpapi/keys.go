package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const (
	defaultPageSize = 200
	maxPageSize     = 1000

	maxKeyBytes, maxKeySegments = 256, 8
)

func keyRoutes() group {
	return group{name: "keys", about: "Versioned JSON values.", routes: []route{
		{method: "GET", path: onBoard + "/keys", id: "listKeys", summary: "List keys, with or without their values",
			handler: handle(listKeys), answer: "rev:int keys:[KeyRow|KeyVersion] next? cursor? outcome?"},
		{method: "GET", path: onBoard + "/keys/{key...}", id: "getKey", summary: "Read a key",
			handler: handle(getKey), answer: "...KeyVersion count?:int lease?:Lease mode? outcome? ...InputNotes", cached: true},
		{method: "PUT", path: onBoard + "/keys/{key...}", id: "setKey", summary: "Create a key, or replace the version that you name",
			handler: handle(setKey), answer: "Result", posts: true},
		{method: "DELETE", path: onBoard + "/keys/{key...}", id: "deleteKey", summary: "Delete a key",
			handler: handle(deleteKey), answer: "Result"},
		{method: "POST", path: onBoard + "/append/{key...}", id: "appendItem", summary: "Add an item to an append key",
			handler: handle(appendItem), answer: "Result"},
		{method: "GET", path: onBoard + "/history/{key...}", id: "getHistory", summary: "Read the versions of a key, newest first",
			handler: handle(getHistory), answer: "rev:int versions:[KeyVersion] has_more:bool oldest_version:int"},
		{method: "POST", path: onBoard + "/txn", id: "runTxn", summary: "Apply several operations, all or none",
			handler: handle(runTxn), answer: "...Result results:[TxnResult]", posts: true},
		{method: "POST", path: onBoard + "/report-conflict/{key...}", id: "reportConflict", summary: "Tell the orchestrator that you gave up on a contended key",
			handler: handle(reportConflict), answer: "Result"},
	}, shapes: shapes{
		"KeyVersion": "...Entry ...Mark",
		"KeyRow": `key version:int rev:int author time:time t_ms:int bytes:int count?:int summary? invalidated?:bool
			rests_on_invalidated?:bool rests_on_unknown?:bool outdated?:bool`,
		"TxnResult": "...Result lease?",
	}}
}

type getKeyInput struct {
	Key         string `path:"key" doc:"A key, or a version: KEY@2, file:f-3@2 or phase:draft@2."`
	Raw         bool   `query:"raw" doc:"Answer with the stored bytes alone instead of this object."`
	IfMatch     string `header:"If-Match" doc:"Answer 412 unless the key has one of these ETags."`
	IfNoneMatch string `header:"If-None-Match" doc:"Answer 304 if the key has one of these ETags."`
	readingPast
	polling
}

func getKey(q *request, in *getKeyInput) (jsonform.Object, error) {
	outcome, err := q.poll(in.polling, in.readingPast, in.Key)
	if err != nil {
		return nil, err
	}
	got, read, err := jsonform.GetRef(q.ctx, q.board, in.Key, q.pastOptions(in.readingPast))
	if err != nil {
		// The answer for a missing key still shows the revision of the read, so that the caller can wait from it.
		if failed := q.caller.FailedRead(); errors.Is(err, client.ErrNotFound) {
			q.shown = stamp{failed.GetIncarnation(), failed.GetRev()}
		}
		return nil, err
	}
	current := stamp{q.board.Incarnation(), got.GetEntry().GetVersion()}
	q.w.Header().Set("ETag", etag(current.incarnation, current.number))
	q.setMark(got.Mark)
	matches, matchErr := listsETag("If-Match", cmp.Or(in.IfMatch, "*"), current)
	cached, cachedErr := listsETag("If-None-Match", in.IfNoneMatch, current)
	// A lease or a mark of invalidation can change without a new version, so an answer with one is
	// not a 304. A raw answer may be, because it shows no lease, and its mark is in a header that a 304 has too.
	versionTellsAll := in.Raw || got.Lease == nil && got.Mark == nil
	switch err := cmp.Or(matchErr, cachedErr); {
	case err != nil:
		return nil, err
	case !matches:
		return nil, statusError{refuse(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: in.Key, Version: current.number,
			Message: "the key is not at the version that If-Match names", Hint: "read it without If-Match"}), http.StatusPreconditionFailed}
	case cached && versionTellsAll:
		q.setHeaders()
		q.w.WriteHeader(http.StatusNotModified)
		return nil, errAnswered
	case in.Raw:
		q.send(mediaJSON, got.GetEntry().GetValue())
		return nil, errAnswered
	}
	const withValue = true
	answer := jsonform.Get(got, read.TMs, withValue)
	answer.AddSet("outcome", outcome)
	return answer, nil
}

type historyInput struct {
	Key           string `path:"key" doc:"A key, a shared file such as file:f-3, or a phase such as phase:draft."`
	Limit         uint32 `query:"limit" doc:"The default is 50, and a page holds at most 500."`
	BeforeVersion uint64 `query:"before_version" doc:"The last version of the previous page."`
	Values        *bool  `query:"values" doc:"With false, the versions come without their values, and you are not recorded as their reader."`
	readingPast
}

func getHistory(q *request, in *historyInput) (jsonform.Object, error) {
	query := &wirepb.HistoryQuery{Key: in.Key, Limit: in.Limit, BeforeVersion: in.BeforeVersion, WithoutValues: isFalse(in.Values)}
	got, read, err := q.board.QueryHistory(q.ctx, query, q.pastOptions(in.readingPast))
	if err != nil {
		return nil, err
	}
	const sinceRev = 0 // list all versions of the page
	return jsonform.History(read.Rev, got, sinceRev), nil
}

type listKeysInput struct {
	Pattern string `query:"pattern" doc:"* matches within a segment, and a final ** everything below. The default is **."`
	Prefix  string `query:"prefix" doc:"A key and everything below it. With a final slash, only what is below."`
	Values  bool   `query:"values" doc:"Include values. An append key then has a row for each item."`
	Limit   uint32 `query:"limit" doc:"The default is 200, and a page holds at most 1,000."`
	Cursor  string `query:"cursor" doc:"The cursor of the previous page. All pages then show the same revision."`
	After   string `query:"after" doc:"The next of the previous page. Each page then shows the newest revision."`
	readingPast
	polling
}

// patterns returns what to list, in the order of keys.
func (in *listKeysInput) patterns() ([]string, error) {
	switch {
	case in.Prefix == "":
		return []string{cmp.Or(in.Pattern, "**")}, nil
	case in.Pattern != "" || strings.Contains(in.Prefix, "*"):
		return nil, badRequest("prefix", "send either prefix=facts or pattern=facts/*", "a prefix goes with neither a pattern nor a wildcard")
	case strings.HasSuffix(in.Prefix, "/"):
		return []string{in.Prefix + "**"}, nil
	case len(in.Prefix+"/k") > maxKeyBytes || strings.Count(in.Prefix, "/")+1 >= maxKeySegments: // no key can lie below it
		return []string{in.Prefix}, nil
	}
	return []string{in.Prefix, in.Prefix + "/**"}, nil
}

// resume replaces the cursor by the place and the revision that it stands for.
func (in *listKeysInput) resume(q *request) error {
	if in.Cursor == "" {
		return nil
	}
	cursor, ok := parsePageCursor(in.Cursor)
	if !ok {
		return badCursor("cursor", in.Cursor)
	}
	if in.After != "" || in.AtRev != 0 && in.AtRev != cursor.number {
		return badRequest("cursor", "leave out after and at_rev", "a cursor already names its place and its revision")
	}
	if in.Stale { // this node may be behind the one that served the first page
		in.AtLeast = max(in.AtLeast, cursor.number)
	}
	in.After = cursor.after
	in.AtRev = cursor.number
	in.polling = polling{} // a later page shows a fixed revision, so it waits for no change
	return q.bind(cursor.incarnation)
}

func listKeys(q *request, in *listKeysInput) (jsonform.Object, error) {
	patterns, err := in.patterns()
	if err = cmp.Or(err, in.resume(q)); err != nil {
		return nil, err
	}
	outcome, err := q.poll(in.polling, in.readingPast, patterns...)
	if err != nil {
		return nil, err
	}
	page, err := in.readReached(q, patterns)
	if errors.Is(err, client.ErrCompacted) && in.Cursor != "" {
		resultOf(err).Hint = "begin again, or go on at the newest revision with after=" + in.After
	}
	if err != nil {
		return nil, err
	}
	answer := jsonform.Obj("rev", page.rev, "keys", page.rows)
	if page.next != "" {
		answer.Add("next", page.next)
		answer.Add("cursor", pageCursor{stamp{q.board.Incarnation(), page.rev}, page.next}.String())
	}
	answer.AddSet("outcome", outcome)
	return answer, nil
}

type keyPage struct {
	rev  uint64
	rows []jsonform.Object
	next string
}

// read reads one page. The board lists values only by pattern, so a prefix takes two reads at one
// revision: one of the key itself, and one of the keys below it. Usually only one of the two lies in a
// namespace, so ErrUndeclaredNamespace from just one read is not a failure. Nor is a token's lack of the key itself.
func (in *listKeysInput) read(q *request, patterns []string) (keyPage, error) {
	opts := q.pastOptions(in.readingPast)
	limit := min(cmp.Or(in.Limit, defaultPageSize), maxPageSize)
	first, firstErr := readKeys(q, patterns[0], in.After, limit, in.Values, opts)
	failed := firstErr != nil && !errors.Is(firstErr, client.ErrUndeclaredNamespace) && !errors.Is(firstErr, client.ErrForbidden)
	if len(patterns) == 1 || first.next != "" || failed {
		return first, firstErr
	}
	if len(first.rows) == int(limit) { // the key itself has filled the page, so the next page begins with the keys below it
		first.next = in.Prefix
		return first, nil
	}
	if len(first.rows) > 0 {
		opts.AtRev = first.rev
	}
	below, err := readKeys(q, patterns[1], in.After, limit-uint32(len(first.rows)), in.Values, opts)
	if errors.Is(err, client.ErrUndeclaredNamespace) {
		return first, firstErr
	}
	below.rows = append(first.rows, below.rows...)
	return below, err
}

// readReached is read for a token that may reach only some of the keys of a prefix. The board can list those, but without values.
func (in *listKeysInput) readReached(q *request, patterns []string) (keyPage, error) {
	page, err := in.read(q, patterns)
	if !errors.Is(err, client.ErrForbidden) || in.Prefix == "" || in.Values {
		return page, err
	}
	after := in.After
	if key, onlyBelow := strings.CutSuffix(in.Prefix, "/"); onlyBelow {
		after = max(after, key)
	}
	got, read, err := q.board.ListUnder(q.ctx, in.Prefix, min(cmp.Or(in.Limit, defaultPageSize), maxPageSize), after, q.pastOptions(in.readingPast))
	return keyPage{read.Rev, jsonform.Each(got.GetItems(), jsonform.ListItem), got.GetNext()}, err
}

func readKeys(q *request, pattern, after string, limit uint32, values bool, opts client.ReadOptions) (keyPage, error) {
	if !values {
		got, read, err := q.board.List(q.ctx, pattern, limit, after, opts)
		return keyPage{read.Rev, jsonform.Each(got.GetItems(), jsonform.ListItem), got.GetNext()}, err
	}
	got, read, err := q.board.Dump(q.ctx, pattern, limit, after, opts)
	marks := jsonform.MarksByRef(got.GetMarks())
	rows := jsonform.Each(got.GetEntries(), func(e *boardpb.Entry) jsonform.Object {
		const withValue = true
		row := jsonform.Entry(e, withValue)
		jsonform.AddMark(&row, jsonform.MarkOf(marks, e))
		return row
	})
	return keyPage{read.Rev, rows, got.GetNext()}, err
}
