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
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/grpcapi"
	"raftboard/transport/internal/httpport"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/monitor"
	"raftboard/transport/internal/peer"
	"raftboard/transport/internal/service"
	"raftboard/transport/internal/watch"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// assembleMember makes the parts that relate this node to the others.
func (s *Server) assembleMember() {
	cfg, identity := &s.cfg, s.dir.Identity()
	self := &boardpb.Node{
		Id: identity.NodeID, Name: identity.NodeName, Version: cfg.Version, MaxLevel: cmp.Or(cfg.MaxFeatureLevel, fsm.MaxLevel),
		GrpcAddr: s.wire.Advertised(cfg.AdvertiseGRPC, cfg.GRPCAddr, s.grpcListener),
		RaftAddr: s.wire.Advertised(cfg.AdvertiseRaft, cfg.RaftAddr, s.raftListener),
	}
	cfg.warnOfLocalRaftPort()
	s.wire.Named(self.GrpcAddr, self.RaftAddr)
	book := peer.OpenAddressBook(filepath.Join(cfg.DataDir, node.AddressBookFile), cfg.Logger.Named("addresses"))
	s.member = &member.Local{Self: self, URL: s.advertisedURL(self.GrpcAddr), Book: book,
		Identity: func() (string, string) { i := s.dir.Identity(); return i.ClusterID, i.ClusterName },
		Leaving:  make(chan struct{}), Draining: make(chan struct{}), Finished: make(chan struct{})}
	s.enlist = peer.NewEnlistment(peer.Config{Join: cfg.Join, BootstrapExpect: cfg.BootstrapExpect, Nonvoter: cfg.Nonvoter,
		Invited: cfg.Enrollment.JoinString != "", ClusterName: cfg.ClusterName, Timing: cfg.statedTiming(), GivenTiming: cfg.Timing,
		Dial: cfg.Network.Dial, Logger: cfg.Logger}, s.member, s.dir, book, s.wire)
	s.member.Waiting = s.enlist.Waiting
	s.forward = peer.NewForwarder(s.enlist.Links)
}

// assembleAPI makes the parts that answer calls.
func (s *Server) assembleAPI() (err error) {
	cfg, logger := &s.cfg, s.cfg.Logger.Named("service")
	inFlight := limits.NewGate("calls in flight", cfg.Limits.InFlight)
	sessions := limits.NewGate("session streams", cfg.Limits.Sessions)
	watchers := limits.NewGate("watchers", cfg.Limits.Watchers)
	// Several watchers can share one stream. The next two gates count those watchers, and the streams that they share.
	together := limits.NewGate("watchers that go on together", cfg.Limits.Watchers)
	shared := limits.NewGate("streams of such watchers", cfg.Limits.Watchers)
	paces := limits.NewPaces(cfg.Limits.CallsPerSecond)
	load := func() (openSessions, openWatchers int64, refused uint64) {
		for _, g := range []*limits.Gate{watchers, together, shared, sessions, inFlight} {
			refused += g.Refused.Load()
		}
		return sessions.Inside.Load(), watchers.Inside.Load() + together.Inside.Load(), refused
	}
	s.monitor = &monitor.Monitor{Member: s.member, Links: s.enlist.Links, Wire: s.wire, Load: load, Timing: cfg.Timing,
		Exposed: cfg.exposed(), DataDir: cfg.DataDir, Memory: cfg.Memory, HTTPURL: s.httpURL(), Started: time.Now(), Indexes: s.newIndexes()}
	if s.metrics, err = metrics.New(cfg.Metrics, cfg.Version, s.monitor.Now); err != nil {
		return err
	}
	if cfg.exposed() {
		cfg.Logger.Warn("authentication is off and this node listens on the network: whoever reaches it may state any name",
			"grpc", s.GRPCAddr(), "raft", s.member.Self.RaftAddr)
	}

	callers := &auth.Authenticator{Off: cfg.Auth == AuthOff, RolesByName: cfg.RolesByName, Member: s.member, Metrics: s.metrics,
		Strangers: limits.NewGate("calls without a credential that it knows", auth.MaxStrangers)}
	s.service = service.New(s.member, s.forward, cfg.Hooks.forService(), inFlight, s.metrics, logger)
	s.watches = &watch.Hub{Member: s.member, Service: s.service, Metrics: s.metrics, Watchers: watchers, Together: together, Shared: shared}
	s.service.Bells = s.watches
	s.service.Indexes = s.monitor.Indexes
	s.service.AnyKey = cfg.AnyKey
	s.watches.AnyKey = cfg.AnyKey != nil
	s.service.Indexes.Survives = s.service.Survives
	if err := s.assembleAttachments(); err != nil {
		return err
	}
	cluster := &grpcapi.ClusterFace{Member: s.member, Auth: callers, Service: s.service, Monitor: s.monitor, Links: s.enlist.Links, Logger: logger,
		Attachments: s.monitor.Attachments}

	s.grpcServer = grpcapi.NewServer(s.wire, s.member, callers, s.service, cfg.Limits.streams())
	s.health = health.NewServer()
	boards := &grpcapi.BoardFace{Member: s.member, Auth: callers, Service: s.service, Hub: s.watches,
		Forward: s.forward, Paces: paces, Sessions: sessions, PerSession: cfg.Limits.InFlightPerSession, Metrics: s.metrics, Logger: logger}
	wirepb.RegisterBoardServer(s.grpcServer, boards)
	wirepb.RegisterAttachmentsServer(s.grpcServer, &grpcapi.AttachmentsFace{Board: boards, Attachments: s.monitor.Attachments})
	wirepb.RegisterClusterServer(s.grpcServer, cluster)
	wirepb.RegisterPeerServer(s.grpcServer, &grpcapi.PeerFace{Handler: s.enlist.Handler(), Member: s.member, Service: s.service,
		Monitor: s.monitor, Metrics: s.metrics, Attachments: s.monitor.Attachments})
	s.assembleEnrollment(cluster, callers)
	healthpb.RegisterHealthServer(s.grpcServer, s.health)
	reflection.Register(s.grpcServer)
	if s.httpListener != nil {
		s.http = &httpport.Port{Member: s.member, Auth: callers, Service: s.service, Watches: s.watches, Cluster: cluster, Attachments: s.monitor.Attachments,
			Paces: paces, Wire: s.wire, Metrics: s.metrics, Logger: cfg.Logger, Hosts: cfg.httpHosts(), Proxies: cfg.HTTPHosts}
	}
	return nil
}
