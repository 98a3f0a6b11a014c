package query

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// MayRead refuses a read whose credential has ended in this View, or does not reach what the query asks for.
func MayRead(view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) *boardpb.Result {
	if refused := confineJob(view, actor, request); refused != nil || !board.IsChecked(actor) {
		return refused
	}
	want := readReach(request)
	if listsOwnPart(view, actor, request.GetList()) {
		want.Keys = nil
	}
	// The status of a loop (a client's session) shows the keys that it holds. So the loop of another caller needs the whole board.
	if q := request.GetLoopStatus(); q != nil && view.Board(request.Board) != nil {
		loop := view.Board(request.Board).Loop(q.Loop)
		want.Whole = loop != nil && loop.Principal != state.Principal(actor)
	}
	return board.Admit(view.Cluster(), actor, want)
}

// listsOwnPart tells whether a list has some of the caller's keys, and may show just those, so that a model need not know them.
// That holds for a list by prefix, and for any list of a job. Other callers rely on a pattern's list to be complete.
func listsOwnPart(view *state.View, actor *boardpb.Actor, q *wirepb.ListQuery) bool {
	if q == nil || q.Prefix == nil && actor.GetJob() == nil {
		return false
	}
	scope, text := state.ScopeOf(view.Cluster(), actor), q.Pattern
	if q.Prefix != nil {
		key := strings.TrimSuffix(*q.Prefix, "/")
		if key != "" && scope.Reaches(key) {
			return true
		}
		text = strings.TrimPrefix(key+"/**", "/")
	}
	wanted, why := state.ParsePattern(cmp.Or(text, "**"))
	return why == "" && scope.Overlaps(wanted)
}

// readReach is what a credential must reach for a query. A query that shows more than the keys which it names needs the whole
// board. If the list of keys is empty, any access to the board is enough.
func readReach(request *wirepb.ReadRequest) board.Reach {
	keys := func(keys ...string) board.Reach { return board.Reach{Board: request.Board, Keys: keys} }
	switch q := request.Query.(type) {
	case *wirepb.ReadRequest_Get:
		return keys(q.Get.Key)
	case *wirepb.ReadRequest_History:
		if _, isNoKey := fileOrPhaseOf(q.History); !isNoKey {
			return keys(q.History.Key)
		}
	case *wirepb.ReadRequest_Attachments:
		return keys(keyOfFiles(q.Attachments))
	case *wirepb.ReadRequest_Steps:
		return keys(q.Steps.GetKey())
	case *wirepb.ReadRequest_Follow:
		return keys(q.Follow.GetKey())
	case *wirepb.ReadRequest_Waits:
		// These two lists need no particular key, because they leave out what the caller may not see.
		if list := q.Waits.GetList(); list == wirepb.WaitsQuery_LIST_ASKED || list == wirepb.WaitsQuery_LIST_LEFT {
			return keys()
		}
		return keys(q.Waits.GetKey())
	case *wirepb.ReadRequest_Logs:
		return keys(q.Logs.GetKey())
	case *wirepb.ReadRequest_Review:
		// A pointer belongs to no key, so a query for one needs the whole board.
		if q.Review.GetPointer() == "" {
			return keys(q.Review.GetKey())
		}
	case *wirepb.ReadRequest_Why:
		return keys(q.Why.Key)
	case *wirepb.ReadRequest_Content:
		key, _, _ := strings.Cut(q.Content.Key, "@")
		return keys(key)
	case *wirepb.ReadRequest_List:
		switch {
		case q.List.Prefix == nil:
			return keys(q.List.Pattern)
		case *q.List.Prefix == "":
			return keys("**")
		}
		below := strings.TrimSuffix(*q.List.Prefix, "/")
		return keys(below, below+"/**")
	case *wirepb.ReadRequest_Dump:
		return keys(cmp.Or(q.Dump.Namespace, "**"))
	case *wirepb.ReadRequest_Leases:
		return keys(cmp.Or(q.Leases.Pattern, "**"))
	case *wirepb.ReadRequest_Search:
		return keys(cmp.Or(q.Search.Pattern, "**"))
	case *wirepb.ReadRequest_Queue:
		return keys(q.Queue.Pattern)
	case *wirepb.ReadRequest_Advice:
		// A start may name a queue in place of a pattern. Its answer comes from the board's settings and the keys of the scope.
		if q.Advice.GetAsk() == wirepb.AdviceQuery_ASK_START {
			return keys()
		}
		return keys(q.Advice.GetPattern())
	case *wirepb.ReadRequest_Results:
		return keys(q.Results.Pattern)
	case *wirepb.ReadRequest_Failures:
		return keys(cmp.Or(q.Failures.Pattern, "**"))
	case *wirepb.ReadRequest_Runs:
		return keys(cmp.Or(q.Runs.GetPattern(), "**"))
	case *wirepb.ReadRequest_Tree:
		return keys(cmp.Or(q.Tree.GetKey(), q.Tree.GetPattern(), "**"))
	case *wirepb.ReadRequest_Workers:
		return keys(cmp.Or(q.Workers.Pattern, "**"))
	case *wirepb.ReadRequest_Activity:
		return keys(cmp.Or(q.Activity.Pattern, "**"))
	case *wirepb.ReadRequest_Graph:
		return keys(q.Graph.Key)
	case *wirepb.ReadRequest_Forecast:
		return keys(forecastPatterns(q.Forecast)...)
	case *wirepb.ReadRequest_Diff:
		return keys(cmp.Or(q.Diff.Pattern, "**"))
	case *wirepb.ReadRequest_View:
		return keys(append(slices.Clone(q.View.Subscribe), q.View.Pinned...)...)
	case *wirepb.ReadRequest_Describe, *wirepb.ReadRequest_LoopStatus, *wirepb.ReadRequest_Rules, *wirepb.ReadRequest_Endings, *wirepb.ReadRequest_News,
		*wirepb.ReadRequest_Find, *wirepb.ReadRequest_Triggers:
		return keys()
	case *wirepb.ReadRequest_Erasure: // readErasure checks the targets first, and then asks what the command would
		return keys()
	}
	return board.Reach{Board: request.Board, Whole: true}
}

