package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/worker/joblog"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Board is one board of the cluster. Its writes carry an idempotency key made by the
// client, so they take effect once although they are retried; a worker that claims
// opens a loop instead.
//
// Reads through one Client never go backwards: no answer shows a lower revision than an
// earlier answer about the same board did, whatever node gave it. If the cluster itself has
// gone back, the call fails with ErrRevWentBack.
type Board struct {
	writes
	c    *Client
	name string

	mu          sync.Mutex
	incarnation string // of the board this handle is bound to, once known
	rev         uint64 // highest revision any answer showed
	wentBack    string // how the revision fell, once it has
	leases      map[leaseID]*Lease
	shown       map[leaseID]time.Time // endings already told, and when each was last mentioned
	sweepAt     int                   // the size of shown at which old entries are dropped
	phasesRead  map[string]uint64     // the versions of completed phases that this handle was shown

	lines    waitLines
	sharing  sharing
	outage   fileOutage
	checking bool // checkNewLeases is due; guarded by mu
	polling  bool // pollEndings has a goroutine; guarded by mu

	reports   atomic.Pointer[joblog.Reporter] // nil until an attempt has something to tell
	keysShort keyShortage
}

// Board gives the handle of a board; it asks nobody. The handle is bound to the
// incarnation of the board that the first answer names: once the board was restored or
// deleted and created again, its calls are refused with ErrReset, and a new call of
// Board gives a handle of the new one. The client remembers the handle of every name that it
// was asked for; BoardOf makes one that it does not remember.
func (c *Client) Board(name string) *Board {
	if name == "" {
		name = "default"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if b := c.boards[name]; b != nil {
		return b
	}
	b := c.newBoard(name)
	c.boards[name] = b
	return b
}

// BoardOf gives a handle of one incarnation of a board, for numbers that were kept outside of
// this process: a cursor, a generation. If the board is another one, its calls are refused
// with ErrReset, which names that.
func (c *Client) BoardOf(name, incarnation string) *Board {
	b := c.newBoard(cmp.Or(name, "default"))
	b.incarnation = incarnation
	return b
}

func (c *Client) newBoard(name string) *Board {
	b := &Board{c: c, name: name, leases: map[leaseID]*Lease{}, shown: map[leaseID]time.Time{}, phasesRead: map[string]uint64{}}
	b.lines.byTarget = map[string]*waitLine{}
	b.writes = writes{c: c, board: b, send: b.applyOnce}
	return b
}

// Name is the board's name.
func (b *Board) Name() string { return b.name }

// Incarnation is the one this handle is bound to, or "" before the first answer.
func (b *Board) Incarnation() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.incarnation
}

// Rev is the highest revision an answer about this board has shown.
func (b *Board) Rev() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rev
}

// learned takes what an answer said about the board.
func (b *Board) learned(incarnation string, rev uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.incarnation == "" {
		b.incarnation = incarnation
	}
	if incarnation == "" || incarnation == b.incarnation {
		b.rev = max(b.rev, rev)
	}
}

// wasReset forgets the handle, so that the next Client.Board is about the new board.
func (b *Board) wasReset() {
	b.c.mu.Lock()
	defer b.c.mu.Unlock()
	if b.c.boards[b.name] == b {
		delete(b.c.boards, b.name)
	}
}

// applyOnce sends a command of no loop under an idempotency key.
func (b *Board) applyOnce(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	if err := b.fillInputs(ctx, cmd); err != nil {
		return nil, err
	}
	ans, err := b.submitKeyed(ctx, cmd)
	if err != nil {
		return nil, err
	}
	return settled(refusal(ans.result))
}

// submitKeyed sends a command under an idempotency key. A board takes so many of them an hour from one
// principal (SPEC F-7). Who is at that limit may still keep and end leases and loops, without an identity:
// when the answer is lost, the command is not sent again.
func (b *Board) submitKeyed(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	if cmd.GetReport() != nil { // it is harmless
		return b.submit(ctx, cmd)
	}
	release, err := b.c.assignKey(ctx, cmd)
	if err != nil {
		return answer{}, err
	}
	defer release()
	ans, err := b.submit(ctx, cmd)
	if err != nil || ans.result.GetCode() != boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS || !keepsOrEnds(cmd) || stringFrom(ctx, identityKey) != "" {
		return ans, err
	}
	again := proto.CloneOf(cmd)
	again.IdempotencyKey = ""
	return b.submit(ctx, again)
}

func keepsOrEnds(cmd *boardpb.Command) bool {
	switch cmd.Op.(type) {
	case *boardpb.Command_Heartbeat, *boardpb.Command_Complete, *boardpb.Command_Fail, *boardpb.Command_Release, *boardpb.Command_ForceRelease,
		*boardpb.Command_LoopClose, *boardpb.Command_Review, *boardpb.Command_StoreSteps, *boardpb.Command_WaitFor,
		*boardpb.Command_RepeatChildren:
		return !grants(cmd) // only its identity finds a grant whose answer was lost
	}
	return false
}

func randomHex(n int) string {
	raw := make([]byte, n)
	rand.Read(raw) // never fails (crypto/rand since Go 1.24)
	return hex.EncodeToString(raw)
}

// submit completes a new command of this board and sends it.
func (b *Board) submit(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	b.address(ctx, cmd)
	if namesItsJob(cmd) && cmd.UnderItem == "" {
		cmd.UnderItem = b.itemIn(ctx, jobKey{})
	}
	return b.resubmit(ctx, cmd)
}

