package server

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/hint"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/invite"
)

// Enrollment is how a node gets its place in a cluster, and a certificate, without files from its operator.
// The first node founds the cluster with --init. The others bring a join string from "raftboard invite --node".

func (f *serveFlags) declareEnrollment(fs *pflag.FlagSet) {
	e := &f.cfg.Enrollment
	fs.BoolVar(&e.Init, "init", false, "found a cluster with TLS, tokens, the HTTP port and backups; later starts ignore it")
	fs.StringSliceVar(&f.cfg.Join, "join", nil,
		"join with a string from raftboard invite --node (- reads it from standard input), or find the cluster at these gRPC addresses, each host:port or dns:///name:port")
	fs.StringVar(&f.joinFile, "join-file", "", "read the join string from this file, which keeps it out of process lists; --init then applies only while the file is missing")
	fs.DurationVar(&e.CertTTL, "cert-ttl", 0, "the life of the certificate that this node issues to itself, and renews halfway (default 2160h)")
	fs.StringSliceVar(&e.CertHosts, "cert-host", nil, "put these names or addresses into that certificate too")
}

// enroll finds the join string, and gives a node that manages its own certificates the defaults for a network.
func (f *serveFlags) enroll(console *cli.Console) error {
	cfg := &f.cfg
	if cfg.Enrollment.Init && f.joinFile != "" && f.joinFile != "-" {
		// Where the flags cannot change, as in a compose file, the first node always has --init. Once the join file
		// exists, that node joins instead, so that it does not found a second cluster after losing its data.
		if _, err := os.Lstat(f.joinFile); errors.Is(err, fs.ErrNotExist) {
			f.joinFile = ""
		} else {
			cfg.Enrollment.Init = false
		}
	}
	text, given, err := f.readJoinString(console)
	if err != nil {
		return err
	}
	// A string that was given must be valid. Only a node that has already joined may be given an empty one.
	if given && (strings.TrimSpace(text) != "" || !transport.Enrolled(cfg.DataDir)) {
		if _, err := invite.Parse(text, invite.Join); err != nil {
			return exitcode.Usagef("", "%v", err)
		}
		cfg.Enrollment.JoinString = text
	}
	if given {
		_ = os.Unsetenv("RAFTBOARD_JOIN") // hooks would inherit it; this cannot fail for a plain name
	}
	f.managed = cfg.ManagesCertificates()
	if !f.managed {
		return nil
	}
	return f.setDefaultAddresses()
}

// setDefaultAddresses chooses each address to listen on that no flag has given.
func (f *serveFlags) setDefaultAddresses() error {
	cfg := &f.cfg
	if !f.given("grpc-addr") {
		cfg.GRPCAddr = ":8970"
	}
	host, port, _ := net.SplitHostPort(cfg.GRPCAddr)
	grpcPort, err := strconv.Atoi(port)
	if err != nil {
		return exitcode.Usagef("--grpc-addr :8970", "--grpc-addr %q is not host:port", cfg.GRPCAddr)
	}
	// The other ports follow the gRPC port, so one flag moves a second node on the same machine out of the way.
	for i, other := range []struct {
		flag, host string
		addr       *string
	}{{"raft-addr", host, &cfg.RaftAddr}, {"http-addr", host, &cfg.HTTPAddr}, {"admin-addr", "127.0.0.1", &cfg.AdminAddr}} {
		next := grpcPort + i + 1
		if grpcPort == 0 { // any free port
			next = 0
		}
		if !f.given(other.flag) {
			*other.addr = net.JoinHostPort(other.host, strconv.Itoa(next))
		}
	}
	return nil
}

func (f *serveFlags) warnOfLongCertificate() {
	const backdated = 30 * 24 * time.Hour // a node allows for a clock that is this far behind
	if warning := cli.LongCertificateWarning("--cert-ttl", f.cfg.Enrollment.CertTTL, backdated); warning != "" {
		f.cfg.Logger.Warn(warning)
	}
}

// sayNextStep tells the operator who has just founded a cluster how to invite nodes and people.
func (f *serveFlags) sayNextStep(*transport.Server) {
	flag := ""
	if f.cfg.DataDir != cli.DefaultDataDir {
		flag = " --data-dir " + hint.Quote(f.cfg.DataDir)
	}
	f.cfg.Logger.Info("this is a new cluster; on this machine, invite its nodes and its people",
		"nodes", "raftboard invite --node"+flag, "people", "raftboard invite NAME --role operator,supervisor,orchestrator"+flag)
	if f.cfg.Attachments == "" {
		f.cfg.Logger.Info("attached files stay on this machine, and are refused once a second node has joined", "store", filepath.Join(f.cfg.DataDir, "attachments"),
			"hint", "start every node with the same --attachments s3://BUCKET/PREFIX, or a directory that all of them mount")
	}
}

// readJoinString returns the join string from --join or --join-file. --join may hold addresses instead, so a join string is removed from
// cfg.Join. A node that has joined needs no string, so its join file may be gone.
func (f *serveFlags) readJoinString(console *cli.Console) (text string, given bool, err error) {
	cfg := &f.cfg
	source := f.joinFile // a file's name, or "-" for standard input
	joined := transport.Enrolled(cfg.DataDir)
	isString := len(cfg.Join) > 0 && (cfg.Join[0] == "-" || mayBeJoinString(strings.Join(cfg.Join, ",")))
	var args []string // holds the string if it is the value of --join
	switch {
	case isString && (source != "" || len(cfg.Join) > 1):
		return "", false, exitcode.Usagef("--join STRING", "give one join string, and no addresses or --join-file beside it")
	case isString && cfg.Join[0] == "-":
		source, cfg.Join = "-", nil
	case isString:
		args, cfg.Join = cfg.Join, nil
	// There is no join string. But a failed $(raftboard invite --node) leaves an empty --join. If the node needs a string, that counts
	// as given, so that the caller refuses it.
	case source == "":
		joinIsEmpty := f.given("join") && len(cfg.Join) == 0
		needsString := cfg.Auth == transport.AuthToken && cfg.TLS == (certs.Paths{}) && !cfg.Enrollment.Init
		return "", joinIsEmpty && needsString, nil
	}
	mustBeTyped := source == "-" && console.StdinTerminal
	_, statErr := os.Stat(source)
	fileIsGone := source != "-" && errors.Is(statErr, fs.ErrNotExist)
	notAtHand := args == nil && (mustBeTyped || fileIsGone)
	if joined && notAtHand {
		return "", false, nil
	}
	text, err = console.ReadInvitation(invite.Join, args, source, "join-file")
	return text, true, err
}

// mayBeJoinString tells whether a value of --join looks like a secret and not like an address. It also accepts a fragment of a join
// string, which would otherwise be logged as an address.
func mayBeJoinString(text string) bool {
	if strings.Contains(text, "rbjoin_") || strings.Contains(text, "rblogin_") || strings.HasPrefix(text, "rbt_") {
		return true
	}
	tooLongForHost := len(text) > 63 && !strings.Contains(text, ".")
	hasCapitals := text != strings.ToLower(text)
	return !strings.Contains(text, ":") && (tooLongForHost || hasCapitals)
}
