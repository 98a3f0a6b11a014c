package board

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file marks messages as read, and checks the recipients of a new message. Each reader's name has a read position: it has
// read every message up to there. It also has a set of later messages that it has read ahead. Each attempt at an item has a
// read position and such a set of its own.

// constant: the operation that moves read positions.
var markReadOp = newOp(operation[*boardpb.MarkRead]{level: state.Level3, role: writers, reach: noKeys[*boardpb.MarkRead], apply: markRead,
	usesLevel4: func(o *boardpb.MarkRead) bool { return len(o.GetMessages())+len(o.GetHeld()) > 0 || o.GetJob() != nil },
	usesLevel7: func(o *boardpb.MarkRead) bool { return o.GetLoop() != "" },
	check: func(o *boardpb.MarkRead) *boardpb.Result {
		if len(o.Held) > leaseinfo.MaxMarkedAttempts {
			return bad("held", "%d attempts, at most %d", len(o.Held), leaseinfo.MaxMarkedAttempts)
		}
		return nil
	}})

const fieldReadAhead = "messages"

// markRead moves read positions. It takes no rev, so that reading messages wakes nobody who waits for changes.
func markRead(x *state.Txn, o *boardpb.MarkRead) *boardpb.Result {
	if x.Command().Actor.GetJob() != nil { // the positions of the name are not the job's to move
		markNewsOfLoop(x, o.Loop, min(o.ThroughRev, x.Head()))
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	}
	last := slices.Max(append([]uint64{o.ThroughMessage}, o.Messages...))
	if last >= x.NextSequence() { // no such message exists yet, and marking it would hide messages that are still to come
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: state.MessageKey(last)}
	}
	// through and singles are what the caller's name has read: all messages up to a number, and single later ones.
	through, singles := o.ThroughMessage, o.Messages
	attempts := o.Held
	// A job reads under the name of its worker. The messages are marked for the job's attempt, and the position of the name
	// moves only past those messages that the job has received.
	if o.Job != nil {
		through, singles = 0, nil
		attempts = []*boardpb.AttemptRef{o.Job}
		if isCallersLatest(x, o.Job) {
			through = x.ReadByJob(Caller(x), x.Lease(o.Job.Key), o.ThroughMessage)
		}
	}
	ahead := x.ReadAheadWith(Caller(x), through, singles)
	rev := min(o.ThroughRev, x.Head()) // the news has a read position too, which is a rev
	mostAhead := len(ahead)            // the size of the largest set of messages read ahead, be it the name's or an attempt's
	newBytes := x.ReadPositionBytes(Caller(x), slices.Max(append([]uint64{through}, singles...)), rev)
	var positions []*boardpb.Watermark // the new read positions of the attempts
	for _, a := range attempts {
		// Only the latest attempt at an item may mark messages, so that an earlier attempt hides none from its successor.
		if last > 0 && mostAhead <= state.MaxPresent && isCallersLatest(x, a) {
			w, isNew := x.AttemptPositionWith(a, o.ThroughMessage, o.Messages)
			positions = append(positions, w)
			mostAhead = max(mostAhead, len(w.PresentAbove))
			if isNew {
				newBytes += state.WatermarkBytes
			}
		}
	}
	if mostAhead > state.MaxPresent {
		return &boardpb.Result{Code: boardpb.Code_CODE_PRESENT_SET_OVERFLOW, Field: fieldReadAhead, Got: uint64(mostAhead), Limit: state.MaxPresent}
	}
	if newBytes > 0 {
		if r := RoomFor(x, "", newBytes); r != nil {
			return r
		}
	}
	x.MarkRead(Caller(x), through, rev)
	if !marksReadOnlyInOrder(x) {
		x.PutReadAhead(Caller(x), ahead)
	}
	for _, w := range positions {
		x.PutWatermark(w)
	}
	markNewsOfLoop(x, o.Loop, rev)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

func markNewsOfLoop(x *state.Txn, loop string, rev uint64) {
	if l := x.Loop(loop); l.GetPrincipal() == Caller(x) && rev > l.GetNewsRev() {
		l = state.CloneLoop(l)
		l.NewsRev = rev
		x.PutLoop(l)
	}
}

// isCallersLatest tells whether a is the latest attempt at its item, and belongs to the caller.
func isCallersLatest(x *state.Txn, a *boardpb.AttemptRef) bool {
	l := x.Lease(a.Key)
	return l.GetGeneration() == a.Generation && leaseinfo.OwnerOfAttempt(l, a.Generation) == Caller(x)
}

// AddressedContent is what a post says, with a mention of each recipient before it.
func AddressedContent(o *boardpb.Post) string {
	var to []string
	for _, name := range o.To {
		to = append(to, "@"+name)
	}
	if o.ToAll {
		to = append(to, "@all")
	}
	if len(o.ToItems) > 0 { // keys get no @, because the start of a key would then look like a mention of a name
		to = append(to, "(to "+strings.Join(o.ToItems, ", ")+")")
	}
	if len(to) == 0 {
		return o.Content
	}
	separator := " "
	if start := strings.TrimLeft(o.Content, " "); strings.HasPrefix(start, "```") || strings.HasPrefix(start, "~~~") {
		separator = "\n" // a code block begins on a line of its own
	}
	return strings.Join(to, " ") + separator + o.Content
}

func checkRecipients(o *boardpb.Post) *boardpb.Result {
	switch {
	case o.OnParentsDesk && (o.GetParent() == 0 || o.Desk != ""):
		return bad("on_parents_desk", "it needs a parent, and no desk")
	case len(o.To)+len(o.ToItems) == 0 && !o.ToAll:
		return nil
	case len(o.ToItems) > state.MaxMentions:
		return bad("to", "%d items, at most %d; send several messages, or one to all", len(o.ToItems), state.MaxMentions)
	case len(o.To) > state.MaxMentions:
		return bad("to", "%d names, at most %d; send several messages", len(o.To), state.MaxMentions)
	case o.Sidecar != nil || o.Kind > boardpb.MessageKind_MESSAGE_KIND_CHAT:
		return bad("to", "only a chat message without a sidecar has recipients")
	}
	for _, key := range o.ToItems {
		if why := state.CheckKey(key); why != "" {
			return bad("to", "%+q is not the key of one item: %s", clip(key), why)
		}
	}
	for i, name := range o.To {
		field := fmt.Sprintf("to/%d", i)
		if slices.Contains([]string{"all", "everyone", "channel", "here"}, name) {
			return bad(field, "%q is nobody's name; list each recipient", name)
		}
		if why := state.CheckName(name); why != "" {
			return bad(field, "%+q: %s", clip(name), why)
		}
	}
	return nil
}
