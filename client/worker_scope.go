package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client/keynames"
	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A worker with WorkOptions.Scope gives each job a credential that ends with its lease. The job's board is a client of its own,
// because the nodes know the caller of a connection by its certificate, and that of a session by its token.

// jobAccess is the credential of one attempt, and the board that uses it.
type jobAccess struct {
	scope    atomic.Pointer[jobScope]      // set by Lease.Confine; a worker's jobs have that of its options
	withheld atomic.Pointer[withheldInput] // set before the job begins

	asking turn
	token  string               // guarded by asking
	loop   atomic.Pointer[Loop] // the lease's loop, attached through the job's board; set by who has the turn
}

// jobScope is the pattern that gives a job its group, and the further keys that the job reaches.
type jobScope struct {
	pattern string
	more    []string
}

func (l *Lease) scope() (_ jobScope, isScoped bool) {
	if w := l.loop.worker; w != nil {
		return jobScope{w.opts.Pattern, w.opts.Scope}, w.opts.Scope != nil
	}
	if access := l.access.Load(); access != nil && access.scope.Load() != nil {
		return *access.scope.Load(), true
	}
	return jobScope{}, false
}

func (l *Lease) isScoped() bool {
	_, isScoped := l.scope()
	return isScoped
}

// Confine does for a lease that you have claimed yourself what [WorkOptions].Scope does for a worker's. Call it once, before
// [Lease.Input], [Lease.Download] and [Lease.Board]. [Lease.Credential] explains the arguments.
func (l *Lease) Confine(ctx context.Context, pattern string, scope ...string) error {
	if l.loop.worker != nil || !l.jobAccess().scope.CompareAndSwap(nil, &jobScope{pattern, slices.Clone(scope)}) {
		return refuseScope("the lease is a worker's, or has a scope already", "give a worker WorkOptions.Scope, and confine any other lease once")
	}
	if _, err := l.Token(ctx); err != nil {
		return err
	}
	return l.withholdInput(ctx)
}

func (l *Lease) jobAccess() *jobAccess {
	if l.access.Load() == nil {
		l.access.CompareAndSwap(nil, &jobAccess{asking: newTurn()})
	}
	return l.access.Load()
}

// Board returns the board for the job's reads, posts and tools. Under [WorkOptions].Scope it has the job's own credential, and works
// until the lease ends. The first call of an attempt then takes a commit, and waits through an outage. Otherwise it is the lease's board.
func (l *Lease) Board(ctx context.Context) (*Board, error) {
	if !l.isScoped() {
		return l.loop.b, nil
	}
	token, err := l.Token(ctx)
	if err != nil {
		return nil, err
	}
	access := l.jobAccess()
	if loop := access.loop.Load(); loop != nil {
		return loop.b, nil
	}
	c, err := l.loop.c.dialJob(l.ownContext(), token)
	if err != nil {
		return nil, err
	}
	b := c.Board(l.loop.b.name)
	b.learned(l.loop.b.Incarnation(), l.loop.b.Rev())
	// If another call was first, this client stays unused, and so never connects.
	access.loop.CompareAndSwap(nil, b.AttachLoop(l.loop.id))
	return access.loop.Load().b, nil
}

// Token returns the token of [Lease.Board], for an MCP client or another process of the job. It needs a scope.
func (l *Lease) Token(ctx context.Context) (string, error) {
	scope, isScoped := l.scope()
	if !isScoped {
		return "", refuseScope("only the job of a worker with a scope has a token of its own", "set WorkOptions.Scope")
	}
	access := l.jobAccess()
	select {
	case access.asking <- struct{}{}:
		defer access.asking.give()
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	if access.token != "" {
		return access.token, nil
	}
	err := l.outlastOutage(ctx, func(ctx context.Context) error {
		made, err := l.Credential(ctx, scope.pattern, scope.more...)
		access.token = made.Token
		return err
	})
	if err != nil {
		return "", fmt.Errorf("the job got no credential: %w", err)
	}
	l.loop.c.jobs.keepSecret(l.ownContext(), access.token)
	return access.token, nil
}

// keysOfJob returns the patterns that the credential of a scoped job reaches.
func (l *Lease) keysOfJob() []string {
	scope, _ := l.scope()
	return (&boardpb.ScopeLease{Key: l.Key(), Pattern: scope.pattern, Scope: scope.more}).Keys()
}

// patternsCover tells whether one of the patterns matches every key that wanted does.
func patternsCover(patterns []string, wanted string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		// Match reads the stars of wanted as text, so it would let a "*" stand for a "**".
		isDeepEnough := strings.HasSuffix(pattern, "**") || !strings.HasSuffix(wanted, "**")
		return isDeepEnough && keynames.Match(pattern, wanted)
	})
}

// checkWaitInScope refuses a wait for items beyond the job's scope. The board cannot, because a wait goes under the worker's
// credential: the job's would end before a lost answer is asked for again.
func (l *Lease) checkWaitInScope(items []string) error {
	if !l.isScoped() {
		return nil
	}
	keys := l.keysOfJob()
	for _, item := range items {
		if !patternsCover(keys, item) {
			return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "scope",
				Message: fmt.Sprintf("the job of %s cannot wait for %s, which lies beyond its scope", l.Key(), item),
				Hint:    "wait within " + strings.Join(keys, ", ") + ", or widen the scope"}}
		}
	}
	return nil
}

