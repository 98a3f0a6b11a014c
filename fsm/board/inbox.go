package board

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation that moves read positions.
var markReadOp = newOp(operation[*boardpb.MarkRead]{level: state.Level3, role: writers, reach: noKeys[*boardpb.MarkRead], apply: markRead,
	usesLevel4: func(o *boardpb.MarkRead) bool { return len(o.GetMessages()) > 0 }})

const fieldReadAhead = "messages"

// markRead takes no rev, so that reading news is no news.
func markRead(x *state.Txn, o *boardpb.MarkRead) *boardpb.Result {
	last := slices.Max(append([]uint64{o.ThroughMessage}, o.Messages...))
	if last >= x.NextSequence() { // it would hide messages that are still to come
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: state.MessageKey(last)}
	}
	ahead := x.ReadAheadWith(Caller(x), o.ThroughMessage, o.Messages)
	if len(ahead) > state.MaxPresent {
		return &boardpb.Result{Code: boardpb.Code_CODE_PRESENT_SET_OVERFLOW, Field: fieldReadAhead, Got: uint64(len(ahead)), Limit: state.MaxPresent}
	}
	rev := min(o.ThroughRev, x.Head())
	if bytes := x.ReadPositionBytes(Caller(x), last, rev); bytes > 0 {
		if r := RoomFor(x, "", bytes); r != nil {
			return r
		}
	}
	x.MarkRead(Caller(x), o.ThroughMessage, rev)
	if x.AtLevel(state.Level4) {
		x.PutReadAhead(Caller(x), ahead)
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// AddressedContent is what a post says, with a mention of each recipient before it.
func AddressedContent(o *boardpb.Post) string {
	if len(o.To) == 0 {
		return o.Content
	}
	separator := " "
	if start := strings.TrimLeft(o.Content, " "); strings.HasPrefix(start, "```") || strings.HasPrefix(start, "~~~") {
		separator = "\n" // a code block begins on a line of its own
	}
	return "@" + strings.Join(o.To, " @") + separator + o.Content
}

func checkRecipients(o *boardpb.Post) *boardpb.Result {
	switch {
	case o.OnParentsDesk && (o.GetParent() == 0 || o.Desk != ""):
		return bad("on_parents_desk", "it needs a parent, and no desk")
	case len(o.To) == 0:
		return nil
	case len(o.To) > state.MaxMentions:
		return bad("to", "%d names, at most %d; send several messages", len(o.To), state.MaxMentions)
	case o.Sidecar != nil || o.Kind > boardpb.MessageKind_MESSAGE_KIND_CHAT:
		return bad("to", "only a chat message without a sidecar has recipients")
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
