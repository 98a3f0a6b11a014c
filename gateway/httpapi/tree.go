package httpapi

import (
	"strings"

	"raftboard/client/jsonform"
	wirepb "raftboard/transport/pb"
)

func getTree(q *request, in *struct {
	Key   string   `query:"key" required:"true" doc:"The item at the top. It is the first of the items, and its sums are those of the whole tree."`
	Limit uint32   `query:"limit" doc:"How many children of each item to list. The default is 20, and all lists together may have 1,000."`
	After string   `query:"after" doc:"The value of next on the previous page."`
	Open  []string `query:"open" doc:"The keys of listed descendants whose children to list too. For a later page, add a space and that item's next."`
	Done  *bool    `query:"done" doc:"With false, a child is left out if it and all its descendants are done. The sums still cover all."`
	reading
}) (jsonform.Object, error) {
	if in.Key == "" { // the node would take that for a request to list all trees
		return nil, badRequest("key", "name an item, or list the jobs with GET /trees", "key is empty")
	}
	query := &wirepb.TreeQuery{Key: in.Key, Limit: in.Limit, After: in.After, NotDone: isFalse(in.Done)}
	for _, branch := range in.Open {
		key, after, _ := strings.Cut(branch, " ")
		query.Open = append(query.Open, &wirepb.TreeBranch{Key: key, After: after})
	}
	found, read, err := q.board.Tree(q.ctx, query, q.readOptions(in.reading))
	return jsonform.Tree(read.Rev, found), err
}

func listTrees(q *request, in *struct {
	Pattern string `query:"pattern" doc:"Which jobs to list. Their descendants may have any keys. The default is every item."`
	Limit   uint32 `query:"limit" doc:"The default is 20, and the most is 1,000."`
	After   string `query:"after" doc:"The value of next on the previous page."`
	reading
}) (jsonform.Object, error) {
	found, read, err := q.board.Tree(q.ctx, &wirepb.TreeQuery{Pattern: in.Pattern, Limit: in.Limit, After: in.After}, q.readOptions(in.reading))
	return jsonform.Tree(read.Rev, found), err
}