// MayWatch is MayRead for a watch, which asks again with each View.
func MayWatch(view *state.View, actor *boardpb.Actor, request *wirepb.WatchRequest) *boardpb.Result {
	if !board.IsChecked(actor) {
		return nil
	}
	return cmp.Or(board.JobEnded(view, actor), board.Admit(view.Cluster(), actor, board.Reach{Board: request.Board, Keys: request.Patterns}))
}

// ShownCluster is the cluster's record as a caller may see it. A caller with the role operator or backup gets the credentials
// within its own scope, everybody gets their own, and nobody gets the hash of a secret.
func ShownCluster(view *state.View, actor *boardpb.Actor) *boardpb.ClusterRecord {
	if len(view.Cluster().Credentials) == 0 {
		return view.Cluster()
	}
	shown := proto.CloneOf(view.Cluster())
	shown.Credentials = slices.DeleteFunc(shown.Credentials, func(c *boardpb.Credential) bool {
		return c.Id != actor.GetCredential() && (!state.ReadsEverything(actor) || !withinScope(view, actor, c))
	})
	for _, c := range shown.Credentials {
		c.SecretSum = nil
	}
	return shown
}

// withinScope tells whether an actor reaches everything that a credential does.
func withinScope(view *state.View, actor *boardpb.Actor, c *boardpb.Credential) bool {
	boards := c.Boards
	if len(boards) == 0 {
		boards = []string{state.ClusterBoard}
	}
	return !slices.ContainsFunc(boards, func(name string) bool {
		return board.Admit(view.Cluster(), actor, board.Reach{Board: name, Keys: c.Keys, Whole: len(c.Keys) == 0}) != nil
	})
}
