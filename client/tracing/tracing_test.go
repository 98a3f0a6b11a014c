package tracing_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"raftboard/client"
	"raftboard/client/tracing"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
	"raftboard/internal/testing/needs"
)

// traced is a board whose spans the real SDK records.
type traced struct {
	*typed.Board
	t      *testing.T
	tracer trace.Tracer
	spans  *tracetest.SpanRecorder
}

func newTraced(t *testing.T) traced {
	spans := tracetest.NewSpanRecorder()
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans))
	board, err := typed.Dial(client.Config{Endpoints: []string{boardtest.Endpoint(t)}, As: "test", Tracer: tracing.New(provider)}, "default")
	must(t, err)
	t.Cleanup(func() { _ = board.Close() })
	return traced{board, t, provider.Tracer("test"), spans}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// want checks the ended spans, in any order. Each is given as its path from the root of its trace, its kind and its status.
func (b traced) want(want ...string) {
	b.t.Helper()
	ended := b.spans.Ended()
	var pathOf func(sdk.ReadOnlySpan) string
	pathOf = func(span sdk.ReadOnlySpan) string {
		name := span.Name()
		if span.SpanKind() == trace.SpanKindProducer {
			name = "post"
		} else if values := attribute.NewSet(span.Attributes()...); values.Len() > 0 {
			name += "{" + strings.ReplaceAll(values.Encoded(attribute.DefaultEncoder()), "raftboard.", "") + "}"
		}
		parent := slices.IndexFunc(ended, func(p sdk.ReadOnlySpan) bool {
			return p.SpanContext().SpanID() == span.Parent().SpanID() && p.SpanContext().TraceID() == span.SpanContext().TraceID()
		})
		if parent < 0 {
			return name
		}
		return pathOf(ended[parent]) + " > " + name
	}
	var got []string
	for _, span := range ended {
		got = append(got, fmt.Sprint(pathOf(span), " ", span.SpanKind(), " ", span.Status().Code, span.Status().Description))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		b.t.Errorf("spans:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func options() typed.WorkOptions {
	return typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, RetryAfter: time.Millisecond, OnItem: func(client.Attempt) {}}
}

func TestARunWithItsStepsRetriesAndChildrenIsOneTrace(t *testing.T) {
	b := newTraced(t)
	state, err := trace.ParseTraceState("vendor=7")
	must(t, err)
	ctx := trace.ContextWithRemoteSpanContext(t.Context(), trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled, TraceState: state}))
	ctx, request := b.tracer.Start(ctx, "request")
	must(t, typed.Post(ctx, b.Board, "claims/a", "parent"))
	request.End()

	ctx, startUp := b.tracer.Start(t.Context(), "start-up")
	must(t, typed.Work(ctx, b.Board, options(), func(ctx context.Context, job *typed.Job[string]) (string, error) {
		if got := trace.SpanContextFromContext(ctx).TraceState().String(); got != "vendor=7" {
			t.Errorf("%s has the trace state %q", job.Key, got)
		}
		if job.Input == "child" {
			return "", nil
		}
		if _, err := typed.Step(ctx, job, "plan", func() (string, error) {
			if job.Attempt == 1 {
				return "", errors.New("a customer's secret")
			}
			return "", nil
		}); err != nil {
			return "", err
		}
		keys, err := typed.PostChildren(ctx, b.Board, []typed.Item[string]{{Key: "claims/b", Input: "child"}})
		if err == nil {
			_, err = typed.WaitFor[string](ctx, job, "child", keys, typed.WaitOptions{})
		}
		return "", err
	}))
	startUp.End()
	const first, second = "request > run claims/*{attempt=1,key=claims/a}", "request > run claims/*{attempt=2,key=claims/a}"
	b.want("request internal Unset", "start-up internal Unset",
		first+" consumer Error", first+" > step plan{attempt=1,key=claims/a,step=plan} internal Error",
		second+" consumer Unset", second+" > step plan{attempt=2,key=claims/a,step=plan} internal Unset",
		second+" > run claims/*{attempt=1,key=claims/b} consumer Unset",
		second+" consumer Unset") // after the wait, in which the step is skipped
}

func TestEachItemOfABatchHasARunInItsOwnTrace(t *testing.T) {
	b := newTraced(t)
	must(t, typed.Post(t.Context(), b.Board, "claims/a", 1))
	_, err := b.Client().Set(t.Context(), "claims/untraced", []byte("2"), client.SetOptions{})
	must(t, err)
	ctx, startUp := b.tracer.Start(t.Context(), "start-up")
	must(t, b.Client().WorkBatch(ctx, options(), 2, func(_ context.Context, batch []*client.Lease) (results []client.ItemResult, _ error) {
		for _, lease := range batch {
			_, call := b.tracer.Start(lease.Context(), "call")
			call.End()
			results = append(results, client.ItemResult{Lease: lease})
		}
		return results, nil
	}))
	startUp.End()
	const a, untraced = "post > run claims/*{attempt=1,key=claims/a}", "run claims/*{attempt=1,key=claims/untraced}"
	b.want("start-up internal Unset", "post producer Unset",
		a+" consumer Unset", a+" > call internal Unset", untraced+" consumer Unset", untraced+" > call internal Unset")
}

func TestAPanicEndsItsSpansWithAnError(t *testing.T) {
	b := newTraced(t)
	must(t, typed.Post(t.Context(), b.Board, "claims/a", 1))
	defer func() {
		_ = recover()
		const run = "post > run claims/*{attempt=1,key=claims/a}"
		b.want("post producer Unset", run+" consumer Error", run+" > step s{attempt=1,key=claims/a,step=s} internal Error")
	}()
	must(t, typed.Work(t.Context(), b.Board, options(), func(ctx context.Context, job *typed.Job[int]) (int, error) {
		return typed.Step(ctx, job, "s", func() (int, error) { panic("broken") })
	}))
}

func TestEnableUsesTheGlobalProvider(t *testing.T) {
	t.Setenv("RAFTBOARD_ENDPOINTS", boardtest.Endpoint(t))
	t.Setenv("RAFTBOARD_PROFILE", "none")
	board, err := typed.Connect(t.Context(), tracing.Enable)
	must(t, err)
	defer func() { _ = board.Close() }()
	b := traced{t: t, spans: tracetest.NewSpanRecorder()}
	otel.SetTracerProvider(sdk.NewTracerProvider(sdk.WithSpanProcessor(b.spans)))
	must(t, typed.Post(t.Context(), board, "claims/a", 1))
	b.want("post producer Unset")
}

func TestOnlyThisPackageLinksOpenTelemetry(t *testing.T) {
	needs.Programs(t, "go")
	out, err := exec.Command("go", "list", "-deps", "raftboard/cmd/raftboard", "raftboard/client/typed").Output()
	must(t, err)
	if strings.Contains(string(out), "opentelemetry") {
		t.Error("the binary or the typed client depends on OpenTelemetry")
	}
}
