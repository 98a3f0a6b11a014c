package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"raftboard/internal/invite"
	"raftboard/node"
	"raftboard/transport/certs"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/enroll"
	"raftboard/transport/internal/grpcapi"
	"raftboard/transport/internal/wire"
	wirepb "raftboard/transport/pb"
)

// The life of a certificate that a node issues to itself.
const (
	DefaultCertTTL = 90 * 24 * time.Hour
	MinCertTTL     = time.Minute
)

// ErrClusterUnreachable is wrapped by the error of a Start whose join string found no cluster that could answer.
var ErrClusterUnreachable = invite.ErrUnreachable

// Enrollment makes a node manage its own certificates, in place of Config.TLS. Once its data directory holds an
// authority, Init and JoinString change nothing.
type Enrollment struct {
	Init       bool          // found a cluster with a new certificate authority
	JoinString string        // join the cluster that made this string
	CertTTL    time.Duration // 0 is DefaultCertTTL
	CertHosts  []string      // further names and addresses for the certificate
}

// ManagesCertificates tells whether the node issues its own certificates, because it is told to or did so before.
func (c *Config) ManagesCertificates() bool {
	return c.Enrollment.Init || c.Enrollment.JoinString != "" || c.TLS == (certs.Paths{}) && c.Auth == AuthToken && HoldsAuthority(c.DataDir)
}

// HoldsAuthority tells whether a data directory has the key of its cluster's certificate authority.
func HoldsAuthority(dataDir string) bool {
	return dataDir != "" && enroll.Store(dataDir).HasAuthority()
}

func (c *Config) validateEnrollment() error {
	e, flag := c.Enrollment, "join"
	if e.Init {
		flag = "init"
	}
	switch {
	case !c.ManagesCertificates() && (e.CertTTL != 0 || len(e.CertHosts) > 0):
		return &ConfigError{"cert-ttl", "it and --cert-host are for a node that issues its own certificate", "leave them out, or found the cluster with --init"}
	case e.CertTTL != 0 && e.CertTTL < MinCertTTL:
		return &ConfigError{"cert-ttl", fmt.Sprintf("%v leaves too little time to renew", e.CertTTL), "give 1m or more"}
	case !e.Init && e.JoinString == "":
	case e.Init && (e.JoinString != "" || len(c.Join) > 0):
		return &ConfigError{flag, "it founds a new cluster, and --join names an existing one", "give --init on the first node only; also look at RAFTBOARD_INIT and RAFTBOARD_JOIN"}
	case c.TLS != (certs.Paths{}):
		return &ConfigError{flag, "the node would issue its own certificate, and the --tls flags give it another",
			"leave out --tls-cert, --tls-key and --tls-ca; with your own authority, use --bootstrap-expect and --join HOST:PORT"}
	case c.Auth == AuthOff:
		return &ConfigError{flag, "such a cluster checks tokens, and --auth is off", "leave out --auth off, or remove RAFTBOARD_AUTH"}
	case c.BootstrapExpect != 0:
		return &ConfigError{flag, "one node founds such a cluster, and the others join it", "leave out --bootstrap-expect, or remove RAFTBOARD_BOOTSTRAP_EXPECT"}
	case e.Init && c.Nonvoter:
		return &ConfigError{"nonvoter", "a founding node has a vote", "leave --nonvoter out"}
	}
	for _, host := range e.CertHosts {
		if enroll.CertificateHost(host) == "" {
			return &ConfigError{"cert-host", fmt.Sprintf("%q is no host name or IP address", host), "leave out scheme and port: --cert-host board.example.com"}
		}
	}
	if e.JoinString != "" {
		if _, err := invite.Parse(e.JoinString, invite.Join); err != nil {
			return &ConfigError{Setting: "join", Problem: err.Error()}
		}
	}
	return nil
}

// enroll sees to it that the data directory holds an authority and a certificate, and completes the configuration from them.
func (s *Server) enroll(ctx context.Context) error {
	cfg, store := &s.cfg, enroll.Store(s.cfg.DataDir)
	member := s.dir.Identity().ClusterID != ""
	record, err := store.Record()
	if err != nil {
		return &node.DirError{Dir: cfg.DataDir, What: err.Error(), Cause: err, Hint: "delete that file; a member does not need it"}
	}
	if member && !store.HasAuthority() {
		return &node.DirError{Dir: cfg.DataDir, What: "it belongs to a cluster, but does not hold that cluster's certificate authority",
			Hint: "start it with the flags that it had before, or give --init or --join an empty --data-dir"}
	}
	var in invite.Invitation
	if cfg.Enrollment.JoinString != "" {
		in, _ = invite.Parse(cfg.Enrollment.JoinString, invite.Join) // Validate has read it
	}
	lastAddress := record.Address
	record.Address = s.advertiseOwnAddress(ctx, lastAddress, slices.Concat(in.Endpoints, record.Members))

	switch id, _, _ := SplitToken(in.Token); {
	case id != "" && !member && (id != record.Credential || !store.HasAuthority()):
		record, err = s.askToJoin(ctx, in, enroll.Record{Credential: id, Address: record.Address})
	case id != "" && id != record.Credential:
		err = s.checkSameCluster(in)
	case !store.HasAuthority():
		record = enroll.Record{Founder: true, Address: record.Address}
		err = store.Found(record)
	}
	if err != nil {
		return err
	}
	if record.Address != lastAddress {
		if err := store.SaveRecord(record); err != nil { // a full disk must not keep the node from starting
			cfg.Logger.Warn("cannot remember the advertised address for the next start", "error", err)
		}
	}
	if cfg.Join = slices.Concat(cfg.Join, in.Endpoints); !member && record.Founder {
		cfg.BootstrapExpect = 1
	} else if !member {
		cfg.Join = slices.Compact(slices.Sorted(slices.Values(append(cfg.Join, record.Members...))))
	}
	return s.issueCertificate()
}

