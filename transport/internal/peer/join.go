package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/wire"
	wirepb "raftboard/transport/pb"
)

const (
	discoverEvery  = 300 * time.Millisecond             // between two rounds of Hello, with jitter
	helloTimeout   = farPatience + 500*time.Millisecond // the other node may first look for a rival (impostor.go)
	joinTimeout    = 15 * time.Second                   // the leader dials back, and commits twice
	seenFor        = 2 * helloTimeout                   // how long a node without a cluster is remembered
	progressEvery  = 10 * time.Second                   // how often a waiting node says what it waits for
	maxJoinTargets = 64                                 // the most addresses that a joining node tries; it ignores the rest
)

// Config says how a node finds its cluster. transport.Config documents the fields.
type Config struct {
	Join            []string
	BootstrapExpect int
	Nonvoter        bool
	Invited         bool // the node came with a join string, which was accepted only because its name was free
	ClusterName     string
	Timing          node.Timing // the timeouts that nodes compare when a new one joins
	GivenTiming     node.Timing // the timeouts that flags have set; zero where the node chooses
	Dial            func(ctx context.Context, addr string) (net.Conn, error)
	Logger          hclog.Logger
}

// Enlistment makes this node a member of a cluster, once in its life. A node is fresh until then. If one of the
// addresses of --join belongs to a cluster, the node asks to join that.
//
// Otherwise the fresh nodes create a new cluster. They exchange Hello calls, each with the sorted ids of the fresh nodes that it
// sees. When exactly as many nodes as expected report the same set, the one with the smallest name becomes the founder. It stores
// an intent, which describes the new cluster, asks every member to accept that intent durably, and then bootstraps Raft. A node
// that was stopped in between resumes.
type Enlistment struct {
	cfg    Config
	self   *boardpb.Node
	dir    *node.Dir
	book   *AddressBook
	wire   *wire.Wire
	logger hclog.Logger
	Links  *Links
	member *member.Local
	layer  *streamLayer // Raft's connections; set before the node opens

	process  string         // tells this process from others with its id
	asking   chan struct{}  // bounds the searches for a rival that run at once
	refusals rate.Sometimes // how often a refusal is logged

	replacedBy atomic.Pointer[helloAnswer] // see noticeRecovery

	enlisted chan struct{} // closed when the directory belongs to a cluster
	once     sync.Once

	mu     sync.Mutex
	seen   map[string]*sighting // fresh nodes heard of lately, by id
	waits  string               // what the last round waited for
	conns  map[string]*grpc.ClientConn
	named  map[string]string // for each resolved address of --join, its DNS name
	closed bool

	reached []*boardpb.Node // see reachRaft
}

// sighting is a fresh node as it described itself last.
type sighting struct {
	node *boardpb.Node
	at   time.Time
	sees []string // the ids of the fresh nodes that it sees; nil if it has reported none
}

// NewEnlistment makes no connection yet.
func NewEnlistment(cfg Config, local *member.Local, dir *node.Dir, book *AddressBook, wire *wire.Wire) *Enlistment {
	e := &Enlistment{
		cfg: cfg, member: local, self: local.Self, dir: dir, book: book, wire: wire, logger: cfg.Logger.Named("join"),
		process: newProcess(),
		asking:  make(chan struct{}, rivalsAtOnce), refusals: rate.Sometimes{First: 1, Interval: progressEvery},
		enlisted: make(chan struct{}), seen: map[string]*sighting{}, conns: map[string]*grpc.ClientConn{},
	}
	e.Links = newPeerLinks(e.self.Id, e.ClusterID, e.roundTrips, book, wire)
	if e.ClusterID() != "" {
		e.done()
	}
	return e
}

// ClusterID is the cluster this node belongs to; "" while it is fresh.
func (e *Enlistment) ClusterID() string { return e.dir.Identity().ClusterID }

func (e *Enlistment) done() { e.once.Do(func() { close(e.enlisted) }) }

// Founder says whether this node is the one that bootstraps the intended cluster: the
// member with the smallest name.
func (e *Enlistment) Founder() (node.Intent, bool, error) {
	in, accepted, err := e.dir.Intent()
	if err != nil || !accepted {
		return in, false, err
	}
	least := slices.MinFunc(in.Members, func(a, b node.Member) int { return strings.Compare(a.Name, b.Name) })
	return in, least.ID == e.self.Id, nil
}