// checkFilesInScope refuses the files of a prerequisite's result, or of a trigger's cause, that is beyond the job's scope. The worker
// fetches files under its own credential, so the board cannot withhold them.
func (l *Lease) checkFilesInScope(row *wirepb.AttachmentsRow) error {
	if !l.isScoped() {
		return nil
	}
	source, _, _ := strings.Cut(row.Ref, "@")
	if withheld := l.withheldInput(); withheld != nil && row.Prerequisite == "" {
		source = withheld.cause
	} else if patternsCover(l.keysOfJob(), source) {
		return nil
	}
	refused := refuseFile(boardpb.Code_CODE_FORBIDDEN, "add "+source+" to the worker's scope, if the job may read it",
		"%s needs the files of %s, which its scope does not reach", l.Key(), cmp.Or(row.Prerequisite, source))
	refused.Result.Field = "withheld"
	return refused
}

// scopedJobs is what a client knows of its workers that have a scope.
type scopedJobs struct {
	workers atomic.Int32 // how many run

	mu     sync.Mutex
	tokens []string // of the running jobs
}

// keepSecret has a token masked in logs and reasons until ctx ends.
func (s *scopedJobs) keepSecret(ctx context.Context, token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tokens = append(s.tokens, token)
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.tokens = slices.DeleteFunc(s.tokens, func(other string) bool { return other == token })
	})
}

func (s *scopedJobs) secrets() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tokens)
}

// dialJob returns a client that has a job's token and nothing of c's own identity. It closes when ctx ends, or with c.
func (c *Client) dialJob(ctx context.Context, token string) (*Client, error) {
	cfg := Config{Endpoints: c.cfg.Endpoints, FindNodes: c.knownNodes, Token: token, Name: c.cfg.Name, Dialer: c.cfg.Dialer,
		Timeout: c.cfg.Timeout, NoLeader: c.cfg.NoLeader, Tracer: c.cfg.Tracer}
	// Begin with the node that c uses, so that each job need not find out again which ones are down.
	if ep, _ := c.routes.pick(atLeader); slices.Contains(cfg.Endpoints, ep.addr) {
		cfg.Endpoints = profile.Behind([]string{ep.addr}, cfg.Endpoints)
	}
	if c.cfg.TLS != nil {
		cfg.TLS = func() (*tls.Config, error) {
			secure, err := c.cfg.TLS()
			if secure != nil {
				secure = secure.Clone()
				// A resumed session would bring back the certificate with which it began.
				secure.Certificates, secure.GetClientCertificate, secure.ClientSessionCache = nil, nil, nil
			}
			return secure, err
		}
	}
	job := newClient(cfg)
	if err := job.open(); err != nil {
		job.cancel()
		return nil, err
	}
	if !c.start(func() {
		select {
		case <-ctx.Done():
		case <-c.ctx.Done():
		}
		_ = job.Close() // it fails only for a connection that is closed already
	}) {
		return nil, errors.Join(ErrClosed, job.Close())
	}
	return job, nil
}

// loopVia returns the lease's loop for the calls that a job makes through b. If b is the job's own board, they keep its credential.
func (l *Lease) loopVia(b *Board) *Loop {
	if access := l.access.Load(); access != nil {
		if loop := access.loop.Load(); loop != nil && loop.c == b.c {
			return loop
		}
	}
	return l.loop
}

// beginScope has the board check a worker's scope before the first claim. If it returns no error, call end when the worker stops.
func (w *worker) beginScope() (end func(), _ error) {
	if w.opts.Scope == nil {
		return func() {}, nil
	}
	if w.batch != nil {
		return nil, refuseScope("a batch may have items of several groups, so it cannot have a scope", "use Work, or leave out Scope")
	}
	w.opts.Scope = slices.Clone(w.opts.Scope)
	err := w.outlastOutage(w.claiming, func(ctx context.Context) error { return w.b.CheckScope(ctx, w.opts.Pattern, w.opts.Scope...) })
	if err != nil && w.claiming.Err() == nil {
		return nil, err
	}
	w.b.c.jobs.workers.Add(1)
	return func() { w.b.c.jobs.workers.Add(-1) }, nil
}

// outlastOutage is that of the lease's worker. Without a worker, it makes the call once.
func (l *Lease) outlastOutage(ctx context.Context, call func(context.Context) error) error {
	if w := l.loop.worker; w != nil {
		return w.outlastOutage(ctx, call)
	}
	return call(ctx)
}

// outlastOutage repeats a call until ctx ends, as long as it fails for a reason that passes.
func (w *worker) outlastOutage(ctx context.Context, call func(context.Context) error) error {
	for n := 0; ; n++ {
		err := call(ctx)
		if _, leaseIsOver := overBy(err); leaseIsOver || !survivable(err) || ctx.Err() != nil {
			return err
		}
		w.report(err)
		if w.b.c.rest(ctx, backoff(n, 100*time.Millisecond, 5*time.Second)) != nil {
			return err
		}
	}
}

// checkToolsInScope refuses the tools of b where they would let a model out of its job's scope. While a scoped worker runs on
// b's client, a call without a job's context may well come from one of its jobs, so that is refused too.
func (b *Board) checkToolsInScope(ctx context.Context) error {
	item, _ := ctx.Value(jobKey{}).(underItem)
	switch lease := item.lease; {
	case lease != nil && lease.isScoped() && lease.loopVia(b) == lease.loop:
		return refuseScope("the job has a scope, which this board's tools would not keep to", "use the tools of the board that Lease.Board returns")
	case lease == nil && b.c.hasScopedWorker():
		return refuseScope("a worker with a scope uses this client, whose tools would not keep to that scope",
			"in a job, use the tools of the board that Lease.Board returns; elsewhere, use a second client")
	}
	return nil
}

func (c *Client) hasScopedWorker() bool {
	return c.jobs.workers.Load() > 0 || c.parent != nil && c.parent.hasScopedWorker()
}

func refuseScope(message, hint string) error {
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "scope", Message: message, Hint: hint}}
}
