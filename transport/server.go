package transport

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/planted"
	"raftboard/node"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

const (
	minClientPing = 10 * time.Second // a client that pings more often is cut off
	serverPing    = 20 * time.Second // how the server notices clients that are gone
	connAge       = 30 * time.Minute
	connAgeGrace  = streamAge + 5*time.Minute // streams end by themselves before
)

// Server is one running node with its faces, from Start to Stop.
type Server struct {
	cfg     Config
	service *service
	dir     *node.Dir
	book    *addressBook
	links   *peerLinks
	wire    *wire
	enlist  *enlistment

	grpcListener, raftListener, adminListener net.Listener
	grpcServer                                *grpc.Server
	health                                    *health.Server
	stopAdmin                                 func()
	httpListener                              net.Listener
	http                                      *httpPort // nil without an HTTP address

	ctx     context.Context // of everything that runs beside calls; ends with stop
	stop    context.CancelFunc
	running sync.WaitGroup
	serving sync.WaitGroup

	stopping atomic.Bool
	stopped  chan struct{} // closed when everything has ended
	failure  chan error    // why the node below stopped by itself; holds one
	endErr   error         // set before stopped is closed
}

// Start opens the data directory and the listeners and returns when they are up. A node of
// a cluster is open by then; a fresh one founds or joins one in the background, and its
// log says what it waits for. The error is a *ConfigError or a *node.DirError where the
// caller can do something about it.
func Start(ctx context.Context, cfg Config) (_ *Server, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Network = cfg.Network.withDefaults()
	if cfg.OpenStores == nil {
		cfg.OpenStores = node.OpenStores
	}
	s := &Server{cfg: cfg, stopped: make(chan struct{}), failure: make(chan error, 1), stopAdmin: func() {}}
	s.ctx, s.stop = context.WithCancel(context.Background())
	defer func() {
		if err != nil {
			err = errors.Join(err, s.closeAll(ctx))
		}
	}()
	if s.wire, err = openWire(&s.cfg); err != nil {
		return nil, err
	}
	if err := s.listen(); err != nil {
		return nil, err
	}
	s.dir, err = node.OpenDir(cfg.DataDir, node.Want{NodeName: cfg.Name, ClusterName: cfg.ClusterName, LogStore: cfg.LogStore, Timing: cfg.Timing})
	if err != nil {
		return nil, err
	}
	if err := s.assemble(); err != nil {
		return nil, err
	}
	s.serving.Go(func() { s.grpcServer.Serve(s.grpcListener) }) // who starts at the same time gets an answer
	if s.httpListener != nil {
		s.serveHTTP()
	}
	if s.enlist.clusterID() != "" {
		if err := s.enlist.claim(ctx); err != nil {
			return nil, err
		}
		s.showHealth() // a large state takes a while to restore: alive, and not ready
		if err := s.openNode(); err != nil {
			return nil, err
		}
	} else {
		s.showHealth()
	}
	s.serve()
	return s, nil
}

// listen opens the ports first: one that is busy is named, and nothing else was touched.
func (s *Server) listen() error {
	for _, l := range []struct {
		setting, addr string
		listener      *net.Listener
	}{
		{"grpc-addr", s.cfg.GRPCAddr, &s.grpcListener},
		{"raft-addr", s.cfg.RaftAddr, &s.raftListener},
		{"admin-addr", s.cfg.AdminAddr, &s.adminListener},
		{"http-addr", s.cfg.HTTPAddr, &s.httpListener},
	} {
		if l.addr == "" {
			continue
		}
		listener, err := s.openPort(l.setting, l.addr)
		if err != nil {
			return err
		}
		*l.listener = listener
	}
	return nil
}