// Run works until the node belongs to a cluster. It returns only errors that waiting cannot mend.
func (e *Enlistment) Run(ctx context.Context) error {
	said := time.Now().Add(-progressEvery)
	for {
		waits, err := e.tryToEnlist(ctx)
		if err != nil {
			return err
		}
		e.mu.Lock()
		e.waits = waits
		e.mu.Unlock()
		if waits != "" && time.Since(said) >= progressEvery {
			e.logger.Info("not a member of a cluster yet", "waiting", waits)
			said = time.Now()
		}
		timer := time.NewTimer(discoverEvery + rand.N(discoverEvery/2))
		select {
		case <-e.enlisted:
			timer.Stop()
			return nil
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		case <-timer.C:
		}
	}
}

// Waiting is what a fresh node waits for, for those who ask it.
func (e *Enlistment) Waiting() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.waits
}

// tryToEnlist makes one attempt to join or found a cluster, and returns what the node still waits for.
func (e *Enlistment) tryToEnlist(ctx context.Context) (waits string, err error) {
	in, founder, err := e.Founder()
	if err != nil {
		return "", err
	}
	answers, rival := e.round(ctx)
	if rival != "" {
		return "", e.rivalError(rival)
	}
	if founder {
		return e.found(ctx, in, answers)
	}
	for _, a := range answers {
		if a.hello.ClusterId != "" {
			return e.join(ctx, a)
		}
	}
	if e.cfg.BootstrapExpect == 0 && len(e.cfg.Join) == 0 {
		return "it belongs to no cluster: --bootstrap-expect 1 makes one of this node alone, --join HOST:PORT names a node of the one to join", nil
	}
	if e.cfg.BootstrapExpect == 0 {
		return fmt.Sprintf("none of %s belongs to a cluster or answers", strings.Join(e.cfg.Join, ", ")), nil
	}
	members, waits := e.agreed()
	if waits != "" {
		return waits, nil
	}
	if slices.MinFunc(members, func(a, b *boardpb.Node) int { return strings.Compare(a.Name, b.Name) }).Id != e.self.Id {
		return "the member with the smallest name founds the cluster", nil
	}
	id, err := node.NewID()
	if err != nil {
		return "", err
	}
	in = node.NewIntent(id, e.cfg.ClusterName, members)
	if err := e.dir.AcceptIntent(in); err != nil {
		return "", err
	}
	return e.found(ctx, in, answers)
}

