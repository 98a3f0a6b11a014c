package httpapi

import (
	"bytes"
	"slices"

	"raftboard/internal/format/jsonform"
	"raftboard/internal/gateway/lease"
)

const (
	// headerLeanGrants asks for grants in a form that suits a slow link. A large input is then sent
	// only once, and the answer names its leases first.
	headerLeanGrants = "Raftboard-Lean-Grants"
	leanFromBytes    = 1 << 10 // smaller inputs and answers stay as they are
	grantBytes       = 512     // about the size of a grant without its input
)

// leanGrants collects the leases of one answer.
type leanGrants struct {
	handles []string
	ttlMs   int64 // the shortest
	bytes   int   // of the inputs and values
	room    int   // about what the grants take in the answer, whose buffer then need not grow
}

// add notes a grant, and drops the member value from its JSON if a large input says the same.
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
// A header could not: the handles of a batch exceed what proxies allow.
func (l *leanGrants) announce(answer jsonform.Object) jsonform.Object {
	if l.bytes < leanFromBytes {
		return answer
	}
	return append(jsonform.Obj("renew", jsonform.Obj("leases", l.handles, "ttl_ms", l.ttlMs)), answer...)
}
