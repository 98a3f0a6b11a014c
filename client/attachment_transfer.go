package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
)

// This file has what uploads and downloads share: the limit on parallel transfers, and the retries on other nodes.
// One try on one node is called a leg; see conn_bulk.go.

// TransferOptions are the options of uploads and downloads.
type TransferOptions struct {
	// OnProgress hears how many bytes of a file have arrived. The number reaches total once, when the file is whole. It falls
	// only if a Lease repeats a failed upload, as [Lease.UploadDir] does. One upload or download never makes two calls at the
	// same time, even for different files.
	OnProgress func(name string, done, total int64)
	// Hidden settles the hidden files of a directory that is uploaded. Without it, they are refused.
	Hidden Hidden
}

func (o TransferOptions) progress(name string, done, total int64) {
	if o.OnProgress != nil {
		o.OnProgress(name, done, total)
	}
}

const (
	// transfersAtOnce limits a client's parallel transfers in each direction.
	transfersAtOnce = 8
	// largeAtOnce limits how many files above the size largeFile one call moves in parallel. More would only take memory.
	largeAtOnce = 2
	largeFile   = 8 << 20
	// leastTries is how many tries without progress a transfer gets, however long each of them takes.
	leastTries = 3
)

// eachFile moves several files at once, and stops at the first failure.
func eachFile(ctx context.Context, files []*boardpb.Attachment, opts TransferOptions, move func(context.Context, int, TransferOptions) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var telling sync.Mutex
	inTurn := TransferOptions{OnProgress: func(name string, done, total int64) {
		telling.Lock()
		defer telling.Unlock()
		opts.progress(name, done, total)
	}}
	// The type turn is a semaphore.
	small, large := make(turn, transfersAtOnce), make(turn, largeAtOnce)
	var running sync.WaitGroup
	var moved atomic.Int64
	for i, file := range files {
		places := small
		if file.GetSize() > largeFile {
			places = large
		}
		if ctx.Err() != nil || places.take(ctx) != nil {
			break
		}
		running.Go(func() {
			defer places.give()
			if err := move(ctx, i, inTurn); err != nil {
				stop(err)
			} else {
				moved.Add(1)
			}
		})
	}
	running.Wait()
	if moved.Load() == int64(len(files)) {
		return nil
	}
	return context.Cause(ctx)
}

// runTransfer runs a transfer of this board once there is a free place in places, which bounds the parallel transfers.
func (b *Board) runTransfer(ctx context.Context, places turn, try func(context.Context, *leg) error) error {
	if err := places.take(ctx); err != nil {
		return err
	}
	defer places.give()
	err := b.c.runTransfer(ctx, try)
	if errors.Is(err, ErrReset) {
		b.wasReset()
	}
	return err
}

// runTransfer runs try on one node after the other, until it succeeds, is refused, or has got nowhere for Config.Timeout.
func (c *Client) runTransfer(ctx context.Context, try func(context.Context, *leg) error) error {
	if c.node != nil {
		return errors.New("this transfer needs a gRPC connection")
	}
	// asked counts how often each node has answered that it cannot use the store of attachments. unable is the most telling of these
	// refusals. Once it is set, only the remaining nodes are tried.
	var unable error
	asked := map[*endpoint]int{}
	var failingSince time.Time
	// At first, connecting gives up early if no node can be reached. After some progress it gets the whole of Config.Timeout.
	limitConnecting := c.withCallLimits
	// Three counters: failures is for tries in which a node failed, waits for tries that met a limit on requests,
	// and repeats for tries that the store broke off.
	for failures, waits, repeats := 0, 0, 0; ; {
		var ep *endpoint
		if unable == nil {
			connecting, cancel := limitConnecting(ctx)
			var err error
			ep, err = c.connected(connecting, anywhere)
			cancel()
			if err != nil {
				return err
			}
		} else if ep = c.notYetAsked(ctx, asked); ep == nil {
			return unable
		}
		// Note the token, to see after a refusal whether a newer one has come.
		// The error can be ignored, because the stream asks for the token too and reports the same failure.
		token, _ := c.tokens().current()
		g := &leg{ep: ep}
		err := g.run(ctx, try)
		ep.exit()
		if err == nil {
			return nil
		}
		if over := c.mayTry(ctx); over != nil {
			return unanswered(boardpb.Proposed_PROPOSED_NO, over, "the transfer was stopped: %v", over)
		}
		// The try got further than any before it, so the earlier failures no longer count.
		if g.advanced {
			failures, repeats = 0, 0
			unable = nil
			clear(asked)
			limitConnecting = c.withCallTimeout
		}
		switch {
		case errors.Is(err, ErrLimitRequests), errors.Is(err, ErrRateLimited):
			_ = c.rest(ctx, backoff(waits, 50*time.Millisecond, 2*time.Second))
			waits++
			failures = 0 // a node has answered
		// The store failed in the middle of an upload. The node keeps no copy of the part that it was storing, so the client has to
		// send that part again.
		case g.flowing && repeats < leastTries && isStoreDown(err):
			_ = c.rest(ctx, backoff(repeats, 200*time.Millisecond, time.Second))
			repeats++
		case errors.Is(err, ErrStoreUnavailable):
			if len(asked) == 0 {
				c.routes.refresh(ep) // a new client knows only the nodes of its Config
			}
			if unable == nil || explainsBetter(resultOf(err), resultOf(unable)) {
				unable = err
			}
			asked[ep]++
		// The node or the connection failed, or the client has a newer token than the one that was refused.
		case errors.Is(err, ErrUnavailable), errors.Is(err, ErrReadTimeout), errors.Is(err, ErrSlowReader), c.tokens().replaced(token, err):
			kind := failedSoon
			if errors.Is(err, errTransferSilent) || errors.Is(err, errTransferStalled) {
				kind = failedSilent
			}
			c.routes.failed(ep, kind, errors.New(resultOf(err).Message), nil)
			failures++
			if failures == 1 {
				failingSince = time.Now()
			}
			if failures >= leastTries && time.Since(failingSince) >= c.cfg.Timeout {
				return c.routes.unheard(boardpb.Proposed_PROPOSED_NO, nil, "no node could carry the transfer")
			}
			_ = c.rest(ctx, backoff(failures, 10*time.Millisecond, time.Second))
		default:
			return err
		}
	}
}

