package board

import (
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/tracecontext"
)

// CheckTrace refuses a malformed trace context. It takes nil.
func CheckTrace(t *boardpb.TraceContext) *boardpb.Result {
	var r *boardpb.Result
	switch {
	case t == nil:
	case !tracecontext.IsParent(t.Parent):
		r = bad("traceparent", "%+q is not a W3C trace context", clip(t.Parent))
		r.Hint = "leave it out, or give one like " + tracecontext.ParentExample
	case !tracecontext.IsState(t.State):
		r = bad("tracestate", "%+q is not a list of key=value", clip(t.State))
		r.Hint = "leave it out, or give one like " + tracecontext.StateExample
	}
	return r
}

// noteTrace gives an item that a write has just posted the trace context of the command, or else that of the job which posts it.
// No item has one below feature level 7, because a command with one needs that level.
func noteTrace(x *state.Txn, w write) {
	t := x.Command().GetTrace()
	if t == nil {
		t = traceOf(parentOf(x, w))
	}
	if t == nil || !hasJustPosted(x, w.key) {
		return
	}
	l := x.CloneLease(x.Lease(w.key))
	lineage.Change(l, func(v *boardpb.Lineage) {
		v.TraceParent, v.TraceState = strings.Clone(t.Parent), strings.Clone(t.State)
	})
	x.PutLease(l)
}

// traceOf returns the trace context of an item, which may be nil, or nil if it has none.
func traceOf(l *boardpb.Lease) *boardpb.TraceContext {
	if v := l.GetLineage(); v.GetTraceParent() != "" {
		return &boardpb.TraceContext{Parent: strings.Clone(v.TraceParent), State: strings.Clone(v.TraceState)}
	}
	return nil
}
