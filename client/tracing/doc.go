// Package tracing connects the Go client to OpenTelemetry. Each run of a job and each step is then a span, in the trace of whoever
// posted the item.
//
//	board, err := typed.Connect(ctx, tracing.Enable)
//
// It is a package of its own, so that programs without traces do not link OpenTelemetry.
package tracing
