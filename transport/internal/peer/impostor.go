package peer

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A node id belongs to one process. A caller with a known id and a new address may be that process after a move, or a rival: a
// second process on a copy of its data directory. Only a call to the old address can tell. If a live process answers there, it
// keeps the id, and the newcomer is refused (RAFT P26, P27).

const (
	rivalsAtOnce = 16                  // addresses asked at one time; more callers wait
	claimTimeout = 5 * time.Second     // how long a starting node waits for addresses that do not answer
	renewEvery   = 5 * time.Second     // between two announcements of a running member
	processHdr   = "raftboard-process" // in the answer to a Hello: the random id of the process
	rivalHint    = "a data directory belongs to one process; stop it, or join with an empty directory"
)

// newProcess returns an id that tells this process from any other, even from one with the same node id and addresses.
func newProcess() string { return rand.Text() }

func rivalAt(addr string) string {
	return fmt.Sprintf("another process with this node's id is running at %s", refusal.Clip(addr, 256))
}

func sameAddrs(a, b *boardpb.Node) bool {
	return a.GetRaftAddr() == b.GetRaftAddr() && a.GetGrpcAddr() == b.GetGrpcAddr()
}

// rival checks a caller that describes itself as n. It returns nil if n may be believed. If a live process has the same id at another
// address, it returns this node's own record of that process, whose address is known to be reachable.
func (e *Enlistment) rival(ctx context.Context, n *boardpb.Node) *boardpb.Node {
	known := e.member.NodeByID(n.GetId())
	if known.GetGrpcAddr() == "" || n.GetRaftAddr() == "" || sameAddrs(known, n) {
		return nil
	}
	select {
	case e.asking <- struct{}{}:
		defer func() { <-e.asking }()
	case <-ctx.Done(): // the caller is gone, so do not believe its new address
		return known
	}
	if e.answersAs(ctx, known.GrpcAddr, n) || ctx.Err() != nil { // a question that was cut short does not show that the process is gone
		return known
	}
	return nil
}

// answersAs says whether a live process with the id of n, and other addresses than n has,
// answers at addr.
func (e *Enlistment) answersAs(ctx context.Context, addr string, n *boardpb.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, e.Links.patience(n.Id))
	defer cancel()
	hello, err := e.whoAnswers(ctx, addr, n.Id)
	if err != nil || hello.Refused != "" {
		return false
	}
	return hello.GetNode().GetId() == n.Id && !sameAddrs(hello.Node, n)
}

// rivalOf looks in the answer to a Hello for another process with this node's id, and returns its address or "". Either that
// process gave the answer itself, or the answer is a refusal that lists it among its nodes.
func (e *Enlistment) rivalOf(a helloAnswer) string {
	if n := a.hello.GetNode(); n.GetId() == e.self.Id {
		isOtherProcess := a.process != e.process
		if a.hello.ClusterId != "" && (!sameAddrs(n, e.self) || isOtherProcess) {
			return a.addr
		}
		return ""
	}
	if a.hello.GetRefused() == "" {
		return ""
	}
	for _, n := range a.hello.Nodes {
		if n.Id == e.self.Id && !sameAddrs(n, e.self) {
			return n.GrpcAddr
		}
	}
	return ""
}

func (e *Enlistment) rivalError(addr string) error {
	return &node.DirError{Dir: e.dir.Path(), What: rivalAt(addr), Hint: rivalHint}
}

// Claim checks that no other process runs with this node's id, before Raft opens. It greets the addresses of --join and of the
// address book, and this node's own old and new addresses. It fails if one of them knows such a process. An address that does
// not answer does not keep the node from starting.
func (e *Enlistment) Claim(ctx context.Context) error {
	const forGood = false // the node greets its peers again later
	defer e.HangUp(forGood)
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	addrs := append(e.targets(ctx), e.self.GrpcAddr)
	for _, known := range e.book.all() {
		if known.GrpcAddr != "" && known.GrpcAddr != e.self.GrpcAddr {
			addrs = append(addrs, known.GrpcAddr)
		}
	}
	answers, rival := e.greetAll(ctx, addrs)
	if rival != "" {
		return e.rivalError(rival)
	}
	for _, a := range answers {
		e.noteAnswer(a)
	}
	return e.replacedError()
}

// KeepAnnounced tells the other members where this node is, and repeats that until ctx ends. So an address that a rival has
// spread is corrected within seconds after the rival has gone. An error means that this node must stop.
func (e *Enlistment) KeepAnnounced(ctx context.Context, n *node.Node) error {
	for {
		if err := e.announce(ctx, n); err != nil {
			return err
		}
		for e.recorded(n) {
			if concurrent.Sleep(ctx, renewEvery) != nil {
				return nil
			}
			e.renew(ctx, n)
			if err := e.replacedError(); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// renew says Hello to every other member where it is known to be.
func (e *Enlistment) renew(ctx context.Context, n *node.Node) {
	var greeting sync.WaitGroup
	for _, r := range n.View().Cluster().Nodes {
		if r.Removed || r.Id == e.self.Id {
			continue
		}
		greeting.Go(func() {
			hello, err := e.greetMember(ctx, r.Id)
			switch {
			case err != nil:
			case hello.Refused != "":
				e.logRefusal(helloAnswer{addr: r.Name, hello: hello})
			case hello.GetNode().GetId() == r.Id:
				e.book.learn(hello.Node)
			}
		})
	}
	greeting.Wait()
}

// greetMember says Hello to a member at its known address.
func (e *Enlistment) greetMember(ctx context.Context, id string) (*wirepb.HelloResponse, error) {
	peer, err := e.Links.to(id)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, nearPatience+e.Links.patience(id)) // the member may first check for a rival
	defer cancel()
	return peer.Hello(ctx, &wirepb.HelloRequest{ClusterId: e.ClusterID(), To: id, Node: e.self, Timing: timingOf(e.cfg.GivenTiming)})
}

// logRefusal logs a refused Hello, with a hint if a rival caused it. It also notices a cluster that has replaced this one.
func (e *Enlistment) logRefusal(a helloAnswer) {
	e.noticeRecovery(a)
	e.refusals.Do(func() {
		if at := e.rivalOf(a); at != "" {
			e.logger.Warn(rivalAt(at), "by", a.addr, "hint", rivalHint)
			return
		}
		e.logger.Warn("refused", "by", a.addr, "why", refusal.Clip(a.hello.Refused, 512))
	})
}
