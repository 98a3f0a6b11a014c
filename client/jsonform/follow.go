package jsonform

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// RunEventKind is the word for the kind of an event of a run, such as "piece".
func RunEventKind(e *wirepb.FollowEvent) string {
	return strings.ToLower(strings.TrimPrefix(e.Kind.String(), "KIND_"))
}

// RunEvent is an event of a run. It has only the members of its kind.
func RunEvent(e *wirepb.FollowEvent) Object {
	o := Obj("kind", RunEventKind(e), "cursor", e.Cursor, "key", e.Key)
	switch e.Kind {
	case wirepb.FollowEvent_KIND_STATE:
		o.Add("state", e.State.Word())
	case wirepb.FollowEvent_KIND_PROGRESS:
		o.Add("progress", e.Progress)
	case wirepb.FollowEvent_KIND_PIECE:
		o.Add("step", e.Step)
		o.Add("value", Raw(e.Value))
	case wirepb.FollowEvent_KIND_RESET:
		o.Add("step", e.Step)
	case wirepb.FollowEvent_KIND_GAP:
		o.Add("step", e.Step)
		o.Add("reason", e.Reason)
	case wirepb.FollowEvent_KIND_END:
		o.Add("state", e.State.Word())
		switch {
		case e.State != boardpb.ItemStatus_ITEM_STATUS_DONE:
			o.Add("reason", e.Reason)
		case e.ResultGone:
			o.Add("result_gone", true)
		default:
			o.Add("result", Raw(e.Result))
		}
	}
	return o
}
