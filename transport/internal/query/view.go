package query

import (
	"context"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/fsm/view"
	wirepb "raftboard/transport/pb"
)

// viewFor renders a view: the text about a board that an agent puts into its prompt. It leaves out what the caller wrote itself,
// unless the query sets mine.
func viewFor(ctx context.Context, b *state.Board, actor *boardpb.Actor, loop string, q *wirepb.ViewQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	request := view.Request{Viewer: state.Principal(actor),
		Everything: state.ReadsEverything(actor),
		Subscribe:  q.Subscribe, Pinned: q.Pinned, LimitTokens: q.LimitTokens, Nonce: q.Nonce, Mine: q.Mine, Headers: true}
	if job := actor.GetJob(); job != nil { // its view needs no patterns, and hides only what the job itself wrote
		if len(q.Subscribe) == 0 {
			request.Subscribe, request.Everything = readablePatterns(b), true
		}
		q = proto.CloneOf(q)
		q.Job = attemptOfJob(job)
	}
	var about *scan
	if q.About != "" {
		// Without subscriptions, a view about some words covers all keys that the caller may read, as a search would.
		if len(q.Subscribe) == 0 {
			request.Subscribe = readablePatterns(b)
			request.Everything = true
		}
		about = newScan(ctx, q.About)
		request.Ranker, request.Passage = about.rankEntries, about.passage
	}
	request.Hides = hidesCopies(b, slices.Concat(request.Subscribe, q.Pinned))
	mayBeJob := q.Job != nil || loop != ""
	if !q.Mine && !b.Past() && mayBeJob {
		if job := transcript.NewInboxReader(b, transcript.InboxQuery{Name: request.Viewer, Job: q.Job, HeldBy: loop}).Job; job != nil {
			hideOnlyJob(b, &request, callerOf(b, request.Viewer, job))
		}
	}
	if about != nil && about.index != nil {
		about.rankByIndex(&request, b.Scope())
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
	if about != nil {
		out.Unmatched = about.Unmatched()
	}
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
func readablePatterns(b *state.Board) []string {
	if b.Scope() == nil {
		return []string{"**"}
	}
	var readable []string
	for _, p := range b.Scope().Patterns() {
		if _, refused := board.ReadPattern(b, p.String()); refused == nil {
			readable = append(readable, p.String())
		}
	}
	return readable
}

// hideOnlyJob makes a view hide only what this job wrote. A view normally hides all that was written under the caller's name, and
// the other jobs of the same worker share that name.
func hideOnlyJob(b *state.Board, request *view.Request, job caller) {
	hiddenAnyway := request.Hides
	author := b.Author(job.name)
	e := new(boardpb.Entry) // reused for the header of each entry
	request.Viewer = ""     // this turns off the hiding by name
	request.Hides = func(cur *state.Current) bool {
		if cur.Author != author && len(job.beforeWaits) == 0 {
			return hiddenAnyway(cur)
		}
		cur.PeekHeader(e)
		return job.wrote(e) || hiddenAnyway(cur)
	}
}

// hidesCopies returns a filter that hides the inputs of some triggered items. Such an input copies its cause, the record that set
// the trigger off. It is hidden if the view shows the cause too, or if the cause was deleted, replaced or invalidated.
func hidesCopies(b *state.Board, patterns []string) func(*state.Current) bool {
	var viewed []*records
	for _, text := range patterns[:min(len(patterns), 2*view.MaxPatterns)] {
		if pattern, why := state.ParsePattern(text); why == "" { // otherwise the view is refused
			viewed = append(viewed, &records{b: b, pattern: pattern, keysOnly: true})
		}
	}
	all := &records{b: b}
	e := new(boardpb.Entry) // reused for the header of each entry
	return func(cur *state.Current) bool {
		if !cur.HasCites() {
			return false
		}
		cur.PeekHeader(e)
		if !e.Triggered {
			return false
		}
		cause, _ := state.ParseRef(e.Cites[0])
		i := slices.IndexFunc(viewed, func(in *records) bool { return in.hasKey(cause.Key) })
		coversCause := i >= 0
		// A view of an earlier rev may not cover the cause. Then do not read the cause's key: its history may not reach
		// back that far, which would make the whole view fail.
		if !coversCause && b.Past() {
			return all.isInvalidated(record{entry: e})
		}
		if coversCause && viewed[i].isCopy(e) { // the view shows the cause itself
			return true
		}
		return all.copiesDeleted(e) || all.copiesReplaced(e) || all.isInvalidated(record{entry: e})
	}
}

// rankEntries is the view.Ranker of a scan, which is one search for some words. It returns the entries that match best, no more than
// most of them, and the number of all matches.
func (s *scan) rankEntries(entries func(each func(*boardpb.Entry) bool), most int) (best []state.Ref, matches int) {
	// fetch needs a walk that takes a start key. This one ignores the key, and always begins at the first entry.
	walk := func(_ string, each func(record) bool) {
		entries(func(e *boardpb.Entry) bool { return each(record{entry: e}) })
	}
	walk("", func(r record) bool {
		const rankLast = false
		defer s.End(rankLast) // each entry is one document of the ranking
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

// passage is the part of a value that matches best, or "" if the value has none of the words.
func (s *scan) passage(e *boardpb.Entry, bytes int) (passage string) {
	if text := s.text(record{entry: e}); s.spend(len(text)) && s.Finds(text) {
		passage, _ = s.Snippet(text, bytes)
	}
	return passage
}
