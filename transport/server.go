package transport

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"

	"raftboard/internal/testing/planted"
	"raftboard/node"
	"raftboard/transport/internal/enroll"
	"raftboard/transport/internal/httpport"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/monitor"
	"raftboard/transport/internal/peer"
	"raftboard/transport/internal/service"
	"raftboard/transport/internal/watch"
	"raftboard/transport/internal/wire"
	"raftboard/transport/metrics"
)

// Server is one running node with its faces, from Start to Stop.
type Server struct {
	cfg     Config
	service *service.Service
	dir     *node.Dir
	member  *member.Local
	watches *watch.Hub
	monitor *monitor.Monitor
	metrics *metrics.Metrics
	forward *peer.Forwarder
	wire    *wire.Wire
	enlist  *peer.Enlistment
	renewer *enroll.Renewer // nil unless this node issues its own certificate

	fingerprint  string // of dir
	hasDevTokens bool   // see finishAdoption

	grpcListener, raftListener, adminListener net.Listener
	grpcServer                                *grpc.Server
	health                                    *health.Server
	stopAdmin                                 func()
	httpListener                              net.Listener
	http                                      *httpport.Port // nil without an HTTP address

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
	s.dir, err = node.OpenDir(cfg.DataDir, node.Want{NodeName: cfg.Name, ClusterName: cfg.ClusterName, LogStore: cfg.LogStore, Timing: cfg.statedTiming(),
		MayRename: cfg.Enrollment.JoinString != ""})
	if err != nil {
		return nil, err
	}
	if s.fingerprint, err = s.dir.Fingerprint(); err != nil {
		return nil, err
	}
	if cfg.ManagesCertificates() {
		if err := s.enroll(ctx); err != nil {
			return nil, err
		}
	}
	s.assembleMember()
	if s.wire.Files != nil {
		if err := s.writeLocalAccess(); err != nil { // a full disk must not keep the node from starting
			cfg.Logger.Warn("commands on this machine may not find this node by --data-dir", "error", err)
		}
	}
	if err := s.assembleAPI(); err != nil {
		return nil, err
	}
	if s.monitor.Backups, err = s.cfg.prepareBackups(s.enlist.ClusterID() != "", s.fingerprint); err != nil {
		return nil, err
	}
	if !s.hasDevTokens {
		s.answerCalls() // who starts at the same time gets an answer
	}
	if s.enlist.ClusterID() != "" {
		if err := s.enlist.Claim(ctx); err != nil {
			return nil, err
		}
		s.showHealth() // a large state takes a while to restore: alive, and not ready
		if err := s.openNode(); err != nil {
			return nil, err
		}
	} else {
		s.showHealth()
	}
	if s.hasDevTokens {
		if err := s.finishAdoption(ctx); err != nil {
			return nil, err
		}
		s.answerCalls()
	}
	s.serve()
	return s, nil
}