// assemble makes the parts and ties them together.
func (s *Server) assemble() (err error) {
	cfg, identity := &s.cfg, s.dir.Identity()
	self := &boardpb.Node{
		Id: identity.NodeID, Name: identity.NodeName, Version: cfg.Version, MaxLevel: cmp.Or(cfg.MaxFeatureLevel, fsm.MaxLevel),
		GrpcAddr: s.wire.advertised(cfg.AdvertiseGRPC, cfg.GRPCAddr, s.grpcListener),
		RaftAddr: s.wire.advertised(cfg.AdvertiseRaft, cfg.RaftAddr, s.raftListener),
	}
	cfg.warnOfLocalRaftPort()
	s.wire.named(self.GrpcAddr, self.RaftAddr)
	s.book = openAddressBook(filepath.Join(cfg.DataDir, node.AddressBookFile), cfg.Logger.Named("addresses"))
	s.enlist = newEnlistment(cfg, self, s.dir, s.book, s.wire)
	s.links = newPeerLinks(self.Id, s.enlist.clusterID, s.book, s.wire)
	s.service = &service{
		self: self, auth: cfg.Auth, rolesByName: cfg.RolesByName, exposed: cfg.exposed(), dataDir: cfg.DataDir, started: time.Now(),
		limits: cfg.Limits, logger: cfg.Logger.Named("service"), book: s.book, forward: newForwarder(s.links),
		wire: s.wire, identity: func() (string, string) { i := s.dir.Identity(); return i.ClusterID, i.ClusterName },
		waiting:   s.enlist.waiting,
		inFlight:  newGate("calls in flight", cfg.Limits.InFlight),
		sessions:  newGate("session streams", cfg.Limits.Sessions),
		watchers:  newGate("watchers", cfg.Limits.Watchers),
		together:  newGate("watchers that go on together", cfg.Limits.Watchers),
		shared:    newGate("streams of such watchers", cfg.Limits.Watchers),
		exports:   newGate("exports", maxExports),
		strangers: newGate("calls without a credential that it knows", maxStrangers),
		paces:     newPaces(cfg.Limits.CallsPerSecond),
		receipts:  newReceipts(), hooks: cfg.Hooks,
		held: newHeldCalls(), heldGate: newGate("claims that wait", maxHeld),
		leaving: make(chan struct{}), draining: make(chan struct{}), finished: make(chan struct{}),
	}
	if s.service.metrics, err = metrics.New(cfg.Metrics, cfg.Version, s.service.now); err != nil {
		return err
	}
	if cfg.exposed() {
		cfg.Logger.Warn("authentication is off and this node listens on the network: whoever reaches it may state any name",
			"grpc", s.GRPCAddr(), "raft", self.RaftAddr)
	}
	s.grpcServer = grpc.NewServer(
		grpc.MaxRecvMsgSize(maxMessageBytes), grpc.MaxSendMsgSize(maxMessageBytes), grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.InTapHandle(s.service.atTheDoor), grpc.MaxConcurrentStreams(cfg.Limits.streams()),
		grpc.Creds(s.wire.grpcPort()), grpc.ForceServerCodecV2(readyCodec{encoding.GetCodecV2("proto")}),
		grpc.ChainUnaryInterceptor(s.service.recoverUnary, s.wire.admitUnary),
		grpc.ChainStreamInterceptor(s.service.recoverStream, s.wire.admitStream, s.service.drainLibraryStreams),
		grpc.ConnectionTimeout(handshakeTimeout), // even Stop waits for a silent connection, by default for two minutes
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minClientPing, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			Time: serverPing, Timeout: peerPingWait, MaxConnectionAge: connAge, MaxConnectionAgeGrace: connAgeGrace,
		}),
	)
	s.enlist.links, s.enlist.nodeByID = s.links, s.service.nodeByID
	s.health = health.NewServer()
	wirepb.RegisterBoardServer(s.grpcServer, boardFace{service: s.service})
	wirepb.RegisterClusterServer(s.grpcServer, clusterFace{service: s.service})
	wirepb.RegisterPeerServer(s.grpcServer, &peerFace{service: s.service, enlist: s.enlist})
	healthpb.RegisterHealthServer(s.grpcServer, s.health)
	reflection.Register(s.grpcServer)
	return nil
}

// showHealth answers probes from now on.
func (s *Server) showHealth() {
	if s.adminListener != nil {
		s.stopAdmin = s.service.serveAdmin(s.adminListener)
	}
	s.running.Go(func() { s.service.watchHealth(s.ctx, s.health) })
	if s.wire.files != nil {
		s.running.Go(func() { s.wire.keep(s.ctx) })
	}
}

// serve starts what runs beside the answers to calls.
func (s *Server) serve() {
	s.running.Go(func() {
		if err := s.belong(); err != nil && s.ctx.Err() == nil {
			s.fail(err)
		}
	})
}

// belong makes this node a member, if it is none yet, and keeps its relations with the
// others until the server stops.
func (s *Server) belong() error {
	fresh := s.service.node.Load() == nil
	if fresh {
		if err := s.enlist.run(s.ctx); err != nil {
			return err
		}
		if err := s.openNode(); err != nil {
			return err
		}
	}
	if err := s.noteLateFounder(fresh); err != nil {
		return err
	}
	n := s.service.node.Load()
	s.running.Go(func() { s.enlist.followRecord(s.ctx, n) })
	s.running.Go(func() { s.followLeader(n) })
	s.running.Go(func() { s.service.receipts.run(s.ctx, s.service.proposeReceipts) })
	if planted.Bug("M21") { // the bug: a leader's own timer, of which the log knows nothing
		s.running.Go(func() { s.timeLeases(n) })
	}
	return s.enlist.keepAnnounced(s.ctx, n)
}