// advertiseOwnAddress gives the ports that listen on all interfaces an address to advertise. It returns the one that it chose, or "".
func (s *Server) advertiseOwnAddress(ctx context.Context, last string, members []string) (chosen string) {
	cfg := &s.cfg
	for _, port := range []struct {
		listen string
		told   *string
	}{{cfg.GRPCAddr, &cfg.AdvertiseGRPC}, {cfg.RaftAddr, &cfg.AdvertiseRaft}} {
		if *port.told != "" || !wire.Wildcard(port.listen) {
			continue
		}
		if chosen == "" {
			chosen = enroll.ChooseAddress(ctx, last, members)
			cfg.Logger.Info("other nodes and clients will reach this node at "+chosen, "hint", "--advertise HOST names another address")
		}
		*port.told = net.JoinHostPort(chosen, "0") // the port that it listens on
	}
	return chosen
}

func (s *Server) askToJoin(ctx context.Context, in invite.Invitation, record enroll.Record) (enroll.Record, error) {
	cfg := &s.cfg
	self := &wirepb.AdmitRequest{NodeName: s.dir.Identity().NodeName,
		GrpcAddr: new(wire.Wire).Advertised(cfg.AdvertiseGRPC, cfg.GRPCAddr, s.grpcListener)}
	answer, err := enroll.AskToJoin(ctx, in, self, cfg.Network.Dial, cfg.Logger.Named("join"))
	if refused, is := errors.AsType[*enroll.RefusedError](err); is {
		return record, &ConfigError{Setting: "join", Problem: refused.Why, Hint: refused.Hint}
	} else if err != nil {
		return record, err
	}
	record.Members = answer.GrpcAddrs
	return record, enroll.Store(cfg.DataDir).Install(record, certs.Pair{Cert: answer.Bundle, Key: answer.AuthorityKey})
}

// checkSameCluster catches an operator who believes that this node joins a cluster, while it goes on serving another.
func (s *Server) checkSameCluster(in invite.Invitation) error {
	same, err := enroll.Store(s.cfg.DataDir).Trusts(in.Pin)
	if err != nil || same {
		return err
	}
	return &node.DirError{Dir: s.cfg.DataDir, What: "it already belongs to a cluster, and the join string is of another one",
		Hint: "to join that one, move the directory's contents aside or give another --data-dir; to stay, leave the string out"}
}

// assembleEnrollment lets the holders of strings in. Without TLS there is nothing for a string to pin.
func (s *Server) assembleEnrollment(cluster *grpcapi.ClusterFace, callers *auth.Authenticator) {
	if s.wire.Files == nil {
		return
	}
	face := &grpcapi.EnrollmentFace{Cluster: cluster, Auth: callers, Files: s.wire.Files}
	if s.renewer != nil {
		face.Authority, s.monitor.AdmitsNodes = s.renewer.Store.Authority, true
		s.monitor.CertTTL = s.renewer.TTL
	}
	wirepb.RegisterEnrollmentServer(s.grpcServer, face)
}

func (s *Server) issueCertificate() error {
	cfg, store := &s.cfg, enroll.Store(s.cfg.DataDir)
	hosts, allInterfaces := slices.Concat(cfg.Enrollment.CertHosts, cfg.httpHosts()), false
	for _, addr := range []string{cfg.GRPCAddr, cfg.RaftAddr, cfg.HTTPAddr, cfg.AdvertiseRaft} {
		host, _, _ := net.SplitHostPort(addr)
		hosts, allInterfaces = append(hosts, host), allInterfaces || wire.Wildcard(addr)
	}
	s.renewer = &enroll.Renewer{Store: store, Name: s.dir.Identity().NodeName, Hosts: enroll.CertificateHosts(hosts, allInterfaces),
		TTL: cmp.Or(cfg.Enrollment.CertTTL, DefaultCertTTL), Logger: cfg.Logger.Named("tls")}
	_, failed := s.renewer.Renew() // the certificate that is there may still do
	cfg.TLS = store.Paths()
	files, err := certs.OpenNode(cfg.TLS)
	if err != nil {
		return &node.DirError{Dir: cfg.DataDir, What: "this node has no usable certificate: " + cmp.Or(failed, err).Error(), Cause: err,
			Hint: "check the clock and the free space; if tls/ca.crt or tls/ca.key is damaged, copy both from another node"}
	}
	s.wire = wire.NewRenewing(cfg.Network.Dial, files, s.renewer.Warning, cfg.Logger)
	return nil
}
