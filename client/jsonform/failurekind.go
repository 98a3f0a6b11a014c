package jsonform

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// FailureKind reads the kind of a failure, where "" is an ordinary one.
func FailureKind(word string) (_ boardpb.FailureKind, known bool) {
	switch word {
	case "crash":
		return boardpb.FailureKind_FAILURE_KIND_CRASH, true
	case "check":
		return boardpb.FailureKind_FAILURE_KIND_CHECK, true
	case "time_limit":
		return boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT, true
	}
	return boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED, word == ""
}

// txnFailureKind is the kind of a failure in the JSON of a transaction. Decoding it fails for an unknown word.
type txnFailureKind string

func (k *txnFailureKind) UnmarshalText(word []byte) error {
	if _, known := FailureKind(string(word)); !known {
		return fmt.Errorf("%q is no kind of failure; use crash, check or time_limit, or leave it out", word)
	}
	*k = txnFailureKind(word)
	return nil
}