func (b *Board) address(ctx context.Context, cmd *boardpb.Command) {
	cmd.Board = b.name
	cmd.Incarnation = b.Incarnation()
	cmd.CallId = stringFrom(ctx, callIDKey)
	if key := b.itemBehind(ctx, cmd); key != "" {
		cmd.UnderItem = key
	}
}

// resubmit sends a complete command, perhaps not for the first time, and takes from its
// answer what the handle keeps.
func (b *Board) resubmit(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	seen, err := b.beginCall()
	if err != nil {
		return answer{}, err
	}
	ans, err := b.c.do(ctx, cmd)
	if err != nil {
		return ans, err
	}
	if err := b.checkResult(seen, cmd, ans.result); err != nil {
		return answer{}, err
	}
	b.observe(cmd, ans.result)
	return ans, nil
}

// observe takes from an answer what the handle keeps.
func (b *Board) observe(cmd *boardpb.Command, res *boardpb.Result) {
	if res.Code == boardpb.Code_CODE_RESET {
		b.wasReset()
		return
	}
	b.learned(res.Incarnation, res.Rev)
	b.told(cmd.Loop, res.Ended)
}

// Consistency of a read (DESIGN 6).
type Consistency = wirepb.Consistency

// The consistencies. Linearizable is the default: the read sees every write acknowledged
// before it began. AtLeast sees at least the revision asked for, and at least what this
// client has seen. Stale is answered by any node at once, but, as all reads here, never
// shows less than this client has seen.
const (
	Linearizable = wirepb.Consistency_CONSISTENCY_LINEARIZABLE
	AtLeast      = wirepb.Consistency_CONSISTENCY_AT_LEAST
	Stale        = wirepb.Consistency_CONSISTENCY_STALE
)

// ReadOptions are common to all reads; the zero value is a linearizable read.
type ReadOptions struct {
	Consistency Consistency
	AtLeast     uint64 // with AtLeast: the revision to see
	AtRev       uint64 // of keys, views and phases: as it was right after this commit; 0: now
	Execution   string // Get, History, List, Dump, Events, Phase, Phases: what was written in it; "": whenever
	Loop        *Loop  // whose ended leases the answer is to tell
}

// Read is what every read answers besides its subject.
type Read struct {
	Rev    uint64 // the revision the answer shows
	TMs    int64  // board time of it
	Wall   time.Time
	NodeID string // who answered
}

// read asks one query. It blocks until an answer or the end of ctx and returns a
// refusal as *Error.
func (b *Board) read(ctx context.Context, opts ReadOptions, req *wirepb.ReadRequest) (*wirepb.ReadResponse, Read, error) {
	req.Board = b.name
	req.Consistency = opts.Consistency
	req.AtRev, req.Execution = opts.AtRev, opts.Execution
	req.Incarnation = b.Incarnation()
	req.CallId = stringFrom(ctx, callIDKey)
	if opts.Loop != nil {
		req.Loop = opts.Loop.id
	}
	want := atLeader
	if opts.Consistency == AtLeast || opts.Consistency == Stale {
		want = anywhere
	}
	req.AtLeastRev = 0
	if opts.Consistency == AtLeast {
		req.AtLeastRev = max(opts.AtLeast, b.Rev(), opts.AtRev)
	}
	seen, err := b.beginCall()
	if err != nil {
		return nil, Read{}, err
	}
	waits := req.GetInbox().GetWaitMs()+req.GetNews().GetWaitMs()+req.GetFollow().GetWaitMs() > 0
	ans, err := b.c.call(ctx, request{read: req, repeat: true, want: want, held: isLongRead(req) || waits})
	if err == nil {
		err = b.checkRead(seen, opts, ans.read)
	}
	if err != nil {
		return nil, Read{}, err
	}
	if fresher := b.fresher(opts, ans.read); fresher != opts.Consistency {
		opts.Consistency = fresher
		return b.read(ctx, opts, proto.Clone(req).(*wirepb.ReadRequest))
	}
	if b.told(req.Loop, ans.read.Ended) && opts.Loop != nil {
		b.acknowledgeEndings(ctx, opts.Loop)
	}
	if res := ans.read.Failure; res != nil {
		if res.Code == boardpb.Code_CODE_RESET {
			b.wasReset()
		}
		explainUnknownQuery(req, res)
		return nil, Read{}, &Error{Result: res}
	}
	b.learned(ans.read.Incarnation, ans.read.Rev)
	return ans.read, Read{
		Rev: ans.read.Rev, TMs: ans.read.TMs, Wall: time.UnixMilli(ans.read.WallMs).UTC(), NodeID: ans.read.NodeId,
	}, nil
}

// fresher is the consistency to ask with again when a node that lags behind has answered with
// less than this handle has seen, be it a value or a refusal, or with an earlier board of the
// same name; otherwise it is the one asked with.
func (b *Board) fresher(opts ReadOptions, got *wirepb.ReadResponse) Consistency {
	asked := opts.Consistency
	if (asked == Stale || asked == AtLeast) && got.Failure.GetCode() == boardpb.Code_CODE_RESET {
		return Linearizable
	}
	current := opts.AtRev == 0 || got.Failure != nil // a read of the past shows a rev of the past
	if asked == Stale && current && got.Rev < b.Rev() {
		return AtLeast
	}
	return asked
}
