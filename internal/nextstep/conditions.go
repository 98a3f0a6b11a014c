package nextstep

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A condition narrows a rule.
type condition func(refusal) bool

func both(a, b condition) condition { return func(r refusal) bool { return a(r) && b(r) } }

func field(names ...string) condition {
	return func(r refusal) bool { return slices.Contains(names, r.Field) }
}

func fieldPrefix(prefix string) condition {
	return func(r refusal) bool { return strings.HasPrefix(r.Field, prefix) }
}

func keyPrefix(prefix string) condition {
	return func(r refusal) bool { return strings.HasPrefix(r.Key, prefix) }
}

func verb(names ...string) condition {
	return func(r refusal) bool { return slices.Contains(names, r.Verb) }
}

func ofPhase(r refusal) bool { return strings.HasPrefix(r.Key, "phase:") }

func ofFile(r refusal) bool {
	return strings.HasPrefix(r.Key, "file:") || strings.HasPrefix(r.Key, "/shared_memory")
}

func ofPlainKey(r refusal) bool {
	return r.Key != "" && !strings.ContainsAny(r.Key, ":* ") && !ofFile(r)
}

func ofLoop(r refusal) bool { return r.Loop != "" && r.Key == "" }

func ofBoard(r refusal) bool {
	return r.Key == "" && (strings.HasPrefix(r.Field, "board ") || strings.HasPrefix(r.Message, "board "))
}

func inTxn(r refusal) bool { return r.FailedGuard != nil || r.FailedOp != nil }

func heldByCaller(r refusal) bool { return r.Caller != "" && r.Holder == r.Caller }

func mayOverwrite(r refusal) bool {
	return r.YourVersion == 0 && r.Author == r.Caller && (r.Mode == boardpb.Mode_MODE_OWNED || r.Mode == boardpb.Mode_MODE_SINGLE)
}

// queueStands reports that no item will become ready by itself.
func queueStands(r refusal) bool {
	return r.Counts != nil && r.Counts.Ready+r.Counts.Held+r.Counts.Delayed == 0
}
