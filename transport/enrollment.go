package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"time"

	"raftboard/node"
	"raftboard/transport/certs"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/enroll"
	"raftboard/transport/internal/grpcapi"
	"raftboard/transport/internal/wire"
	"raftboard/transport/invite"
	wirepb "raftboard/transport/pb"
)

// The life of a certificate that a node issues to itself.
const (
	DefaultCertTTL = 90 * 24 * time.Hour
	MinCertTTL     = time.Minute
)

// ErrClusterUnreachable is wrapped by the error of a Start whose join string found no cluster that could answer.
var ErrClusterUnreachable = invite.ErrUnreachable

// Enrollment makes a node manage its own certificates, in place of Config.TLS. Once the node's data directory holds a certificate
// authority ("authority" below), Init changes nothing. Once the node is a member, it no longer presents JoinString, but it
// refuses to start with a string of another cluster.
type Enrollment struct {
	Init       bool          // found a cluster with a new certificate authority
	JoinString string        // join the cluster that made this string
	CertTTL    time.Duration // 0 is DefaultCertTTL
	CertHosts  []string      // further names and addresses for the certificate
}

// ManagesCertificates tells whether the node issues its own certificates, because it is told to or did so before.
func (c *Config) ManagesCertificates() bool {
	if c.Enrollment.Init || c.Enrollment.JoinString != "" {
		return true
	}
	return c.TLS == (certs.Paths{}) && c.Auth == AuthToken && Enrolled(c.DataDir)
}

