package client

import (
	"context"
	"errors"
)

// Trace is the trace context of whoever posted the item, or the zero value. The items that the job posts get it too.
// With [Config].Tracer, a worker's job runs in a span whose parent it is.
func (l *Lease) Trace() Trace {
	t := l.claimed.GetTrace()
	return Trace{Parent: t.GetParent(), State: t.GetState()}
}

// withItemTrace replaces the trace of the context with which the lease was claimed, because that belongs to the worker.
func (l *Lease) withItemTrace(ctx context.Context) context.Context {
	var t Trace
	if l.loop.c.cfg.Tracer == nil { // WithTrace would hide the spans of a tracer
		t = l.Trace()
	}
	if t == TraceFrom(ctx) {
		return ctx
	}
	return WithTrace(ctx, t)
}

// errPanicked is what a span records of a function that has not returned.
var errPanicked = errors.New("the function panicked")

// beginRun starts the span of a job's run, if the client has a tracer. From then on the lease's context has that span.
func (w *worker) beginRun(l *Lease) {
	tracer := w.b.c.cfg.Tracer
	if tracer == nil {
		return
	}
	ctx, end := tracer.Start(l.ownContext(), Span{Kind: SpanRun, Name: "run " + w.opts.Pattern, Parent: l.Trace(), Key: l.Key(), Attempt: l.Attempt()})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ctx, l.endSpan = ctx, end
}

// endRun ends the span of beginRun, unless that is over. An attempt that waits has no error.
func (l *Lease) endRun(err error) {
	if l.loop.c.cfg.Tracer == nil {
		return
	}
	l.mu.Lock()
	end := l.endSpan
	l.endSpan = nil
	l.mu.Unlock()
	if end != nil {
		end(err)
	}
}

// callInSpan runs the function of a step, in a span of its own if the client has a tracer.
func (s jobStep) callInSpan(ctx context.Context, fn stepFunc) (result []byte, err error) {
	tracer := s.loop.c.cfg.Tracer
	if tracer == nil {
		return fn(ctx)
	}
	span := Span{Kind: SpanStep, Name: "step " + s.name, Key: s.ref.GetKey(), Step: s.name}
	if s.lease != nil {
		span.Attempt = s.lease.Attempt()
	}
	ctx, end := tracer.Start(ctx, span)
	err = errPanicked // until fn returns
	defer func() { end(err) }()
	return fn(ctx)
}
