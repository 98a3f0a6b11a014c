package query

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/anykey"
	wirepb "raftboard/transport/pb"
)

// AnswerAnyKey is Answer for a node that declares namespaces at their first write. Until then, they read as empty.
func AnswerAnyKey(ctx context.Context, b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest, answer *wirepb.ReadResponse) *boardpb.Result {
	refused := Answer(ctx, b, actor, request, answer)
	if refused.GetCode() != boardpb.Code_CODE_UNDECLARED_NAMESPACE {
		return refused
	}
	ns := unwrittenNamespace(b.Schema(), request, refused.Key)
	switch {
	case ns == nil:
		return refused
	case request.GetDiff() != nil:
		return emptyDiff(b, request.GetDiff(), answer)
	// A view reads several patterns, its subscriptions and its pins. The others may have keys, so the view is asked again without
	// the undeclared pattern. Only a view that would lose all its subscriptions goes on to the empty board below.
	case request.GetView() != nil:
		rest := viewWithout(request, refused.Key)
		losesAll := len(rest.GetView().Subscribe) == 0 && len(request.GetView().Subscribe) > 0
		if !losesAll {
			return AnswerAnyKey(ctx, b, actor, rest, answer)
		}
	}
	empty, refused := anykey.EmptyBoard(b, ns)
	if refused != nil {
		return refused
	}
	withoutIndex := context.WithValue(ctx, heldIndexKey{}, nil) // a search index in ctx would be that of the real board
	refused = Answer(withoutIndex, empty, actor, request, answer)
	if got := answer.GetGet(); got != nil {
		got.Mode = boardpb.Mode_MODE_UNSPECIFIED // the first write decides it
	}
	if refused != nil {
		refused.Rev = b.Rev()
	}
	return refused
}

// unwrittenNamespace makes up the empty namespace in which an undeclared key or pattern is read. It returns nil if the read must
// stay refused. For example, a caller who lists "emails" but means "emails/*" must not be told that there is nothing.
func unwrittenNamespace(schema *state.Schema, request *wirepb.ReadRequest, key string) *boardpb.Namespace {
	ns := &boardpb.Namespace{Pattern: anykey.PatternFor(schema, key), Mode: boardpb.Mode_MODE_SHARED}
	ofQueue := surfaceOf(request) == boardpb.Surface_SURFACE_LEASE
	if ofQueue {
		ns.Mode = boardpb.Mode_MODE_LEASED
	}
	// The caller gave a name without a slash where a pattern belongs, and may mean the keys below that name.
	bareAsPattern := !strings.Contains(key, "/") && !readsOneKey(request)
	meansKeysBelow := bareAsPattern && (ofQueue || anykey.PatternFor(schema, key+"/**") == "")
	asksAboutQueue := request.GetWhy() != nil && anykey.NamesQueue(schema, key)
	if ns.Pattern == "" || meansKeysBelow || asksAboutQueue {
		return nil
	}
	return ns
}

func readsOneKey(request *wirepb.ReadRequest) bool {
	switch request.Query.(type) {
	case *wirepb.ReadRequest_Get, *wirepb.ReadRequest_History, *wirepb.ReadRequest_Content, *wirepb.ReadRequest_Why,
		*wirepb.ReadRequest_Trace, *wirepb.ReadRequest_WhoRead, *wirepb.ReadRequest_Attachments, *wirepb.ReadRequest_Follow:
		return true
	}
	return false
}

// viewWithout takes a pattern out of a view. If it was the last subscription, the pins take its place.
func viewWithout(request *wirepb.ReadRequest, pattern string) *wirepb.ReadRequest {
	rest := proto.CloneOf(request)
	q := rest.GetView()
	same := func(other string) bool { return other == pattern }
	q.Subscribe = slices.DeleteFunc(q.Subscribe, same)
	q.Pinned = slices.DeleteFunc(q.Pinned, same)
	if len(q.Subscribe) == 0 && len(request.GetView().Subscribe) > 0 {
		q.Subscribe = q.Pinned
	}
	return rest
}

// emptyDiff answers a diff with no changes. It has the real board check the query's revs, because an empty board would refuse
// them.
func emptyDiff(b *state.Board, q *wirepb.DiffQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if refused := diff(b, &wirepb.DiffQuery{FromRev: q.FromRev, ToRev: q.ToRev, Limit: 1}, answer); refused != nil {
		return refused
	}
	answer.GetDiff().Items, answer.GetDiff().Next = nil, ""
	return nil
}