func (s *Server) answerCalls() {
	s.serving.Go(func() { _ = s.grpcServer.Serve(s.grpcListener) }) // it ends when the server stops
	if s.httpListener != nil {
		s.serveHTTP()
	}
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

func (s *Server) serveHTTP() {
	serve := s.http.Open(s.ctx, s.httpListener, s.cfg.Gateway)
	s.serving.Go(func() {
		if err := serve(); !errors.Is(err, http.ErrServerClosed) {
			s.portFailed("http-addr", err)
		}
	})
}

// showHealth answers probes from now on.
func (s *Server) showHealth() {
	if s.adminListener != nil {
		s.stopAdmin = monitor.ServeAdmin(s.adminListener, s.AdminHandler())
	}
	s.running.Go(func() { s.monitor.WatchHealth(s.ctx, s.health) })
	if s.wire.Files != nil {
		s.running.Go(func() { s.wire.Keep(s.ctx) })
	}
	if s.renewer != nil {
		s.running.Go(func() { s.renewer.Run(s.ctx, s.Reload) })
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
	fresh := s.member.Node.Load() == nil
	if fresh {
		if err := s.enlist.Run(s.ctx); err != nil {
			return err
		}
		if err := s.openNode(); err != nil {
			return err
		}
	}
	if err := s.noteLateFounder(fresh); err != nil {
		return err
	}
	n := s.member.Node.Load()
	s.running.Go(func() { s.enlist.FollowRecord(s.ctx, n) })
	s.running.Go(func() { s.enlist.KeepURLRecorded(s.ctx, n) })
	s.running.Go(func() { s.followLeader(n) })
	s.running.Go(func() { s.service.RunReceipts(s.ctx) })
	s.running.Go(func() { s.service.Indexes.Run(s.ctx, n.View) })
	s.running.Go(func() { s.takeBackups(n) })
	s.running.Go(func() { s.monitor.WatchScrubs(s.ctx, n) })
	s.running.Go(func() { s.monitor.Attachments.Run(s.ctx) })
	if planted.Bug("M21") { // the bug: a leader's own timer, of which the log knows nothing
		s.running.Go(func() { s.timeLeases(n) })
	}
	return s.enlist.KeepAnnounced(s.ctx, n)
}

// noteLateFounder remembers that this node was told to found a cluster, but has joined one that
// others founded. That is right for a replacement, and a mistake if it adds a voter.
func (s *Server) noteLateFounder(justJoined bool) error {
	_, founded, err := s.dir.Intent()
	if err != nil || founded || s.cfg.BootstrapExpect == 0 {
		return err
	}
	s.monitor.ExpectedVoters.Store(int64(s.cfg.BootstrapExpect))
	if justJoined {
		s.cfg.Logger.Warn("this node was started with --bootstrap-expect, but the cluster already exists: it has joined as a new member",
			"hint", monitor.SurplusHint(s.member.Self.Name))
	}
	return nil
}

// followLeader ends what is out to a leader that is one no more (RAFT P33).
func (s *Server) followLeader(n *node.Node) {
	for {
		changed := n.LeaderChanged()
		s.forward.Heard(n.Leader())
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
	identity, self := s.dir.Identity(), s.member.Self
	tr := node.NewTransport(s.enlist.OpenRaftPort(s.ctx, s.raftListener), s.cfg.Logger.Named("raft-net"))
	intent, founder, err := s.enlist.Founder()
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
		StoreTimeout: s.cfg.StoreTimeout, MinFree: s.cfg.MinFree, MaxLevel: self.MaxLevel, PeerLevel: s.enlist.PeerLevel, PeerReady: s.enlist.Links.Ready,
		Peers: s.enlist.Peers(), Clock: s.cfg.Clock, Trace: s.cfg.Trace, Served: s.service.Served, Roles: s.cfg.Roles, Die: s.fail,
		Applied: s.metrics.Applied, Stored: s.metrics.Stored, Progress: s.member.Reading, CapacityOf: s.capacityOf(),
		ScrubSteps: []node.ScrubStep{s.scrubIndexes},
	}, tr, stores)
	if err != nil {
		return err
	}
	s.member.Node.Store(n)
	s.running.Go(func() { s.watches.Run(s.ctx, n) })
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

// HTTPAddr is where the node serves HTTP and MCP, or "" if it does not.
func (s *Server) HTTPAddr() string {
	if s.httpListener == nil {
		return ""
	}
	return s.httpListener.Addr().String()
}

// AdvertisedAddr is the gRPC address that other nodes and clients are told.
func (s *Server) AdvertisedAddr() string { return s.member.Self.GrpcAddr }

// NodeID is the id of this node, which is also its Raft address.
func (s *Server) NodeID() string { return s.member.Self.Id }

// Ready answers nil when this node may be given calls, or why not.
func (s *Server) Ready() error { return s.member.Ready() }

// Reload reads the certificate files now instead of within seconds. It says in the log what came of it.
func (s *Server) Reload() {
	if s.wire.Files != nil {
		s.wire.Reloaded(s.wire.Files.Reload())
	}
}

// Node is the Raft member below; nil until this node belongs to a cluster.
func (s *Server) Node() *node.Node { return s.member.Node.Load() }

// exposed says whether strangers can reach this node although nobody is authenticated.
func (c *Config) exposed() bool {
	if c.Auth != AuthOff {
		return false
	}
	for _, addr := range []string{c.GRPCAddr, c.RaftAddr, c.AdminAddr, c.HTTPAddr} {
		if host, _, err := net.SplitHostPort(addr); err == nil && !wire.Loopback(host) {
			return true
		}
	}
	return false
}

// AdminHandler is what the admin port serves.
func (s *Server) AdminHandler() http.Handler { return s.monitor.AdminHandler(s.metrics.Handler()) }
