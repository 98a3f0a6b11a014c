package inprocess

import (
	"context"
	"time"
)

// LeaderWaitHeader lets an HTTP client limit how long the node waits for a leader. A client that timed out first would get no
// answer, and so could not know that nothing was done.
const LeaderWaitHeader = "Raftboard-Leader-Wait-Ms"

type leaderWaitKey struct{}

// WithLeaderWait limits how long a request's calls are tried again. Unlike a deadline, it cuts no write short.
func WithLeaderWait(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, leaderWaitKey{}, time.Now().Add(d))
}

// LeaderWait shortens wait to what is left of the limit that WithLeaderWait has set. The limit does not apply to a Patient call.
func LeaderWait(ctx context.Context, wait time.Duration) time.Duration {
	if until, limited := ctx.Value(leaderWaitKey{}).(time.Time); limited && ctx.Value(patientKey{}) == nil {
		return min(wait, max(time.Until(until), time.Millisecond)) // zero often stands for a default
	}
	return wait
}

// MayPause tells whether a pause before another try fits into the limit that WithLeaderWait has set.
func MayPause(ctx context.Context, pause time.Duration) bool { return LeaderWait(ctx, pause) == pause }
