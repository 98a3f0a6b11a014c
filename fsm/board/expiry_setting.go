package board

import (
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func setsKeepMs(s *boardpb.BoardSettings) bool {
	return slices.ContainsFunc(s.GetNamespaces(), func(ns *boardpb.Namespace) bool { return ns != nil && ns.KeepMs != nil })
}

// refuseOmittedKeepMs refuses namespaces that leave out an age which they have now. Their author may want to turn expiry off, or
// may not know of it, as an older client does not. Either guess could be wrong: records would be lost, or stay that have to go.
func refuseOmittedKeepMs(x *state.Txn, namespaces []*boardpb.Namespace) *boardpb.Result {
	for _, now := range x.Settings().GetNamespaces() {
		omitsAge := func(ns *boardpb.Namespace) bool { return ns.Pattern == now.Pattern && ns.KeepMs == nil }
		if i := slices.IndexFunc(namespaces, omitsAge); i >= 0 && now.GetKeepMs() > 0 {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: fmt.Sprintf("namespaces/%d/keep_ms", i),
				Message: fmt.Sprintf("the records of %s expire by keep_ms=%d, which the new settings leave out", now.Pattern, now.GetKeepMs()),
				Hint:    "add keep_ms to that namespace, with 0 to turn expiry off; a client of release 0.6.0 or older needs an upgrade for that"}
		}
	}
	return nil
}

// dropZeroKeepMs gives "never" one form, so that settings without expiry suit every client and feature level.
func dropZeroKeepMs(s *boardpb.BoardSettings) {
	for _, ns := range s.Namespaces {
		if ns.GetKeepMs() == 0 {
			ns.KeepMs = nil
		}
	}
}
