package query

import (
	"context"
	"fmt"
	"slices"
	"unicode/utf8"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
	wirepb "raftboard/transport/pb"
)

// viewFor renders a view for the principal of the call: what it wrote itself is left out.
func viewFor(ctx context.Context, b *state.Board, actor *boardpb.Actor, q *wirepb.ViewQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	request := view.Request{Viewer: state.Principal(actor),
		Everything: state.ReadsEverything(actor),
		Subscribe:  q.Subscribe, Pinned: q.Pinned, LimitTokens: q.LimitTokens, Nonce: q.Nonce, Mine: q.Mine}
	var about *scan
	if q.About != "" {
		if len(q.Subscribe) == 0 { // a search shows as much
			request.Subscribe, request.Everything = readablePatterns(b, actor), true
		}
		about = newScan(ctx, q.About)
		request.Ranker = about.ranker(b, request.Subscribe)
	}
	v, refused := view.Render(b, request)
	if about != nil && about.stopped {
		return SearchTooSlow()
	}
	if refused != nil {
		return board.Explain(refused)
	}
	out := &wirepb.ViewAnswer{Text: v.Text, NotShown: uint64(v.NotShown), MissingPins: uint64(v.MissingPins),
		AdviceFrom: uint32(v.AdviceFrom), AdviceTo: uint32(v.AdviceTo)}
	if v.Text != "" {
		out.Tokens = uint32(view.Tokens(utf8.RuneCountInString(v.Text)))
	}
	for _, e := range v.Shown {
		out.Shown = append(out.Shown, fmt.Sprintf("%s@%d", e.Key, e.Version))
	}
	answer.Answer = &wirepb.ReadResponse_View{View: out}
	return nil
}

// readablePatterns covers all keys that an actor may read.
func readablePatterns(b *state.Board, actor *boardpb.Actor) []string {
	if b.Scope() == nil {
		return []string{"**"}
	}
	return slices.DeleteFunc(slices.Clone(board.CredentialByID(b.Cluster(), actor.GetCredential()).GetKeys()), func(text string) bool {
		_, refused := board.ReadPattern(b, text)
		return refused != nil
	})
}

// ranker orders the entries of a view that subscribes to some patterns.
func (s *scan) ranker(b *state.Board, subscribe []string) view.Ranker {
	return func(entries func(each func(*boardpb.Entry) bool), most int) (best []state.Ref, matches int) {
		subscribed := make([]*records, len(subscribe))
		for i, text := range subscribe {
			pattern, _ := state.ParsePattern(text) // the view has checked it
			subscribed[i] = &records{b: b, pattern: pattern}
		}
		walk := func(_ string, each func(record) bool) {
			entries(func(e *boardpb.Entry) bool {
				hides := func(in *records) bool {
					return in.isCopy(e) || in.copiesReplaced(e) || in.isInvalidated(record{entry: e})
				}
				return e.Triggered && slices.ContainsFunc(subscribed, hides) || each(record{entry: e})
			})
		}
		walk("", func(r record) bool {
			defer s.End(false)
			return s.read(r)
		})
		hits := s.Best(most)
		best = make([]state.Ref, len(hits))
		s.fetch(hits, walk, func(place int, r record) { best[place] = state.Ref{Key: r.entry.Key, Number: r.entry.Version} })
		if s.stopped {
			return nil, 0
		}
		return best, s.Matches
	}
}