// followLeader ends what is out to a leader that is one no more (RAFT P33).
func (s *Server) followLeader(n *node.Node) {
	for {
		changed := n.LeaderChanged()
		s.service.forward.heard(n.Leader())
		select {
		case <-changed:
		case <-s.ctx.Done():
			return
		}
	}
}

// openNode opens the Raft member of this directory. The founder of a cluster writes its
// first entry here; for everybody else that is a no-op.
func (s *Server) openNode() error {
	stores, err := s.cfg.OpenStores(s.dir, s.cfg.Logger.Named("stores"))
	if err != nil {
		return err
	}
	identity, self := s.dir.Identity(), s.service.self
	s.book.learn(self) // a copy of this directory asks here whether we live
	layer := newStreamLayer(streamLayerConfig{
		id: self.Id, listener: s.raftListener, dial: s.wire.dialRaft, take: s.wire.takeRaft, book: s.book,
		hello:  func() *wirepb.HelloRequest { return &wirepb.HelloRequest{ClusterId: identity.ClusterID, Node: self} },
		admit:  s.enlist.admit(s.ctx, s.service.node.Load),
		logger: s.cfg.Logger.Named("raft-port"), lost: s.service.lost,
	})
	s.service.layer = layer
	tr := node.NewTransport(layer, s.cfg.Logger.Named("raft-net"))
	intent, founder, err := s.enlist.founder()
	if err == nil && founder {
		err = node.Bootstrap(self.Id, stores, intent)
	}
	if err != nil {
		return errors.Join(err, tr.Close(), closeStores(stores))
	}
	n, err := node.Open(node.Config{
		ID: self.Id, Name: self.Name, ClusterID: identity.ClusterID, ClusterName: identity.ClusterName,
		Version: s.cfg.Version, GRPCAddr: self.GrpcAddr, RaftAddr: self.RaftAddr,
		Logger: s.cfg.Logger.Named("node"), Timing: s.cfg.Timing, Founders: intent.Nodes(),
		SnapshotThreshold: s.cfg.SnapshotThreshold, TrailingLogs: s.cfg.TrailingLogs, SnapshotInterval: s.cfg.SnapshotInterval,
		StoreTimeout: s.cfg.StoreTimeout, MinFree: s.cfg.MinFree, MaxLevel: self.MaxLevel, PeerLevel: s.enlist.peerLevel, PeerReady: s.links.ready,
		Peers: askPeers{s.links, s.service.orphan}, Clock: s.cfg.Clock, Trace: s.cfg.Trace, Served: s.service.held.served, Roles: s.cfg.Roles, Die: s.fail,
		Applied: s.service.metrics.Applied, Stored: s.service.metrics.Stored, Progress: s.service.reading,
	}, tr, stores)
	if err != nil {
		return err
	}
	s.service.node.Store(n)
	s.running.Go(func() { s.service.bells.run(s.ctx, n) })
	return nil
}

func closeStores(s node.Stores) error {
	if s.Close == nil {
		return nil
	}
	return s.Close()
}

// GRPCAddr is where clients connect, RaftAddr and AdminAddr the other two ports; AdminAddr
// is "" without an admin port.
func (s *Server) GRPCAddr() string { return s.grpcListener.Addr().String() }
func (s *Server) RaftAddr() string { return s.raftListener.Addr().String() }
func (s *Server) AdminAddr() string {
	if s.adminListener == nil {
		return ""
	}
	return s.adminListener.Addr().String()
}

// NodeID is the id of this node, which is also its Raft address.
func (s *Server) NodeID() string { return s.service.self.Id }

// Ready answers nil when this node may be given calls, or why not.
func (s *Server) Ready() error { return s.service.ready() }

// Reload reads the certificate files now instead of within seconds. It says in the log what came of it.
func (s *Server) Reload() {
	if s.wire.files != nil {
		s.wire.reloaded(s.wire.files.Reload())
	}
}

// Node is the Raft member below; nil until this node belongs to a cluster.
func (s *Server) Node() *node.Node { return s.service.node.Load() }

// exposed says whether strangers can reach this node although nobody is authenticated.
func (c *Config) exposed() bool {
	if c.Auth != AuthOff {
		return false
	}
	for _, addr := range []string{c.GRPCAddr, c.RaftAddr, c.AdminAddr, c.HTTPAddr} {
		if host, _, err := net.SplitHostPort(addr); err == nil && !loopback(host) {
			return true
		}
	}
	return false
}
