package transport

import (
	"cmp"
	"path/filepath"
	"time"

	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// assembleMember makes the parts that relate this node to the others.
func (s *Server) assembleMember() {
	cfg, identity := &s.cfg, s.dir.Identity()
	self := &boardpb.Node{
		Id: identity.NodeID, Name: identity.NodeName, Version: cfg.Version, MaxLevel: cmp.Or(cfg.MaxFeatureLevel, fsm.MaxLevel),
		GrpcAddr: s.wire.advertised(cfg.AdvertiseGRPC, cfg.GRPCAddr, s.grpcListener),
		RaftAddr: s.wire.advertised(cfg.AdvertiseRaft, cfg.RaftAddr, s.raftListener),
	}
	cfg.warnOfLocalRaftPort()
	s.wire.named(self.GrpcAddr, self.RaftAddr)
	book := openAddressBook(filepath.Join(cfg.DataDir, node.AddressBookFile), cfg.Logger.Named("addresses"))
	s.member = &localMember{self: self, book: book,
		identity: func() (string, string) { i := s.dir.Identity(); return i.ClusterID, i.ClusterName },
		leaving:  make(chan struct{}), draining: make(chan struct{}), finished: make(chan struct{})}
	s.enlist = newEnlistment(joinConfig{Join: cfg.Join, BootstrapExpect: cfg.BootstrapExpect, Nonvoter: cfg.Nonvoter,
		ClusterName: cfg.ClusterName, Timing: cfg.Timing, Logger: cfg.Logger}, s.member, s.dir, book, s.wire)
	s.member.waiting = s.enlist.waiting
	s.forward = newForwarder(s.enlist.links)
}

// assembleAPI makes the parts that answer calls.
func (s *Server) assembleAPI() (err error) {
	cfg, logger := &s.cfg, s.cfg.Logger.Named("service")
	inFlight := newGate("calls in flight", cfg.Limits.InFlight)
	sessions := newGate("session streams", cfg.Limits.Sessions)
	watchers := newGate("watchers", cfg.Limits.Watchers)
	together := newGate("watchers that go on together", cfg.Limits.Watchers)
	shared := newGate("streams of such watchers", cfg.Limits.Watchers)
	paces := newPaces(cfg.Limits.CallsPerSecond)
	load := func() (_, _ int64, refused uint64) {
		for _, g := range []*gate{watchers, together, shared, sessions, inFlight} {
			refused += g.refused.Load()
		}
		return sessions.inside.Load(), watchers.inside.Load() + together.inside.Load(), refused
	}
	s.monitor = &monitor{member: s.member, links: s.enlist.links, wire: s.wire, load: load,
		exposed: cfg.exposed(), dataDir: cfg.DataDir, started: time.Now()}
	if s.metrics, err = metrics.New(cfg.Metrics, cfg.Version, s.monitor.now); err != nil {
		return err
	}
	if cfg.exposed() {
		cfg.Logger.Warn("authentication is off and this node listens on the network: whoever reaches it may state any name",
			"grpc", s.GRPCAddr(), "raft", s.member.self.RaftAddr)
	}

	callers := &authenticator{off: cfg.Auth == AuthOff, rolesByName: cfg.RolesByName, member: s.member, metrics: s.metrics,
		strangers: newGate("calls without a credential that it knows", maxStrangers)}
	s.service = newService(s.member, s.forward, cfg.Hooks.forService(), inFlight, s.metrics, logger)
	s.watches = &hub{member: s.member, service: s.service, metrics: s.metrics, watchers: watchers, together: together, shared: shared}
	cluster := &clusterFace{member: s.member, auth: callers, service: s.service, monitor: s.monitor, links: s.enlist.links, logger: logger}

	s.grpcServer, s.health = newGRPCServer(s.wire, s.member, callers, s.service, cfg.Limits.streams()), health.NewServer()
	wirepb.RegisterBoardServer(s.grpcServer, &boardFace{member: s.member, auth: callers, service: s.service, hub: s.watches,
		forward: s.forward, paces: paces, sessions: sessions, perSession: cfg.Limits.InFlightPerSession, metrics: s.metrics, logger: logger})
	wirepb.RegisterClusterServer(s.grpcServer, cluster)
	wirepb.RegisterPeerServer(s.grpcServer, &peerFace{peerHandler: s.enlist.handler(), member: s.member, service: s.service,
		monitor: s.monitor, metrics: s.metrics})
	healthpb.RegisterHealthServer(s.grpcServer, s.health)
	reflection.Register(s.grpcServer)
	if s.httpListener != nil {
		s.http = &httpPort{member: s.member, auth: callers, service: s.service, watches: s.watches, cluster: cluster,
			paces: paces, wire: s.wire, metrics: s.metrics, logger: cfg.Logger, hosts: cfg.httpHosts()}
	}
	return nil
}
