package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// This file has what reads and commands make of a version whose value was erased.

const fieldErasedInput = "erased_input" // wrong_state: the item cannot run, because its input was erased

// Erased is the refusal for a caller who asks for the value of an erased version.
func Erased(e *boardpb.Entry) *boardpb.Result {
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: e.Key, Version: e.Version, Field: boardpb.FieldErased,
		Message: refOf(e.Key, e.Version) + " was erased"}, hint.New("{history $key} shows its other versions", e.Key))
}

// holdsValue is Key.HasValue for a walk. It looks for the namespace only if that matters. k may be nil.
func holdsValue(b *state.Board, key string, k *state.Key) bool {
	return k.Live() && (!k.IsErased(k.NewestVersion()) || k.HasValue(b.Schema().Find(key)))
}

// currentOf is the number that a citation without one means. That is newest, unless the last entry of a list was erased.
func currentOf(x *state.Txn, ref state.Ref, newest uint64) uint64 {
	if ref.Kind != state.RefKey {
		return newest
	}
	version, _ := x.Before(ref.Key).TopVersion(x.Space(ref.Key))
	return version
}

// withErasedInput adds to the rows about an item that it cannot run again, and takes back their advice to retry it.
func withErasedInput(rows []WhyRow, l *boardpb.Lease) []WhyRow {
	for i := range rows {
		rows[i].Wording = nil
	}
	return append(rows, WhyRow{What: "input", About: "it was erased, so the item can run only after an edit has given it a new value",
		Wording: hint.New("{edit-value $key}", l.Key)})
}
