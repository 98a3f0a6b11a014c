package tracing

import (
	"context"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"raftboard/client"
)

// Enable gives a Config a tracer that uses OpenTelemetry's global provider, even if that is set later.
func Enable(cfg *client.Config) { cfg.Tracer = New(otel.GetTracerProvider()) }

// New returns a tracer for [client.Config] that uses a provider of your own.
func New(provider trace.TracerProvider) client.Tracer { return tracer{provider.Tracer("raftboard")} }

type tracer struct{ otel trace.Tracer }

// The board stores W3C Trace Context, so the program's global propagator, which may speak another format, is not used.
const parentHeader, stateHeader = "traceparent", "tracestate"

func (tracer) Current(ctx context.Context) client.Trace {
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, headers)
	return client.Trace{Parent: headers[parentHeader], State: headers[stateHeader]}
}

func (t tracer) Start(ctx context.Context, s client.Span) (context.Context, func(error)) {
	kind := trace.SpanKindInternal
	switch s.Kind {
	case client.SpanPost:
		kind = trace.SpanKindProducer
	case client.SpanRun:
		kind = trace.SpanKindConsumer
		ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{}) // the span in which the worker was started is no parent
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{parentHeader: s.Parent.Parent, stateHeader: s.Parent.State})
	}
	ctx, span := t.otel.Start(ctx, s.Name, trace.WithSpanKind(kind), trace.WithAttributes(attributesOf(s)...))
	return ctx, func(err error) {
		if err != nil {
			// An error's text may quote a customer's data, which nobody could erase from a trace. The board has that text.
			span.SetStatus(codes.Error, "")
		}
		span.End()
	}
}

func attributesOf(s client.Span) []attribute.KeyValue {
	list := []attribute.KeyValue{attribute.String("raftboard.key", s.Key)}
	if s.Attempt > 0 {
		list = append(list, attribute.Int64("raftboard.attempt", int64(s.Attempt)))
	}
	if s.Step != "" {
		list = append(list, attribute.String("raftboard.step", s.Step))
	}
	return list
}
