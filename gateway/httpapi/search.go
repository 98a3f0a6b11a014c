package httpapi

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func searchRoutes() group {
	return group{name: "search", about: "Finding keys and items, and watching their numbers.", routes: []route{
		{method: "GET", path: onBoard + "/find", id: "find", summary: "Rank entries, inputs, results, messages and files by some words",
			handler: handle(findHits), answer: "rev:int hits:[Hit] total:int searched:int left_out:[string] unmatched?:[string]"},
		{method: "GET", path: onBoard + "/select", id: "selectValues", summary: "Filter and sort values by their members, and return one page",
			handler: handle(selectValues), answer: "rev:int keys:[Selected] total:int"},
		{method: "GET", path: onBoard + "/search", id: "search", summary: "Find keys and items by text, status or holder",
			handler: handle(search), answer: "rev:int matches:[Match] total?:int next?"},
		{method: "GET", path: onBoard + "/counts", id: "getCounts", summary: "Count the items of each queue",
			handler: handle(getCounts), answer: "rev:int incarnation time:time closed:bool bytes:int max_bytes:int completes?:int without:[string] queues:[Counts]"},
	}, shapes: shapes{
		"Hit":      "ref kind key author time:time score:number snippet bytes:int truncated?:bool summary? source? superseded?:bool ...Mark",
		"Selected": "...Entry ...Mark score?:number",
		"Match":    "key version?:int author? time?:time summary? claim?:Claim stalled?:bool input?:Preview result?:Preview error?:Preview value?:Preview",
	}}
}

func selectValues(q *request, in *struct {
	Pattern  string   `query:"pattern" required:"true" doc:"The keys to look at."`
	Where    []string `query:"where" doc:"A JSON object of dotted paths, each with a value, another such object, or one of the operators $eq, $ne, $gt, $gte, $lt and $lte. All must match."`
	Order    []string `query:"order" doc:"Sort by these paths, and then by key."`
	Distinct bool     `query:"distinct" doc:"Keep only the first of the values that agree in all paths of order."`
	Text     string   `query:"text" doc:"Put the values with these words first, as GET /find ranks them."`
	Member   string   `query:"member" doc:"Look for the words only in this member."`
	Limit    uint32   `query:"limit" doc:"The default is 200, and a page holds at most 1,000 rows or about 1 MiB."`
	Offset   uint32   `query:"offset" doc:"Skip so many rows."`
}) (jsonform.Object, error) {
	found, read, err := q.board.Find(q.ctx, &wirepb.FindQuery{Text: in.Text, Pattern: in.Pattern, Member: in.Member, Offset: in.Offset,
		Limit: min(cmp.Or(in.Limit, defaultPageSize), maxPageSize), Select: &wirepb.Selection{Where: in.Where, Order: in.Order, Distinct: in.Distinct}}, client.ReadOptions{})
	const withValue = true
	page := make([]jsonform.Object, len(found.GetHits()))
	for i, hit := range found.GetHits() {
		page[i] = jsonform.Entry(hit.Entry, withValue)
		jsonform.AddMark(&page[i], hit.Mark)
		if hit.Score > 0 {
			page[i].Add("score", hit.Score)
		}
	}
	return jsonform.Obj("rev", read.Rev, "keys", page, "total", found.GetTotal()), err
}

func findHits(q *request, in *struct {
	reading
	Text    string `query:"text" required:"true" doc:"Plain words, of which any may match. At most 4,096 bytes."`
	Pattern string `query:"pattern" doc:"Only these keys, and so no messages or files."`
	Member  string `query:"member" doc:"Rank only this member of values that are objects."`
	Limit   uint32 `query:"limit" doc:"The default is 10, and the most 1,000."`
	Offset  uint32 `query:"offset" doc:"Skip so many of the best hits."`
}) (jsonform.Object, error) {
	found, read, err := q.board.Find(q.ctx, &wirepb.FindQuery{Text: in.Text, Pattern: in.Pattern, Member: in.Member, Limit: in.Limit, Offset: in.Offset}, q.readOptions(in.reading))
	return jsonform.Hits(read.Rev, found), err
}

