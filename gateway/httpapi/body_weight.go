package httpapi

import (
	"fmt"
	"reflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonscan"
)

// maxDecodedBytes bounds the Go values that a body is decoded into, which can be a hundred times larger than their JSON. The longest
// list that an operation takes is far below it. A value that the board stores is not decoded, and does not count.
const maxDecodedBytes = 8 << 20

// checkWeight refuses a valid object that would take too much memory as these members.
func checkWeight(raw []byte, members []field) error {
	const cannotBeTooHeavy = 2 << 10 // so many values, which spares most requests the walk
	if values, _ := jsonscan.Measure(raw); values <= cannotBeTooHeavy {
		return nil
	}
	left := maxDecodedBytes
	for name, value := range jsonscan.Elements(raw) {
		if f := memberNamed(members, name); f != nil && !f.fitsIn(&left, value, f.typ) {
			return refuse(&boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: f.name,
				Message: fmt.Sprintf("%s has too many elements for one request", f.name), Hint: "split it over several requests"})
		}
	}
	return nil
}

// fitsIn subtracts from left what the elements of raw take when they are decoded into t, which is the field's type or a part of it.
// It stops once nothing is left. What does not suit t costs nothing, because decoding refuses it.
func (f *field) fitsIn(left *int, raw []byte, t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		*left -= int(t.Elem().Size())
		return f.fitsIn(left, raw, t.Elem())
	}
	isStruct, isList := t.Kind() == reflect.Struct, t.Kind() == reflect.Map || t.Kind() == reflect.Slice && !isRaw(t)
	if hasElements := raw[0] == '[' || raw[0] == '{'; !hasElements || !isStruct && !isList {
		return *left >= 0
	}
	for name, value := range jsonscan.Elements(raw) {
		if isList {
			const perElement = 32 // its path, and its place in a map
			*left -= perElement + int(t.Elem().Size())
			if !f.fitsIn(left, value, t.Elem()) {
				return false
			}
		} else if member := memberNamed(f.members, name); member != nil && !member.fitsIn(left, value, member.typ) {
			return false
		}
	}
	return *left >= 0
}

// memberNamed returns the member with a quoted name, or nil.
func memberNamed(members []field, quoted []byte) *field {
	if quoted == nil { // an element of an array
		return nil
	}
	if i := indexOf(members, string(unquoteBytes(quoted))); i >= 0 {
		return &members[i]
	}
	return nil
}