// agreed returns the founding members if exactly the expected number of fresh nodes report the same set, and otherwise what is
// missing.
func (e *Enlistment) agreed() (members []*boardpb.Node, waits string) {
	ids := e.seenIDs()
	if len(ids) != e.cfg.BootstrapExpect {
		return nil, fmt.Sprintf("%d of %d founding nodes are known: %s", len(ids), e.cfg.BootstrapExpect, strings.Join(e.seenNames(), ", "))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	members = append(members, e.self)
	names := map[string]bool{e.self.Name: true}
	for _, s := range e.seen {
		if names[s.node.Name] {
			return nil, fmt.Sprintf("two founding nodes are called %q; give each its own --node-name", s.node.Name)
		}
		if !slices.Equal(s.sees, ids) {
			return nil, fmt.Sprintf("%s does not see the same founding nodes yet", s.node.Name)
		}
		names[s.node.Name] = true
		members = append(members, s.node)
	}
	return members, ""
}

// found asks every member to accept the intent, and enlists this node when all have.
func (e *Enlistment) found(ctx context.Context, in node.Intent, answers []helloAnswer) (waits string, err error) {
	request := &wirepb.IntentRequest{ClusterId: in.ClusterID, ClusterName: in.ClusterName, Members: in.Nodes()}
	for _, m := range request.Members {
		if m.Id == e.self.Id {
			continue
		}
		m = e.current(m, answers)
		if err := e.offerIntent(ctx, m, request); err != nil {
			return fmt.Sprintf("%s at %s has not accepted the new cluster: %s", m.Name, m.GrpcAddr, refusal.Clip(status.Convert(err).Message(), 512)), nil
		}
		e.book.learn(m)
	}
	if err := e.dir.SetCluster(in.ClusterID, in.ClusterName); err != nil {
		return "", err
	}
	e.logger.Info("founding a cluster", "cluster", in.ClusterID, "members", len(in.Members))
	e.done()
	return "", nil
}

// current is a founding member as it last described itself. An intent never changes, so its addresses may be old.
func (e *Enlistment) current(member *boardpb.Node, answers []helloAnswer) *boardpb.Node {
	for _, a := range answers {
		if a.hello.GetNode().GetId() == member.Id {
			return a.hello.Node
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.seen[member.Id]; s != nil {
		return s.node
	}
	return member
}

// offerIntent offers the intent to a member, and returns nil once that very member has accepted.
func (e *Enlistment) offerIntent(ctx context.Context, member *boardpb.Node, request *wirepb.IntentRequest) error {
	peer, err := e.peer(member.GrpcAddr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	answer, err := peer.Intent(ctx, request, grpc.PerRPCCredentials(addressee(member.Id)))
	if err == nil && !answer.Accepted {
		return errors.New(answer.Why)
	}
	if status.Code(err) == codes.FailedPrecondition {
		return fmt.Errorf("%s; check its --advertise and --data-dir", status.Convert(err).Message())
	}
	return err
}

// join asks the cluster that was found to let this node in.
func (e *Enlistment) join(ctx context.Context, via helloAnswer) (waits string, err error) {
	peer, err := e.peer(via.addr)
	if err != nil {
		return "", err
	}
	call, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	answer, err := peer.Join(call, &wirepb.JoinRequest{
		ClusterId: via.hello.ClusterId, Node: e.self, Timing: timingOf(e.cfg.Timing), Nonvoter: e.cfg.Nonvoter,
	})
	if r := refusal.ResultFromError(err); e.cfg.Invited && r.GetField() == node.FieldNameHeld {
		return "", &node.DirError{Dir: e.dir.Path(), What: r.Message, Cause: err, Hint: "another machine joined under that name first; give this one its own --node-name"}
	}
	if err != nil {
		why := status.Convert(err).Message()
		if r := refusal.ResultFromError(err); r.GetHint() != "" {
			why += "; " + r.Hint
		}
		return fmt.Sprintf("cluster %s at %s does not let this node in: %s", via.hello.ClusterId, via.addr, refusal.Clip(why, 1024)), nil
	}
	for _, n := range answer.Nodes {
		e.book.learn(n)
	}
	if err := e.dir.SetCluster(answer.ClusterId, answer.ClusterName); err != nil {
		return "", err
	}
	e.logger.Info("joined a cluster", "cluster", answer.ClusterId, "name", answer.ClusterName)
	e.done()
	return "", nil
}

// helloAnswer is who answered at an address.
type helloAnswer struct {
	addr    string
	hello   *wirepb.HelloResponse
	process string // which process it is; "" if it does not say
}

// round says Hello to every address of --join at once, and notes the answers.
func (e *Enlistment) round(ctx context.Context) (answers []helloAnswer, rival string) {
	answers, rival = e.greetAll(ctx, e.targets(ctx))
	for _, a := range answers {
		e.noteAnswer(a)
	}
	return answers, rival
}

// greetAll says Hello to some addresses at once, and returns the answers that are no refusals. rival is the address of another
// process with this node's id, if an answer reveals one.
func (e *Enlistment) greetAll(ctx context.Context, addrs []string) (answers []helloAnswer, rival string) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	request := e.ownHello()
	found := make([]helloAnswer, len(addrs))
	var greeting sync.WaitGroup
	for i, addr := range addrs {
		greeting.Go(func() {
			peer, err := e.peer(addr)
			if err != nil {
				return
			}
			var head metadata.MD
			hello, err := peer.Hello(ctx, request, grpc.Header(&head))
			if err != nil {
				e.logger.Debug("no answer to hello", "addr", addr, "error", err)
				return
			}
			hello.Refused = cmp.Or(hello.Refused, tooOld(hello.Node)) // an old node does not know that it must refuse
			found[i] = helloAnswer{addr, hello, strings.Join(head.Get(processHdr), "")}
		})
	}
	greeting.Wait()
	for _, a := range found {
		if rival == "" && a.hello != nil {
			rival = e.rivalOf(a)
		}
		switch {
		case a.hello == nil:
		case a.hello.Refused != "":
			e.logRefusal(a)
		case a.hello.GetNode().GetId() != e.self.Id: // --join may list this node too
			answers = append(answers, a)
		}
	}
	return answers, rival
}

// noteAnswer learns from an answer which nodes exist, and where.
func (e *Enlistment) noteAnswer(a helloAnswer) {
	ours := e.ClusterID()
	switch {
	case a.hello.Fresh && ours == "":
		if sameTiming(a.hello.Timing, e.cfg.Timing) {
			e.noteFreshNode(a.hello.Node, a.hello.Seen)
		} else {
			e.logger.Warn("a founding node has other timing; it must be equal everywhere", "node", a.hello.Node.GetName())
		}
	case ours != "" && a.hello.ClusterId == ours:
		e.book.learn(a.hello.Node)
		for _, n := range a.hello.Nodes {
			e.book.learnSecondHand(n)
		}
	}
}

func (e *Enlistment) ownHello() *wirepb.HelloRequest {
	cluster, timing := e.ClusterID(), e.cfg.Timing
	// A member sends the timeouts that its flags have set, which the status needs. That is safe, because no release compares the
	// timeouts in a member's Hello.
	if cluster != "" {
		timing = e.cfg.GivenTiming
	}
	return &wirepb.HelloRequest{ClusterId: cluster, Node: e.self, Timing: timingOf(timing), Seen: e.seenIDs()}
}

// noteFreshNode records a fresh node, and the ids that it sees. If sees is nil, the node's earlier list stays.
func (e *Enlistment) noteFreshNode(n *boardpb.Node, sees []string) {
	// Nodes that have come early to join would otherwise count as further founders, and nobody would ever begin.
	if foundsAlone := e.cfg.BootstrapExpect == 1 && len(e.cfg.Join) == 0; foundsAlone {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.seen[n.Id]; s != nil && sees == nil {
		sees = s.sees
	}
	if len(e.seen) < maxJoinTargets || e.seen[n.Id] != nil {
		e.seen[n.Id] = &sighting{node: n, at: time.Now(), sees: sees}
	}
}

// seenIDs are the fresh nodes heard of lately and this one, sorted.
func (e *Enlistment) seenIDs() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	ids := []string{e.self.Id}
	for id, s := range e.seen {
		if time.Since(s.at) > seenFor {
			delete(e.seen, id)
			continue
		}
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

func (e *Enlistment) seenNames() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	names := []string{e.self.Name}
	for _, s := range e.seen {
		names = append(names, s.node.Name)
	}
	slices.Sort(names)
	return names
}

// peer returns a client for an address. The connection stays open until HangUp.
func (e *Enlistment) peer(addr string) (wirepb.PeerClient, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil, errors.New("this node is stopping")
	}
	conn := e.conns[addr]
	if conn == nil {
		var err error
		var options []grpc.DialOption
		if host := e.named[addr]; host != "" {
			options = append(options, grpc.WithAuthority(host)) // the certificate holds this name, and not the address
		}
		if conn, err = e.wire.Peer(addr, options...); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
		e.conns[addr] = conn
	}
	return wirepb.NewPeerClient(conn), nil
}

// HangUp closes the connections that the method peer has made. With forGood, no new ones can be made afterwards.
func (e *Enlistment) HangUp(forGood bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = e.closed || forGood
	for addr, conn := range e.conns {
		conn.Close()
		delete(e.conns, addr)
	}
}

func timingOf(t node.Timing) *wirepb.Timing {
	return &wirepb.Timing{HeartbeatMs: t.Heartbeat.Milliseconds(), ElectionMs: t.Election.Milliseconds(), LeaseMs: t.Lease.Milliseconds()}
}

// sameTiming compares what another node runs with to our own (RAFT P34).
func sameTiming(theirs *wirepb.Timing, ours node.Timing) bool {
	t := timingOf(ours)
	return theirs.GetHeartbeatMs() == t.HeartbeatMs && theirs.GetElectionMs() == t.ElectionMs && theirs.GetLeaseMs() == t.LeaseMs
}
