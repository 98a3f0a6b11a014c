package client

import (
	"context"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// Trace is a W3C trace context: the values of the headers traceparent and tracestate. An item carries that of whoever posted it
// to its job. The zero value is no context.
type Trace struct{ Parent, State string }

// A Tracer connects a client to a tracing library; see [Config].Tracer. It must be safe for concurrent use.
type Tracer interface {
	// Current returns the context of the span that ctx has, or the zero value.
	Current(ctx context.Context) Trace
	// Start begins a span, and returns a context with it. end is called once, with the error that the span is to record, or nil.
	Start(ctx context.Context, span Span) (within context.Context, end func(error))
}

// SpanKind says what a span covers.
type SpanKind int

// The kinds of span.
const (
	SpanPost SpanKind = iota // a post that is made outside any span
	SpanRun                  // one run of a job
	SpanStep                 // a step that runs
)

// Span describes a span to a [Tracer].
type Span struct {
	Kind    SpanKind
	Name    string
	Parent  Trace  // of a run: its item's context, or the zero value for a new trace. Other spans are children of the context's span.
	Key     string // of the item
	Attempt uint32 // of a run or step
	Step    string // of a step
}

type traceKey struct{}

// WithTrace gives the items that are posted with ctx a trace context, instead of the one that [Config].Tracer finds.
func WithTrace(ctx context.Context, t Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, t)
}

// TraceFrom returns what [WithTrace] has put into ctx, or the zero value.
func TraceFrom(ctx context.Context) Trace {
	t, _ := ctx.Value(traceKey{}).(Trace)
	return t
}

// mayPost tells whether a write, which may be nil, can create its key. In a queue's namespace, that posts an item.
func mayPost(set *boardpb.Set) bool { return set != nil && set.IfVersion == 0 && set.Generation == 0 }

// traceFor returns the trace context that goes with a command, or nil, and a function to call with the command's error.
func (c *Client) traceFor(ctx context.Context, cmd *boardpb.Command) (*boardpb.TraceContext, func(error)) {
	end := func(error) {}
	items := cmd.GetEnqueue().GetItems()
	inTxn := func(op *boardpb.TxnOp) bool { return mayPost(op.GetSet()) }
	if len(items) == 0 && !mayPost(cmd.GetSet()) && !slices.ContainsFunc(cmd.GetTxn().GetOps(), inTxn) {
		return nil, end
	}
	t, tracer := TraceFrom(ctx), c.cfg.Tracer
	if t.Parent == "" && tracer != nil {
		t = tracer.Current(ctx)
		// Without a context, each run of the item would begin a trace of its own. A job's posts inherit that of its item.
		if t.Parent == "" && len(items) > 0 && cmd.UnderItem == "" {
			ctx, end = tracer.Start(ctx, Span{Kind: SpanPost, Name: "post", Key: items[0].GetKey()})
			t = tracer.Current(ctx)
		}
	}
	if t.Parent == "" {
		return nil, end
	}
	return &boardpb.TraceContext{Parent: t.Parent, State: t.State}, end
}
