package trigger

import (
	"cmp"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
)

// This file finds the triggers that an event matches, and describes the event as a firing (boardpb.Firing): all that is
// needed to post the triggers' items, now or in a later commit.

const (
	onWrite       = boardpb.TriggerEvent_TRIGGER_EVENT_WRITE
	onDone        = boardpb.TriggerEvent_TRIGGER_EVENT_DONE
	onParked      = boardpb.TriggerEvent_TRIGGER_EVENT_PARKED
	onInvalidated = boardpb.TriggerEvent_TRIGGER_EVENT_INVALIDATED
	onQuestion    = boardpb.TriggerEvent_TRIGGER_EVENT_QUESTION
	onStalled     = boardpb.TriggerEvent_TRIGGER_EVENT_STALLED
)

// matching lists the triggers that an event matches. A question is either a message, or an item that a job has posted to ask
// something. A trigger on questions matches the name of whoever asked.
func matching(x *state.Txn, ev *boardpb.Event) []*boardpb.Trigger {
	switch ev.Kind {
	case boardpb.Kind_KIND_APPEND, boardpb.Kind_KIND_SET, boardpb.Kind_KIND_POST:
		if input := inputOfQuestion(x, ev.Key); input != nil && input.Version == ev.Version {
			return append(x.TriggersOn(onWrite, ev.Key), x.TriggersOn(onQuestion, ev.Author)...)
		}
		return x.TriggersOn(onWrite, ev.Key)
	case boardpb.Kind_KIND_REOPEN, boardpb.Kind_KIND_UNPARK:
		// A question that is opened again fires again. If this commit also wrote a new input, that write fires, and this event
		// must not.
		if input := inputOfQuestion(x, ev.Key); input != nil && input.Rev != ev.Rev {
			return x.TriggersOn(onQuestion, input.Author)
		}
	case boardpb.Kind_KIND_COMPLETE:
		return x.TriggersOn(onDone, ev.Key)
	case boardpb.Kind_KIND_PARK:
		// An erasure parks the items that lose an input. Those that it erases next must not be copied first.
		if !x.AwaitsErasure(ev.Key) {
			return x.TriggersOn(onParked, ev.Key)
		}
	case boardpb.Kind_KIND_INVALIDATE:
		if ev.Surface == boardpb.Surface_SURFACE_KV {
			return x.TriggersOn(onInvalidated, ev.Key)
		}
	case boardpb.Kind_KIND_MESSAGE:
		if p := messageOf(x, ev); p != nil && state.IsQuestion(p) {
			return x.TriggersOn(onQuestion, p.Message.Author.GetId())
		}
	}
	return nil
}

// inputOfQuestion returns the input of an item that is an unanswered question, and nil for any other key. The entry may lack
// its value.
func inputOfQuestion(x *state.Txn, key string) *boardpb.Entry {
	if !x.HasJobWaits() { // only a job can ask
		return nil
	}
	l := x.Lease(key)
	if !l.GetQuestion() || !l.Pending() {
		return nil
	}
	return x.HeaderAt(key, state.PostedVersion(l, x.Key(key)))
}

func ofQuestionOfJob(x *state.Txn, key string) *boardpb.Firing {
	return ofVersion(x, state.Ref{Kind: state.RefKey, Key: key, Number: inputOfQuestion(x, key).Version})
}

func messageOf(x *state.Txn, ev *boardpb.Event) *boardpb.Posted {
	n, _ := state.MessageOf(ev.Key)
	return x.Message(n)
}

// newFirings returns a firing for each matching event that the Txn has staged since the last call. On the way, it posts a
// notice for a reopened item whose result keeps being sent back.
func newFirings(x *state.Txn) (firings []*boardpb.Firing) {
	for _, ev := range x.TakeNewEvents() {
		if ev.Kind == boardpb.Kind_KIND_REOPEN {
			noticeRounds(x, x.Lease(ev.Key))
		}
		if triggers := matching(x, ev); len(triggers) > 0 {
			f := describe(x, ev, triggers[0].Event)
			if isOfErased(x, f) {
				continue
			}
			f.Lineage = lineageOf(x, f, triggers[0].Event)
			f.Rev, f.Sub = ev.Rev, ev.Sub
			f.Triggers = triggers
			firings = append(firings, f)
		}
	}
	return firings
}

// isOfErased tells whether the cause of a firing is erased, or about to be. It then fires no trigger: the erasure has dealt with
// its copies, and would miss a new one.
func isOfErased(x *state.Txn, f *boardpb.Firing) bool {
	return x.HasInvalidations() && x.IsFlaggedErased(f.Ref)
}

