package client

import (
	"context"
	"crypto/rand"

	boardpb "raftboard/fsm/pb"
)

// JobCredential is a token that confines one attempt at an item.
type JobCredential struct {
	Token string
	Keys  []string // the patterns that it reaches, the job's own group first
}

// Credential makes a token for the job of this lease. It reaches the job's own group of the worker's pattern and the patterns
// of scope, within the caller's rights, and ends with the lease. The group is the key's segment at the pattern's first whole *,
// and {group} stands for it. So "jobs/*/**" with "findings/{group}/**" gives the job of jobs/acme/1 the keys jobs/acme/** and
// findings/acme/**.
//
// Each call makes another token, and a lease can have 16.
func (l *Lease) Credential(ctx context.Context, pattern string, scope ...string) (JobCredential, error) {
	return l.loop.JobCredential(ctx, l.For(), pattern, scope...)
}

// JobCredential is [Lease.Credential] for a lease of this loop that another process has claimed.
func (l *Loop) JobCredential(ctx context.Context, lease *boardpb.LeaseRef, pattern string, scope ...string) (JobCredential, error) {
	token := boardpb.JobToken(l.b.name, lease.Key, rand.Text()+rand.Text())
	op := &boardpb.ScopeLease{Key: lease.Key, Generation: lease.Generation, SecretSum: boardpb.SumOfJobToken(token), Pattern: pattern, Scope: scope}
	// The secret is new, so under the caller's idempotency key a second call would be refused as another request.
	if _, err := l.Do(WithIdempotencyKey(ctx, ""), &boardpb.Command{Op: &boardpb.Command_ScopeLease{ScopeLease: op}}); err != nil {
		return JobCredential{}, err
	}
	return JobCredential{Token: token, Keys: op.Keys()}, nil
}

// CheckScope returns the error that [Lease.Credential] would give every job of a pattern, or nil. A worker calls it before its first
// claim, so that a mistake uses up no attempts.
func (b *Board) CheckScope(ctx context.Context, pattern string, scope ...string) error {
	op := &boardpb.ScopeLease{Pattern: pattern, Scope: scope, OnlyChecks: true}
	_, err := b.Do(WithIdempotencyKey(ctx, ""), &boardpb.Command{Op: &boardpb.Command_ScopeLease{ScopeLease: op}})
	return err
}
