package nextstep

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// A condition limits a rule of rules.go to some of the refusals with its code or outcome.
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

// ofPathLock is true of a refusal that concerns locks on paths. If nothing else in the refusal shows that, the gateway sets Field
// to "lock".
func ofPathLock(r refusal) bool {
	return len(r.Locks) > 0 || r.Field == "lock" || strings.HasPrefix(r.Key, boardpb.LockPrefix)
}

func ofFile(r refusal) bool {
	return strings.HasPrefix(r.Key, "file:") || strings.HasPrefix(r.Key, "/shared_memory")
}

// conflictID is a constant: the id of a phase conflict.
var conflictID = lazyregexp.New(`^c-\d+$`)

func ofConflict(r refusal) bool {
	if r.Verb == "" { // the call is unknown, so only the key can tell
		return conflictID.MatchString(r.Key)
	}
	return r.Verb == "phase settle" && !ofPhase(r)
}

func ofPlainKey(r refusal) bool {
	return r.Key != "" && !strings.ContainsAny(r.Key, ":* ") && !ofFile(r)
}

// hasBetterHint tells whether a refusal with the code wrong_state comes with more than the advice to look at the key.
func hasBetterHint(r refusal) bool {
	switch r.Field {
	case "full", "stored", "no_such_step", "lost_steps", "still_lacks", "forgotten_child":
		return true
	}
	return false
}

func ofLoop(r refusal) bool { return r.Loop != "" && r.Key == "" }

func ofBoard(r refusal) bool {
	return r.Key == "" && RefusesBoard(r.Result)
}

func beyondKeys(r refusal) bool { return RefusesKeys(r.Result) }

func inTxn(r refusal) bool { return r.FailedGuard != nil || r.FailedOp != nil }

func heldByCaller(r refusal) bool { return r.Caller != "" && r.Holder == r.Caller }

func heldByAnother(r refusal) bool { return r.Caller != "" && r.Holder != "" && r.Holder != r.Caller }

func namesPattern(r refusal) bool { return strings.Contains(r.MalformedKey, "*") }

// mayDeclare is false if the board is known to have no namespace that begins with prefix.
func (c Call) mayDeclare(prefix string) bool {
	return len(c.Namespaces) == 0 || slices.ContainsFunc(c.Namespaces, func(n *boardpb.Namespace) bool { return strings.HasPrefix(n.Pattern, prefix) })
}

// mayOverwrite is true if the caller named no version, and met its own value in a namespace with
// one writer.
func mayOverwrite(r refusal) bool {
	oneWriter := r.Mode == boardpb.Mode_MODE_OWNED || r.Mode == boardpb.Mode_MODE_SINGLE
	return r.YourVersion == 0 && r.Author == r.Caller && oneWriter
}

// queueStands reports that no item will become ready by itself. The field "feeders" says that other items will still make
// triggers post into the queue.
func queueStands(r refusal) bool {
	return r.Counts != nil && r.Field != "feeders" && r.Counts.Ready+r.Counts.Held+r.Counts.Delayed == 0
}
