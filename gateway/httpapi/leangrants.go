package httpapi

import (
	"bytes"
	"slices"

	"raftboard/client/jsonform"
	"raftboard/gateway/lease"
)

const (
	// headerLeanGrants asks for grants (the answers to successful claims) in a form that suits a slow link. A large input
	// is then sent only once, and the answer names its leases first.
	headerLeanGrants = "Raftboard-Lean-Grants"
	leanFromBytes    = 1 << 10 // smaller inputs and answers stay as they are
	grantBytes       = 512     // about the size of a grant without its input
)

// leanGrants collects the leases of one answer.
type leanGrants struct {
	handles []string
	ttlMs   int64 // the duration of the shortest lease
	bytes   int   // the total size of the inputs and values
	room    int   // roughly the size of the grants in the answer, so that its buffer can be allocated once
}

// add notes a grant, whose JSON is o. If the input is large and equals the value, add drops the member "value" from o.
func (l *leanGrants) add(g lease.Grant, o jsonform.Object) jsonform.Object {
	if len(l.handles) == 0 || g.Result.DurationMs < l.ttlMs {
		l.ttlMs = g.Result.DurationMs
	}
	l.handles = append(l.handles, g.Handle.String())
	l.room += len(g.Input) + grantBytes
	l.bytes += len(g.Input) + len(g.Result.Value)
	if len(g.Input) >= leanFromBytes && bytes.Equal(g.Input, g.Result.Value) {
		o = slices.DeleteFunc(o, func(f jsonform.Field) bool { return f.Name == "value" })
		o.Add("value_is_input", true)
	}
	return o
}

// announce names the leases at the start of a large answer, so that the caller can renew them while the rest arrives.
// A header could not carry them: the handles of a batch exceed what proxies allow.
func (l *leanGrants) announce(answer jsonform.Object) jsonform.Object {
	if l.bytes < leanFromBytes {
		return answer
	}
	return append(jsonform.Obj("renew", jsonform.Obj("leases", l.handles, "ttl_ms", l.ttlMs)), answer...)
}