// Enrolled tells whether a data directory is that of a node which manages its own certificates.
func Enrolled(dataDir string) bool {
	return dataDir != "" && enroll.Store(dataDir).Enrolled()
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
	case !e.Init && e.JoinString == "": // the cases below apply only to --init and to a join string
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
	for _, addr := range []string{c.AdvertiseGRPC, c.AdvertiseRaft} {
		if host, _, _ := net.SplitHostPort(addr); dialable(addr) && c.ManagesCertificates() && enroll.CertificateHost(host) == "" {
			return &ConfigError{"advertise", fmt.Sprintf("no certificate can hold the name %q", invite.Redact(host)), advertiseHint}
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
		return unreadableRecord(cfg.DataDir, err)
	}
	if member && s.needsAdoption(store) {
		if err := s.adopt(); err != nil {
			return err
		}
		record.HasDevTokens = true
	}
	s.hasDevTokens = record.HasDevTokens
	var in invite.Invitation
	if cfg.Enrollment.JoinString != "" {
		in, _ = invite.Parse(cfg.Enrollment.JoinString, invite.Join) // Validate has already checked that it parses
	}
	record, err = s.ensureAuthority(ctx, in, record, member)
	if err != nil {
		return err
	}
	if cfg.needsOwnAddress() {
		s.advertiseOwnAddress(ctx, record)
	}
	// A node that is no member yet either founds the cluster alone, or asks the members that it learned of when it was admitted.
	cfg.Join = slices.Concat(cfg.Join, in.Endpoints)
	if !member && record.Founder {
		cfg.BootstrapExpect = 1
	} else if !member {
		cfg.Join = slices.Compact(slices.Sorted(slices.Values(append(cfg.Join, record.Members...))))
	}
	return s.issueCertificate()
}

// unreadableRecord explains why the record of the enrollment in a data directory cannot be read, and what to do.
func unreadableRecord(dataDir string, err error) error {
	hint := "delete that file; a member does not need it"
	if errors.Is(err, fs.ErrPermission) {
		hint = fmt.Sprintf("run this as the node's user; if this is that user, run as root: chown -R %d %q", os.Geteuid(), enroll.Store(dataDir).Dir())
	}
	return &node.DirError{Dir: dataDir, What: err.Error(), Cause: err, Hint: hint}
}

// ensureAuthority joins or founds a cluster, unless the node is enrolled already. An enrolled node that is no member yet joins
// again if it has a new join string. ensureAuthority returns the record that holds from then on. The invitation is empty if there
// is no join string. member says that the data directory belongs to a cluster.
func (s *Server) ensureAuthority(ctx context.Context, in invite.Invitation, record enroll.Record, member bool) (enroll.Record, error) {
	store := enroll.Store(s.cfg.DataDir)
	credential, _, _ := SplitToken(in.Token)
	hasString := credential != ""
	stringIsNew := hasString && credential != record.Credential
	switch {
	case stringIsNew && member: // a member got another string than the one it joined with
		return record, s.checkSameCluster(in)
	case member:
		return record, nil
	case stringIsNew:
		return s.askToJoin(ctx, in, credential)
	case hasString && !store.HasAuthority(): // the first use of the string was cut short
		return s.askToJoin(ctx, in, credential)
	case store.HasAuthority(): // the node is enrolled, although it is no member yet
		return record, nil
	case s.cfg.Enrollment.Init:
		founder := enroll.Record{Founder: true}
		return founder, store.Found(founder)
	}
	return record, &node.DirError{Dir: s.cfg.DataDir, What: "its first start was cut short",
		Hint: "start it again with --init, --join STRING or --join-file FILE"}
}

// needsAdoption tells whether a member's data directory has to go through adopt, which gives it an authority. That is so if the
// directory has never had one, or if an earlier call of adopt was cut short.
func (s *Server) needsAdoption(store enroll.Store) bool {
	return !store.Enrolled() || !store.HasAuthority() && s.holdsDevData()
}

// needsOwnAddress tells whether a port listens on all interfaces, and nobody has said what to advertise for it.
func (c *Config) needsOwnAddress() bool {
	grpcNeedsOne := c.AdvertiseGRPC == "" && wire.Wildcard(c.GRPCAddr)
	raftNeedsOne := c.AdvertiseRaft == "" && wire.Wildcard(c.RaftAddr)
	return grpcNeedsOne || raftNeedsOne
}

// orOwnAddress returns the address to advertise for a port, which is normally the configured one. If none is configured and
// the port listens on all interfaces, it returns ownHost with port 0. The 0 stands for the port that the node really listens on.
func orOwnAddress(configured, listen, ownHost string) string {
	if configured == "" && wire.Wildcard(listen) {
		return net.JoinHostPort(ownHost, "0")
	}
	return configured
}

func (s *Server) advertiseOwnAddress(ctx context.Context, record enroll.Record) {
	cfg := &s.cfg
	own := enroll.ChooseAddress(ctx, record.Address, record.Members)
	cfg.Logger.Info("other nodes and clients will reach this node at "+own, "hint", "--advertise HOST names another address")
	cfg.AdvertiseGRPC = orOwnAddress(cfg.AdvertiseGRPC, cfg.GRPCAddr, own)
	cfg.AdvertiseRaft = orOwnAddress(cfg.AdvertiseRaft, cfg.RaftAddr, own)
	if own == record.Address {
		return
	}
	if record.Address != "" {
		cfg.Logger.Warn("this machine's address has changed from "+record.Address,
			"hint", "if the other nodes have moved too, restart them with --join "+net.JoinHostPort(own, portOf(s.GRPCAddr())))
	}
	record.Address = own
	if err := enroll.Store(cfg.DataDir).SaveRecord(record); err != nil { // a full disk must not keep the node from starting
		cfg.Logger.Warn("cannot remember the advertised address for the next start", "error", err)
	}
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

func (s *Server) askToJoin(ctx context.Context, in invite.Invitation, credential string) (enroll.Record, error) {
	cfg, record := &s.cfg, enroll.Record{Credential: credential}
	describe := func(via string) *wirepb.AdmitRequest {
		if cfg.needsOwnAddress() {
			record.Address = enroll.ChooseAddress(ctx, "", []string{via})
		}
		told := orOwnAddress(cfg.AdvertiseGRPC, cfg.GRPCAddr, record.Address)
		return &wirepb.AdmitRequest{NodeName: s.dir.Identity().NodeName, GrpcAddr: s.wire.Advertised(told, cfg.GRPCAddr, s.grpcListener)}
	}
	answer, err := enroll.AskToJoin(ctx, in, describe, cfg.Network.Dial, cfg.Logger.Named("join"))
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

// assembleEnrollment serves the holders of join strings and login strings. That needs TLS, because such a string names the
// cluster by its certificate authority.
func (s *Server) assembleEnrollment(cluster *grpcapi.ClusterFace, callers *auth.Authenticator) {
	if s.wire.Files == nil {
		return
	}
	face := &grpcapi.EnrollmentFace{Cluster: cluster, Auth: callers, Files: s.wire.Files}
	if s.renewer != nil {
		face.Authority = s.renewer.Store.Authority
		s.monitor.AdmitsNodes = true
		s.monitor.CertTTL = s.renewer.TTL
	}
	wirepb.RegisterEnrollmentServer(s.grpcServer, face)
}

func (s *Server) issueCertificate() error {
	cfg, store := &s.cfg, enroll.Store(s.cfg.DataDir)
	hosts := slices.Concat(cfg.Enrollment.CertHosts, cfg.httpHosts())
	allInterfaces := false
	for _, addr := range []string{cfg.GRPCAddr, cfg.RaftAddr, cfg.HTTPAddr, cfg.AdvertiseRaft} {
		host, _, _ := net.SplitHostPort(addr)
		hosts = append(hosts, host)
		allInterfaces = allInterfaces || wire.Wildcard(addr)
	}
	s.renewer = &enroll.Renewer{Store: store, Name: s.dir.Identity().NodeName, Hosts: enroll.CertificateHosts(hosts, allInterfaces),
		TTL: cmp.Or(cfg.Enrollment.CertTTL, DefaultCertTTL), Logger: cfg.Logger.Named("tls")}
	// A failed renewal is not fatal yet, because the certificate on disk may still be valid.
	_, failed := s.renewer.Renew()
	cfg.TLS = store.Paths()
	files, err := certs.OpenNode(cfg.TLS)
	if err != nil {
		// This is deliberately no ConfigError, so that a service manager starts the node again. The cause may be a wrong clock
		// that is about to be set.
		return fmt.Errorf("this node has no usable certificate: %w; check the clock and the free space, "+
			"and if tls/ca.crt or tls/ca.key is damaged, copy both from another node", cmp.Or(failed, err))
	}
	s.wire = wire.NewRenewing(cfg.Network.Dial, files, s.renewer.Warning, cfg.Logger)
	return nil
}
