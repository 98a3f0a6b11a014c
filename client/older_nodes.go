package client

import (
	"sync/atomic"
	"time"
)

// askAgainAfter is how long the client does without a feature after the cluster has refused it. The
// feature level may rise while a worker runs.
const askAgainAfter = time.Minute

// refusedAt remembers when the cluster last refused a feature.
type refusedAt struct{ at atomic.Pointer[time.Time] }

func (r *refusedAt) note() { r.at.Store(new(time.Now())) }

func (r *refusedAt) recent() bool {
	at := r.at.Load()
	return at != nil && time.Since(*at) < askAgainAfter
}
