package check

import (
	"math"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// triggerSpan is a trigger from the rev that added it to the rev that removed it.
type triggerSpan struct {
	name, on, prefix, author string
	from, to                 uint64
	existing                 bool // it also fires for the writes from before it was added
}

// triggerSpans lists the triggers of a board from the agreed order. A trigger's items can be told by their prefix,
// because workloads give prefixes that end in a separator or a star.
func triggerSpans(board string, a *Order) (spans []*triggerSpan) {
	live := map[string]*triggerSpan{}
	for i := range a.Records {
		r := &a.Records[i]
		if r.Command.Board != board || !r.OK() {
			continue
		}
		if add := r.Command.GetTriggerAdd(); add != nil {
			if live[add.Name] == nil {
				live[add.Name] = &triggerSpan{name: add.Name, on: add.On, prefix: strings.TrimSuffix(add.Post, "*"),
					author: r.Command.Actor.GetPrincipal(), from: r.Result.Rev, to: math.MaxUint64}
				spans = append(spans, live[add.Name])
			}
			live[add.Name].existing = live[add.Name].existing || add.Existing
		} else if s := live[r.Command.GetTriggerRemove().GetName()]; s != nil {
			s.to = r.Result.Rev
			delete(live, s.name)
		}
	}
	return spans
}

// covers tells whether the trigger must post an item for a write.
func (s *triggerSpan) covers(key string, rev uint64) bool {
	inSpan := (s.existing || rev > s.from) && rev < s.to
	return inSpan && matchesAny(key, s.on)
}

// postedByTrigger tells whether an event is a trigger's post, which names no client's call. Rule P5 compares such events
// with the items on the board.
func postedByTrigger(spans []*triggerSpan, e *boardpb.Event) bool {
	return e.Kind == boardpb.Kind_KIND_POST && e.CallId == "" && slices.ContainsFunc(spans, func(s *triggerSpan) bool {
		return strings.HasPrefix(e.Key, s.prefix) && e.Author == s.author && e.Rev >= s.from
	})
}
