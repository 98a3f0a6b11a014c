package query

import (
	"fmt"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// The triggers and watches of the model in scope_job_model_test.go.

// triggeredPrefix begins the keys of the items that triggers post into the job's group.
const triggeredPrefix = "jobs/a/t"

func (m *jobModel) addTriggers() {
	const add = `trigger_add {name: %q on: %q post: %q event: TRIGGER_EVENT_%s}`
	m.onBoth(modelWorker+`board: "b" `+add, "own", "findings/a/**", triggeredPrefix+"-", "WRITE")
	for _, t := range [][2]string{{"findings/c/**", "WRITE"}, {"findings/c/**", "INVALIDATED"}, {"jobs/c/*", "DONE"}, {"jobs/c/*", "PARKED"}} {
		m.onBoth(modelWorker+`board: "b" `+add, strings.ToLower(t[1]), t[0], triggeredPrefix+"-", t[1])
	}
	// Not on findings: those cite the job's, whose invalidation rightly cancels what was triggered from them.
	m.onBusy(fmt.Sprintf(add, "other", "notes/*/b", "jobs/b/t-", "WRITE"))
}

// workInGroupC does the same on both boards, beyond the job's scope and with texts of one length that differ.
func (m *jobModel) workInGroupC() {
	item := fmt.Sprint("jobs/c/", m.now)
	post, claim := `enqueue {items {key: "`+item+`" value: "\"TEXT\""}}`, `claim {key: "`+item+`"}`
	for _, op := range pick(m,
		[]string{`append {key: "findings/c/x" value: "\"TEXT\"" source: "TEXT"}`},
		[]string{`invalidate {ref: "findings/c/x@1" reason: "TEXT"}`},
		[]string{post, claim, `complete {key: "` + item + `" generation: 1 result: "\"TEXT\""}`},
		[]string{post, claim, `fail {key: "` + item + `" generation: 1 reason: "TEXT" park: true}`}) {
		m.now++
		for i, w := range []twin{m.busy, m.quiet} {
			w.apply(m.now, m.parse(modelWorker+`board: "b" loop: %q %s`, m.other, strings.ReplaceAll(op, "TEXT", []string{"red fox", "tan yak"}[i])))
		}
		m.evenRevs()
	}
}

// triggeredItem returns one of the items that triggers have posted into the job's group, or a key that none has.
func (m *jobModel) triggeredItem() string {
	keys := []string{triggeredPrefix}
	m.quiet.machine.View().Board("b").Keys(triggeredPrefix, func(key string, _ *state.Key) bool {
		isTriggered := strings.HasPrefix(key, triggeredPrefix)
		if isTriggered {
			keys = append(keys, key)
		}
		return isTriggered
	})
	return pick(m, keys...)
}

// watched is what package watch would send of a snapshot and of all events, with values. That package needs a whole node.
func (w twin) watched(actor *boardpb.Actor, request *wirepb.WatchRequest) (*wirepb.WatchEvents, *boardpb.Result) {
	view, out := w.machine.View(), new(wirepb.WatchEvents)
	if refused := MayWatch(view, actor, request); refused != nil {
		return out, refused
	}
	b := view.Board(request.Board).For(actor)
	q, refused := board.NewEventQuery(b, board.EventFilter{Patterns: request.Patterns})
	if refused != nil {
		return out, refused
	}
	b.Keys("", func(key string, k *state.Key) bool {
		for items, i := k.Items(b.Schema().Find(key)), 0; q.MatchKey(key) && i < items.Len(); i++ {
			e := new(boardpb.Entry)
			items.Read(i, e)
			out.Events = append(out.Events, &wirepb.WatchEvent{Entry: e, Mark: MarkOf(b, e)})
		}
		return true
	})
	const withNotes = false // a name may leave only so many notes of refusals, so the busy board drops some
	b.Events(1, 0, withNotes, func(e *boardpb.Event) bool {
		if q.Match(e) {
			one := &wirepb.WatchEvent{Event: e}
			if k := b.Key(e.Key); k.Retains(e.Version) {
				one.Entry = k.Version(e.Version)
			}
			out.Events = append(out.Events, one)
		}
		return true
	})
	return out, nil
}

func (m *jobModel) watch() {
	request := &wirepb.WatchRequest{Board: "b", Patterns: []string{m.text("patterns")}}
	if m.rand.IntN(2) == 0 {
		request.Patterns = m.job.Job.Keys
	}
	events, refused := m.busy.watched(m.job, request)
	quietEvents, quietRefused := m.quiet.watched(m.job, request)
	m.wantSame(request, events, quietEvents)
	switch {
	case refused != nil || quietRefused != nil:
		m.wantSame(request, refused, quietRefused)
	case !m.runs():
		m.Fatalf("after the lease, %v was answered with %v", request, events)
	case strings.Contains(events.String(), `withheld\":true`):
		m.worked["withheld event"]++
	default:
		m.worked["watch"]++
	}
}
