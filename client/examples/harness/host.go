package harness

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
)

// Host is the side of an example that starts members, breaks things, and watches.
type Host struct {
	Board *client.Board
	Dir   string // the files that the members work on

	name        string
	binary      string // raftboard; "" until it is built
	onlyWorkers bool
	home        string                // data and logs
	cluster     *localcluster.Cluster // nil: the nodes are somebody else's
	client      *client.Client
	endpoints   []string
	members     map[string]*child
	fail        context.CancelCauseFunc // ends the example, and says why
	record      *record
}

// child is the process of a member.
type child struct {
	*localcluster.Process
	killed atomic.Bool
	done   chan struct{} // closed when it has ended, and fail was told if it should not have
}

// itself is the name of the host on the board.
const itself = "host"

// grace is what the leases of a member that crashed are given after an election, in place of 10 s.
const grace = 2 * time.Second

func (h *Host) startNodes(ctx context.Context) (err error) {
	if err := h.build(ctx); err != nil {
		return err
	}
	if h.cluster, err = localcluster.Start(ctx, localcluster.Options{Binary: h.binary, Dir: h.home, Nodes: 3, As: itself, Say: h.Say}); err != nil {
		return err
	}
	if err := h.cluster.AwaitLevel(ctx); err != nil {
		return err
	}
	h.endpoints = h.cluster.Endpoints(0)
	if h.client, err = dial(h.endpoints, itself); err != nil {
		return err
	}
	short := grace
	_, err = h.client.Cluster().Settings(ctx, &short)
	return err
}

// open makes a board for this run alone, and begins to record it.
func (h *Host) open(ctx context.Context) error {
	name := h.name + "-" + strings.ToLower(rand.Text()[:8])
	if _, err := h.client.CreateBoard(ctx, name, nil); err != nil {
		return err
	}
	h.Board = h.client.Board(name)
	var err error
	h.record, err = openRecord(ctx, h.Board, h.name)
	return err
}

// Path names a file in the directory in which Run runs its commands. The directory is removed in the end.
func (h *Host) Path(name string) string { return filepath.Join(h.home, name) }

// Say tells who runs the example what happened.
func (h *Host) Say(who, what string) {
	fmt.Printf("%s  %-9s %s\n", time.Now().Format("15:04:05"), who, what)
}

// Start starts a member, which is connected to the node whose turn it is. One that fails ends the example.
func (h *Host) Start(name string, args ...string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	turn := len(h.members) % len(h.endpoints)
	addrs := append(append([]string{}, h.endpoints[turn:]...), h.endpoints[:turn]...)
	args = append([]string{asMember, "--endpoints", strings.Join(addrs, ","), "--board", h.Board.Name(), "--as", name}, args...)
	p, err := localcluster.Spawn(self, h.home, name, args...)
	if err != nil {
		return err
	}
	m := &child{Process: p, done: make(chan struct{})}
	h.members[name] = m
	go func() { // ends with the member, which close ends at the latest
		defer close(m.done)
		if err := m.Wait(); err != nil && !m.killed.Load() {
			h.fail(fmt.Errorf("%s failed: %w: %s", name, err, m.LastWords()))
		}
	}()
	h.Say(name, "started")
	return nil
}

// Kill ends a member as a crash would.
func (h *Host) Kill(name string) {
	h.members[name].killed.Store(true)
	h.members[name].Process.Kill()
	h.Say(name, "killed")
}

// KillLeader kills the node that leads now and waits for the next leader.
func (h *Host) KillLeader(ctx context.Context) error {
	if h.cluster == nil {
		h.Say(itself, "kills no node: the cluster is not its own")
		return nil
	}
	_, err := h.cluster.KillLeader(ctx)
	return err
}

// Join waits until every member that was not killed has done its work.
func (h *Host) Join(ctx context.Context) error {
	for _, m := range h.members {
		select {
		case <-m.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// close ends whatever runs. It is safe at any time.
func (h *Host) close() {
	for _, m := range h.members {
		m.killed.Store(true)
		m.Process.Kill()
		<-m.done
	}
	if h.record != nil {
		h.record.close()
	}
	if h.cluster != nil {
		h.cluster.Close()
	}
	if h.client != nil {
		h.client.Close()
	}
}
