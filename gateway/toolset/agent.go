package toolset

import (
	"cmp"
	"context"
	"errors"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/concurrent"
)

// Agent is who calls a tool. Its leases belong to a loop, which is a session on the board. If its Caller
// names neither a loop nor an agent, each claim gets a loop of its own, and calls that depend on
// earlier views of a file are refused.
type Agent struct {
	lease.Caller
	Loops     *lease.Loops
	Principal string // "": the cluster is asked when a tool needs it
	Keeper    Keeper // nil: the model extends its leases itself

	Listener *Listener     // nil: the read positions that the board stores for the loop and the principal apply
	NewsRev  *uint64       // without a Listener: the caller's own position in the news, which a call moves
	Depths   *Depths       // nil: the board is asked each time
	Dir      string        // the agent's working directory, if it is on this machine; "": paths are locked as they are
	Item     *lease.Handle // the only item of an agent that a worker started; Loop is then the worker's

	Job *boardpb.JobRights // set by Confine

	// Outputs, if set, uploads the files for the result of Item.
	Outputs func(context.Context, *client.Board, *boardpb.Complete) ([]*boardpb.Attachment, error)

	Mask func(string) string // hides secrets in progress and reasons; nil on a node, which does not know those of the agent
}

// Keeper renews an agent's loop, and with it the leases and locks of that loop.
type Keeper interface {
	// Using tells which loop a call runs in.
	Using(loop string)
	// Granted tells of a lease or a lock. The key of a lock is "phase:ID" for a phase, and boardpb.LockKey(path) for a path.
	Granted(h lease.Handle, duration time.Duration)
	// Finished tells that the agent has ended a lease or a lock. Generation 0 stands for any.
	Finished(key string, generation uint64)
}

// board returns the caller's handle of the board, or else a fresh one. We keep no handle between calls,
// because a board that was restored or created again would refuse the old handle.
func (a *Agent) board() *client.Board {
	if a.Bound != nil {
		return a.Bound
	}
	return a.Client.BoardOf(a.Board, "")
}

func (a *Agent) hasLoop() bool { return a.Loop != "" || a.Agent != "" }

// atOnce is how many independent calls a tool makes at a time. An agent without a Keeper is usually served inside
// a node, where concurrent calls would only compete for the caller's rate limit.
func (a *Agent) atOnce() int {
	if a.Keeper == nil {
		return 1
	}
	return 64
}

// all makes independent calls, and returns the error of the first in the list that failed.
func (a *Agent) all(calls ...func() error) error {
	return concurrent.Each(len(calls), a.atOnce(), func(i int) error { return calls[i]() })
}

func (a *Agent) principal(ctx context.Context) (string, error) {
	if a.Principal != "" {
		return a.Principal, nil
	}
	actor, err := a.Client.Cluster().WhoAmI(ctx)
	return cmp.Or(actor.GetActingFor(), actor.GetPrincipal()), err
}

// startPrincipal looks the principal up in the background, and returns a function that waits for the result.
func (a *Agent) startPrincipal(ctx context.Context) func() (string, error) {
	var name string
	wait := concurrent.Start(func() (err error) { name, err = a.principal(ctx); return err })
	return func() (string, error) {
		err := wait()
		return name, err
	}
}

func (a *Agent) settings(ctx context.Context) (*boardpb.BoardSettings, error) {
	answer, _, err := a.board().Describe(ctx, client.ReadOptions{})
	return answer.GetHead().GetSettings(), err
}

// Reach returns the board's settings, and the patterns to which the agent's credential is limited, if it is.
func (a *Agent) Reach(ctx context.Context) (settings *boardpb.BoardSettings, keys []string, err error) {
	b := a.board()
	about, _, err := b.Describe(ctx, client.ReadOptions{})
	if err == nil {
		keys, err = b.OwnKeys(ctx, about)
	}
	return about.GetHead().GetSettings(), keys, err
}

// inLoop calls use with the agent's loop.
func (a *Agent) inLoop(ctx context.Context, use func(*client.Loop) error) error {
	return a.Loops.With(ctx, a.Caller, func(loop *client.Loop) error {
		if a.Keeper != nil {
			a.Keeper.Using(loop.ID())
		}
		return use(loop)
	})
}

// writer is a board or a loop.
type writer interface {
	Do(context.Context, *boardpb.Command) (*boardpb.Result, error)
	UseTool(context.Context, string, []byte) (*client.Observation, error)
	Send(context.Context, client.Letter) (*boardpb.Result, error)
}

// write runs one command under the caller's idempotency key, in the agent's loop if it can have one.
// Observers and closed boards have no loops, and yet their files can be viewed.
func (a *Agent) write(ctx context.Context, send func(context.Context, writer) error) error {
	keyed := client.WithIdempotencyKey(ctx, a.Key)
	if a.hasLoop() {
		opened := false
		err := a.inLoop(ctx, func(loop *client.Loop) error {
			opened = true
			return send(keyed, loop)
		})
		boardIsClosed := errors.Is(err, client.ErrStopping)
		mayNotOpenLoop := !opened && errors.Is(err, client.ErrForbidden)
		if !boardIsClosed && !mayNotOpenLoop {
			return err
		}
	}
	return send(keyed, a.board())
}

// do is write for a command. An outcome other than ok is an error too.
func (a *Agent) do(ctx context.Context, cmd *boardpb.Command) (res *boardpb.Result, err error) {
	err = a.write(ctx, func(ctx context.Context, w writer) (err error) {
		res, err = w.Do(ctx, &boardpb.Command{Op: cmd.Op})
		return err
	})
	return accepted(res, err)
}

// granted hands a lease to the keeper, and tells the model who keeps it alive.
func (a *Agent) granted(h lease.Handle, r *boardpb.Result) string {
	if a.Keeper == nil {
		return "ends in " + span(r.ExpiresInMs) + " unless you extend it"
	}
	a.Listener.regained(h.Key, h.Generation)
	a.Keeper.Granted(h, time.Duration(r.DurationMs)*time.Millisecond)
	return keptAlive
}

const keptAlive = "renewed for you while this session lasts"

// keeps reports whether the keeper renews the leases of a loop. If so, showing the time that is left would mislead the
// model.
func (a *Agent) keeps(ctx context.Context, loop string) bool {
	if a.Keeper == nil {
		return false
	}
	isOwnLoop := false
	err := a.inLoop(ctx, func(own *client.Loop) error {
		isOwnLoop = own.ID() == loop
		return nil
	})
	return err == nil && isOwnLoop
}

// lasts says how long a lease lasts that was just renewed. Its text follows the words "The lease".
func (a *Agent) lasts(ctx context.Context, h lease.Handle, r *boardpb.Result) string {
	if a.keeps(ctx, h.Loop) {
		return "is " + keptAlive
	}
	return "has " + span(r.ExpiresInMs) + " left"
}

func (a *Agent) finished(key string, generation uint64) {
	if a.Keeper != nil {
		a.Keeper.Finished(key, generation)
	}
}
