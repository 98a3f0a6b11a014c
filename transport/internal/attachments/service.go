package attachments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/blob"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

const (
	maxTransfers   = 128 // on one node; each takes up to 3 MiB of memory
	heartbeatEvery = 500 * time.Millisecond
)

type boardService interface {
	Propose(context.Context, *boardpb.Command) (*boardpb.Result, *wirepb.Leader)
	Read(context.Context, *boardpb.Actor, *wirepb.ReadRequest) *wirepb.ReadResponse
	View(context.Context, *node.Node, node.Consistency) (*state.View, *boardpb.Result)
}

// Config is what a Service works with.
type Config struct {
	Store       *blob.Store
	Configured  bool   // false: the store is the default one, in the data directory
	Fingerprint string // of the data directory; "" if the store is copied with it
	Member      *member.Local
	Board       boardService
	AskStates   func(ctx context.Context, ids []string) []*wirepb.NodeState
	Logger      hclog.Logger
}

// Service is one node's part in attachments.
type Service struct {
	Config
	health
	transfers *limits.Gate
	lost      atomic.Uint64
	losses    losses
	history   history
	sweeping  cachedTest // runs sweepOnce, and lets concurrent callers share one run
	nextSweep time.Time  // the earliest time for the next run of sweepOnce, which alone uses this field
}

// New returns a service whose background work ends with ctx.
func New(ctx context.Context, cfg Config) *Service {
	s := &Service{Config: cfg, transfers: limits.NewGate("transfers of files", maxTransfers)}
	s.runID, s.started = randomID(), time.Now()
	s.own.run = func() error { return s.probe(ctx) }
	s.shared.run = func() error { return s.askAndCompare(ctx) }
	s.marking.run = func() error { return s.putMarker(ctx) }
	s.sweeping.run = func() error { return s.sweepOnce(ctx) }
	s.losses.recheck.run = func() error { return s.recheckLosses(ctx) }
	return s
}

// Lost counts the times that this node has found a file missing or damaged.
func (s *Service) Lost() uint64 { return s.lost.Load() }

func (s *Service) clusterID() string {
	id, _ := s.Member.Identity()
	return id
}

func (s *Service) node() *node.Node { return s.Member.Node.Load() }

// refusedError is an error that carries the refusal to send to the caller. Every other error of a transfer counts as a fault of
// the store.
type refusedError struct{ result *boardpb.Result }

func (r refusedError) Error() string { return r.result.Message }

func refuse(r *boardpb.Result) error {
	if r.GetCode() == boardpb.Code_CODE_UNSPECIFIED {
		return nil
	}
	return refusedError{r}
}

func refusalIn(err error) *boardpb.Result {
	r, _ := errors.AsType[refusedError](err)
	return r.result
}

func brokeOff(err error) error {
	if refusalIn(err) != nil {
		return err
	}
	return refuse(refusal.NotDone(fmt.Sprintf("the transfer broke off: %v", err), "continue it, also at another node"))
}

func (s *Service) freshView(ctx context.Context) (*state.View, error) {
	view, refused := s.Board.View(ctx, s.node(), node.Consistency{})
	return view, refuse(refused)
}

// propose repeats a command whose outcome is unknown, which is safe for all commands of this package.
func (s *Service) propose(ctx context.Context, c *boardpb.Command) (r *boardpb.Result, _ error) {
	for range 3 {
		if r, _ = s.Board.Propose(ctx, &boardpb.Command{Actor: board.SystemActor(), Op: c.Op}); r.Proposed != boardpb.Proposed_PROPOSED_UNKNOWN {
			break
		}
	}
	return r, refuse(r)
}

// serve runs the work of one stream, and sends heartbeats meanwhile. The work gets its own send function, which takes a builder
// of a message instead of a message. The builder runs only when the stream is free, so the caller never gets older progress after
// a heartbeat with newer progress. The work is cancelled when the node stops or the caller's credential ends.
func serve[M any](ctx context.Context, s *Service, actor *boardpb.Actor, send func(*M) error, heartbeat func() *M,
	work func(ctx context.Context, send func(func() *M) error) error) *boardpb.Result {
	if s.node() == nil {
		return s.Member.NoMember()
	}
	if refused := s.Member.NotDraining(); refused != nil {
		return refused
	}
	if refused := s.transfers.Enter(); refused != nil {
		return refused
	}
	defer s.transfers.Leave()
	var beating sync.WaitGroup
	defer beating.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	turn := make(chan struct{}, 1) // a lock that lets one goroutine send at a time
	sendInTurn := func(message func() *M) error {
		turn <- struct{}{}
		defer func() { <-turn }()
		if err := send(message()); err != nil {
			return brokeOff(err)
		}
		return nil
	}
	beating.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-s.Member.Draining:
				cancel(refuse(s.Member.NotDraining()))
			case <-time.After(heartbeatEvery):
				view := s.node().View()
				credentialErr := refuse(cmp.Or(board.Holds(view.Cluster(), actor), board.JobEnded(view, actor)))
				if err := errors.Join(credentialErr, sendInTurn(heartbeat)); err != nil {
					cancel(err)
				}
			}
		}
	})
	switch err := work(ctx, sendInTurn); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return refusalIn(brokeOff(context.Cause(ctx)))
	case refusalIn(err) != nil:
		return refusalIn(err)
	default:
		// The store has failed, so have it tested again (s.own). That test must write, because the store may refuse only writes.
		s.RenewProof(0) // no earlier write is recent enough to count as proof
		s.own.expire()
		if errors.Is(err, blob.ErrSilent) {
			s.own.set(err) // later transfers then wait briefly for that test, instead of hanging too
		}
		return s.storeRefusal(err)
	}
}