func search(q *request, in *struct {
	itemPage
	Pattern     string `query:"pattern" doc:"The default is every key."`
	Text        string `query:"text" doc:"Up to 256 bytes to find, in any letter case, in the key, a kept version or the reason of the last failure."`
	Status      string `query:"status" enum:"ready delayed blocked held stalled retrying looping outdated parked lacks_input cancelled done landing held_up" doc:"A stalled item is held with less than half of its lease left. A retrying one is unfinished after an earlier attempt. A looping one was sent back by jobs at least five times, and its review goes on. An outdated one waits to be redone or accepted. lacks_input finds those that are parked because an input is gone or invalidated. Under work --git, landing finds what waits to land, and held_up what cannot land now."`
	Holder      string `query:"holder" doc:"Only what this principal holds or has completed."`
	Failure     string `query:"failure" doc:"Only the items of the group with this id in GET /failures."`
	Previews    bool   `query:"previews" doc:"Add the start of each input, result or value, and the line of each error that says most. Results and values then count as read."`
	Count       bool   `query:"count" doc:"Add the total of all pages."`
	OldestFirst bool   `query:"oldest_first" doc:"Return one page with the items of a status that were claimed longest ago."`
}) (jsonform.Object, error) {
	found, read, err := q.board.Search(q.ctx, &wirepb.SearchQuery{Pattern: in.Pattern, Text: in.Text, Status: in.Status, Holder: in.Holder,
		Failure: in.Failure, Previews: in.Previews, Count: in.Count, OldestFirst: in.OldestFirst, Limit: in.Limit, After: in.After},
		q.readOptions(in.reading))
	o := jsonform.Obj("rev", read.Rev, "matches", jsonform.Each(found.GetRows(), q.matchJSON))
	if in.Count {
		o.Add("total", found.GetTotal())
	}
	o.AddSet("next", found.GetNext())
	return o, err
}

func (q *request) matchJSON(row *wirepb.SearchRow) jsonform.Object {
	o := jsonform.Obj("key", row.Key)
	o.AddSet("version", row.Version)
	o.AddSet("author", row.Author)
	o.AddSet("time", jsonform.Time(row.WallMs))
	o.AddSet("summary", row.Summary)
	if row.Lease != nil {
		o.Add("claim", q.claimJSON(row.Lease))
	}
	o.AddSet("stalled", row.Stalled)
	o.AddSet("input", jsonform.Preview(row.Input))
	o.AddSet("result", jsonform.Preview(row.Result))
	o.AddSet("error", jsonform.Preview(row.Error))
	o.AddSet("value", jsonform.Preview(row.Value))
	return o
}

func getCounts(q *request, in *reading) (jsonform.Object, error) {
	board, read, err := q.board.Describe(q.ctx, q.readOptions(*in))
	if err != nil {
		return nil, err
	}
	head := board.GetHead()
	settings := jsonform.EffectiveSettings(head.GetSettings())
	queues, err := q.queueCounts(board, q.readOptions(*in))
	if err != nil {
		return nil, err
	}
	without := []string{} // the features that the board has turned off
	for _, feature := range settings.GetWithout() {
		without = append(without, jsonform.EnumWord(feature.String(), "SURFACE_"))
	}
	// The board's own clock stands still while nothing happens, so the time is the node's.
	o := jsonform.Obj("rev", read.Rev, "incarnation", head.GetIncarnation(), "time", jsonform.Time(time.Now().UnixMilli()),
		"closed", head.GetClosedRev() > 0, "bytes", head.GetLiveBytes(), "max_bytes", jsonform.LimitBytes(board))
	if seesAllNamespaces(board) {
		o.Add("completes", head.GetCounters().GetCompletes())
	}
	return append(o, jsonform.Obj("without", without, "queues", jsonform.Each(queues, jsonform.Counts))...), nil
}

// seesAllNamespaces is false for a token that is limited to some keys, whose description has no counters.
func seesAllNamespaces(board *wirepb.DescribeAnswer) bool {
	return board.GetHead().GetCounters() != nil
}

// queueCounts has a row for each leased namespace. A token that covers only a part of one gets a row for that part.
func (q *request) queueCounts(board *wirepb.DescribeAnswer, opts client.ReadOptions) (queues []*boardpb.NamespaceCounts, _ error) {
	for _, space := range jsonform.EffectiveSettings(board.GetHead().GetSettings()).GetNamespaces() {
		if counts := jsonform.CountsOf(board.Counts, space.Pattern); counts != nil && space.Mode == boardpb.Mode_MODE_LEASED {
			queues = append(queues, counts)
		}
	}
	if seesAllNamespaces(board) {
		return queues, nil
	}
	own, _, err := q.caller.Client.OwnCredential(q.ctx, q.caller.Actor)
	for _, pattern := range own.GetKeys() {
		if slices.ContainsFunc(queues, func(c *boardpb.NamespaceCounts) bool { return keynames.Match(pattern, c.Pattern) }) {
			continue // the rows of whole namespaces stand for it
		}
		part, _, err := q.board.Queue(q.ctx, pattern, opts)
		if err == nil {
			queues = append(queues, part.Counts)
		} else if isNoQueue := errors.Is(err, client.ErrWrongMode) || errors.Is(err, client.ErrUndeclaredNamespace); !isNoQueue {
			return nil, err
		}
	}
	return queues, err
}
