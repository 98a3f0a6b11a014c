package board

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// pairWithInput notes in a copy of an item that its attempts so far, and a result that was sent back, were made from
// the input that an edit now replaces. Their partial work leaves partial_refs, because workers resume from that list.
func pairWithInput(l *boardpb.Lease, inputRef string) {
	l.Previous = slices.Clone(l.Previous)
	for i, p := range l.Previous {
		if p.InputRef == "" {
			l.Previous[i] = withOutdatedWork(p)
			l.Previous[i].InputRef = inputRef
		}
	}
	if l.Retried.GetResultRef() != "" && l.Retried.InputRef == "" {
		l.Retried = proto.CloneOf(l.Retried)
		l.Retried.InputRef = inputRef
	}
}

// whyEdited tells that an item's last attempt had another input than its next one will have.
func whyEdited(l *boardpb.Lease) []WhyRow {
	ref := state.ReplacedInput(l)
	switch {
	case ref == "":
		return nil
	case l.State == done:
		return []WhyRow{{What: "input", About: "it was edited after the result was made from " + ref, Wording: hint.New("{retry-done $key}", l.Key)}}
	}
	return []WhyRow{{What: "input", About: "it was edited, and the attempt before had " + ref, Wording: hint.New("{get $ref}", ref)}}
}
