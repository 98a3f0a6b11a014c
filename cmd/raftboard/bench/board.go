package bench

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Target is what a board is loaded from and with.
type Target struct {
	Endpoints   []string
	TLS         func() (*tls.Config, error) // as client.Config has it; nil is plaintext
	As          string
	Token       string // or TokenFile: as client.Config has them
	TokenFile   string
	Connections int // clients that the callers share
	Callers     int
	Size        int // bytes of a value, at least 2
}

// Board is a board of its own under load. One workload runs on it at a time.
type Board struct {
	t       Target
	name    string
	clients []*client.Client
	loops   [][]*client.Loop // by client; each for loopCallers callers
	value   []byte
}

const (
	// loopCallers share a loop: a loop has at most 256 calls in flight.
	loopCallers = 128
	// callerKeys is how many keys a caller goes round.
	callerKeys = 8
	// callTime bounds a call: longer than an election.
	callTime = 10 * time.Second
)

// OpenBoard makes the board, with the default namespaces and all the room that a board may have.
func OpenBoard(ctx context.Context, t Target) (b *Board, err error) {
	b = &Board{t: t, name: "bench-" + strings.ToLower(rand.Text()[:8]), value: valueOf(t.Size)}
	defer func() {
		if err != nil {
			err = errors.Join(err, b.Close(ctx))
		}
	}()
	for i := range t.Connections {
		first := i % len(t.Endpoints) // watches spread over the nodes; writes find the leader
		c, err := client.Dial(client.Config{Endpoints: slices.Concat(t.Endpoints[first:], t.Endpoints[:first]), As: t.As, Token: t.Token, TokenFile: t.TokenFile, TLS: t.TLS,
			Name: "raftboard-bench", Timeout: callTime})
		if err != nil {
			return b, err
		}
		b.clients = append(b.clients, c)
	}
	if _, err := b.clients[0].CreateBoard(ctx, b.name, roomySettings()); err != nil {
		return b, err
	}
	for i, c := range b.clients {
		share := (t.Callers - i + t.Connections - 1) / t.Connections
		var loops []*client.Loop
		for range (max(share, 1) + loopCallers - 1) / loopCallers {
			l, err := c.Board(b.name).OpenLoop(ctx, client.LoopOptions{})
			if err != nil {
				return b, err
			}
			loops = append(loops, l)
		}
		b.loops = append(b.loops, loops)
	}
	return b, nil
}

func roomySettings() *boardpb.BoardSettings {
	settings := state.DefaultSettings()
	settings.MaxBoardBytes = state.MaxBoardBytes
	return settings
}

// Close deletes the board, with its loops, and ends the connections.
func (b *Board) Close(ctx context.Context) error {
	var err error
	if len(b.clients) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTime)
		defer cancel()
		if _, err = b.clients[0].DeleteBoard(ctx, b.name); errors.Is(err, client.ErrNotFound) {
			err = nil
		}
	}
	for _, c := range b.clients {
		err = errors.Join(err, c.Close())
	}
	b.clients = nil
	return err
}

// term is that of the leader.
func (b *Board) term(ctx context.Context) (uint64, error) {
	status, err := b.clients[0].Cluster().Status(ctx, false)
	return status.GetLeader().GetTerm(), err
}

// loop is that of a caller.
func (b *Board) loop(caller int) *client.Loop {
	return b.loops[caller%b.t.Connections][caller/b.t.Connections/loopCallers]
}

// valueOf makes a JSON string of so many bytes.
func valueOf(size int) []byte {
	return slices.Concat([]byte(`"`), bytes.Repeat([]byte("x"), max(size-2, 0)), []byte(`"`))
}

// done keeps only the error of a call.
func done(_ *boardpb.Result, err error) error { return err }

// Kind names the errors of a Board as the command line does: "conflict", "unavailable".
func Kind(err error) string {
	var e *client.Error
	if errors.As(err, &e) && e.Result != nil {
		return exitcode.Word(e.Result)
	}
	return err.Error()
}

// Name is the name of the board.
func (b *Board) Name() string { return b.name }