func isStoreDown(err error) bool {
	return errors.Is(err, ErrStoreUnavailable) && resultOf(err).Field == "down"
}

// explainsBetter tells whether the caller should get a later node's refusal instead of an earlier one. The refusal that the store
// must be set up gives way to any other, because it is true only if all nodes say so. The refusal "not_shared" gives way too,
// because a node that has lost its mount explains why the others find the store not shared.
func explainsBetter(later, earlier *boardpb.Result) bool {
	return errcode.NeedsSetup(earlier) || earlier.Field == "not_shared" && !errcode.NeedsSetup(later)
}

// notYetAsked connects to a node that has not refused this transfer, or returns nil if there is none. A proxy
// stands for several nodes, so it is asked up to leastTries times.
func (c *Client) notYetAsked(ctx context.Context, asked map[*endpoint]int) *endpoint {
	for _, ep := range c.routes.healthyBesides(nil) {
		c.routes.mu.Lock()
		hopeless := ep.outOfReach()
		c.routes.mu.Unlock()
		askedEnough := asked[ep] >= leastTries || asked[ep] > 0 && !ep.proxied.Load()
		if hopeless || askedEnough {
			continue
		}
		if err := ep.connect(ctx); err == nil && ep.enter() == nil {
			return ep
		} else if err != nil && ctx.Err() == nil {
			c.routes.failed(ep, failedSoon, err, nil)
		}
	}
	return nil
}

// run calls try with the connection that carries the node's files. It cancels the try if the node hangs.
func (g *leg) run(ctx context.Context, try func(context.Context, *leg) error) (err error) {
	e := g.ep
	if g.bulkLink, err = e.bulk(); err != nil {
		return err
	}
	e.c.routes.heard(e) // learn the other nodes while this one lives
	ctx, g.end = context.WithCancelCause(e.c.outgoing(ctx))
	defer g.end(nil)
	e.c.start(func() { g.watch(ctx) })
	err = try(ctx, g)
	if cause := context.Cause(ctx); errors.Is(err, ErrUnavailable) && cause != nil && !errors.Is(cause, context.Canceled) {
		err = unanswered(boardpb.Proposed_PROPOSED_NO, cause, "%v", cause)
	}
	return err
}

// receiveAll gives each message of a stream to take, which reports whether the message was progress and not only a sign of life.
// receiveAll always returns an error, even at the stream's regular end, so the caller must know by itself whether it has all that it
// needs.
func receiveAll[M interface{ GetFailure() *boardpb.Result }](g *leg, stream interface {
	grpc.ClientStream
	Recv() (M, error)
}, take func(M) (moved bool, err error)) error {
	// If Header fails, Recv reports the same failure.
	header, _ := stream.Header()
	g.ep.noteProxy(header)
	for {
		message, err := stream.Recv()
		if err != nil {
			return g.broken(err)
		}
		if res := message.GetFailure(); res != nil {
			return &Error{Result: res}
		}
		const busy, idle, noProgress = true, false, false
		g.setBusy(busy, noProgress)
		moved, err := take(message)
		g.setBusy(idle, moved)
		if err != nil {
			return err
		}
	}
}

// broken turns the error with which a stream ended into the error of the try.
func (g *leg) broken(err error) error {
	refused := fromStatus(err)
	switch st := status.Convert(err); {
	case errors.Is(err, io.EOF):
		return unanswered(boardpb.Proposed_PROPOSED_NO, nil, "ended the transfer early")
	case len(st.Details()) > 0, st.Code() == codes.Unauthenticated, st.Code() == codes.PermissionDenied:
		return refused
	case st.Code() == codes.Unimplemented:
		return refuseFile(boardpb.Code_CODE_NOT_ACTIVE, "upgrade the nodes; a proxy must pass /raftboard.v1.Attachments/ on to them (docs/deploy.md)",
			"%s does not offer attachments: %s", g.ep.addr, refused.Result.Message)
	}
	return unanswered(boardpb.Proposed_PROPOSED_NO, err, "%s", refused.Result.Message)
}

func refuseFile(code boardpb.Code, hint, format string, args ...any) *Error {
	return &Error{Result: &boardpb.Result{Code: code, Field: "attachments", Message: fmt.Sprintf(format, args...), Hint: hint}}
}
