package board

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/internal/leaseinfo"
)

// editedInput is the write that replaces an input, which is nil if it was lost.
func editedInput(x *state.Txn, key string, input *boardpb.Entry, value []byte, files *boardpb.AttachmentList) (write, *boardpb.Result) {
	shown := state.ScopeOf(x.Cluster(), x.Command().GetActor()).Shown(input)
	w := write{key: key, value: value, files: input.GetAttachments(), hadFiles: shown.GetAttachments()}
	if files != nil {
		w.files = files.Attachments
	}
	switch {
	case shown != input && (value == nil || files == nil && attaches(input)):
		return w, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: key, Field: fieldWithheld}
	case value == nil && input == nil:
		return w, &boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: key, Field: fieldInput}
	case value == nil:
		w.value, w.copyOf = input.Value, input
	}
	return w, nil
}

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
	ref := leaseinfo.ReplacedInput(l)
	switch {
	case ref == "":
		return nil
	case l.State == done:
		return []WhyRow{{What: "input", About: "it was edited after the result was made from " + ref, Wording: hint.New("{retry-done $key}", l.Key)}}
	}
	return []WhyRow{{What: "input", About: "it was edited, and the attempt before had " + ref, Wording: hint.New("{get $ref}", ref)}}
}