// lineageOf is the lineage for the items of a firing. It names an item as their cause if the event is that item's
// completion, or the write of its result.
func lineageOf(x *state.Txn, f *boardpb.Firing, event boardpb.TriggerEvent) *boardpb.Lineage {
	if itemsForgetCause(x) {
		return nil
	}
	v := &boardpb.Lineage{Event: event}
	source := x.Lease(f.Key)
	// If the written key is not an item itself, the source is the item for whose claim the version was written.
	if ref, _ := state.ParseRef(f.Ref); event == onWrite && source == nil {
		source = x.Lease(x.HeaderAt(ref.Key, ref.Number).GetForClaim().GetKey())
	}
	if source == nil {
		return v
	}
	// sentBack says that the written version is a result which a retry has rejected since.
	sentBack := event == onWrite && f.Ref == "kv:"+source.GetRetried().GetResultRef()
	writesResult := event == onWrite && f.Ref == "kv:"+source.ResultRef
	if event == onDone || writesResult || sentBack {
		v.CauseItem, v.CauseGeneration, v.RootPos = strings.Clone(source.Key), source.Generation, lineage.RootPos(source)
		v.TraceParent, v.TraceState = strings.Clone(source.Lineage.GetTraceParent()), strings.Clone(source.Lineage.GetTraceState())
		switch {
		// The result was rejected, or rests on one that no longer stands. So the new items are outdated from the start.
		case sentBack || lineage.OutdatedBy(source) != "":
			v.Gaps = &boardpb.InputGaps{OutdatedBy: v.CauseItem}
		// The result has a warning, which passes on to the new items.
		case !doubtStopsAtTriggers(x) && lineage.HasDoubtfulResult(source):
			v.Gaps = &boardpb.InputGaps{DoubtfulSource: v.CauseItem}
		}
	}
	return v
}

// describe returns the firing for an event. The caller adds the triggers, the event's position and the lineage.
func describe(x *state.Txn, ev *boardpb.Event, event boardpb.TriggerEvent) (f *boardpb.Firing) {
	version := state.Ref{Kind: state.RefKey, Key: ev.Key, Number: ev.Version}
	switch {
	case event == onDone, event == onParked:
		return ofEnding(x, ev.Key, ev.Generation, ev.Holder)
	case event == onInvalidated:
		f = ofInvalidation(x, x.Invalidation(version.String()), version)
	case ev.Kind == boardpb.Kind_KIND_MESSAGE:
		f = ofQuestion(messageOf(x, ev).Message)
	case event == onQuestion:
		f = ofQuestionOfJob(x, ev.Key)
	default:
		f = ofVersion(x, version)
		f.Author = ev.Author
	}
	origin := board.OriginOfWork(x)
	f.Depth, f.Chain = origin.Depth, origin.Chain
	return f
}

// ofVersion returns the firing for a version of a key. It has no value if the board no longer has that version.
func ofVersion(x *state.Txn, ref state.Ref) *boardpb.Firing {
	e := x.EntryAt(ref.Key, ref.Number)
	f := &boardpb.Firing{Ref: ref.String(), Key: ref.Key, Author: e.GetAuthor(), Value: e.GetValue(), Source: e.GetSource(), Attachments: e.GetAttachments()}
	// A trigger posted this version, and copied another record into it. Those who may read the version may have no right to
	// read that record, so the copy is not passed on.
	if e.GetTriggered() {
		f.Value, f.Attachments = triggerinfo.InputWithheld(e.Value), nil
	}
	return f
}

// ofEnding returns the firing for an item that is done or parked. The firing refers to the item's result, or to its input if
// it has no result. For a key that was claimed but never posted, it refers to the lease.
func ofEnding(x *state.Txn, key string, generation uint64, worker string) *boardpb.Firing {
	l, origin := x.Lease(key), x.OriginOf(key)
	f := &boardpb.Firing{Ref: state.Ref{Kind: state.RefLease, Key: key, Number: generation}.String()}
	if result, problem := state.ParseRef(l.GetResultRef()); problem == "" {
		f = ofVersion(x, result)
	} else if l.GetPosted() {
		f = ofVersion(x, state.Ref{Kind: state.RefKey, Key: key, Number: state.PostedVersion(l, x.Key(key))})
	}
	if l.GetResultRef() == "" && l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE {
		f.Value, f.Attachments = []byte("null"), nil // the input must not be mistaken for a result
	}
	f.Key = key
	f.Author = cmp.Or(worker, f.Author)
	f.Reason = l.GetReason()
	f.Depth, f.Chain = origin.Depth, origin.Chain
	return f
}

func ofInvalidation(x *state.Txn, mark *boardpb.Invalidation, ref state.Ref) *boardpb.Firing {
	f := ofVersion(x, ref)
	f.Reason = mark.GetReason()
	return f
}

func ofQuestion(m *boardpb.Message) *boardpb.Firing {
	key := state.MessageKey(m.Sequence)
	return &boardpb.Firing{Ref: key, Key: key, Author: m.Author.GetId(), Value: appendString(nil, m.Content)}
}
