package inprocess

import "context"

type contendKey struct{}

// WithContention makes the Go client's Mutate neither queue behind the process's other calls nor pause after a conflict. The
// clients of the fault tests share one process, and would otherwise spare the cluster the conflicts that those tests are about.
func WithContention(ctx context.Context) context.Context {
	return context.WithValue(ctx, contendKey{}, true)
}

// Contends tells whether ctx comes from WithContention.
func Contends(ctx context.Context) bool { return ctx.Value(contendKey{}) != nil }
