package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/nodesfile"
	"raftboard/client/profile"
	"raftboard/transport/certs"
)

// Board is a connection to one board. It is safe for concurrent use.
type Board struct {
	conn  *client.Client
	board *client.Board

	quietWait time.Duration // how long a wait lasts before its reason is logged
	warned    *sync.Map     // the kinds of warning that warnOnce has logged
}

// Connect opens the board that RAFTBOARD_BOARD names, or the default one. It finds the cluster by the first of these:
//
//  1. The saved login that RAFTBOARD_PROFILE names, or else the login string in RAFTBOARD_LOGIN.
//  2. A credential and certificates in RAFTBOARD_TOKEN, RAFTBOARD_CACERT and so on, as in a job of raftboard work.
//  3. The current saved login, unless RAFTBOARD_ENDPOINTS names other nodes on loopback.
//  4. The address of raftboard dev.
//
// RAFTBOARD_ENDPOINTS replaces the addresses. Connect refuses to mix a login with the variables of another
// credential or authority, because a token could then reach the wrong cluster.
//
// The board follows the cluster when its nodes are replaced, and keeps the addresses of a saved login current.
// Each function in changes may then alter the settings, as tracing.Enable does.
func Connect(ctx context.Context, changes ...func(*client.Config)) (*Board, error) {
	endpoints := strings.Fields(strings.ReplaceAll(variable("ENDPOINTS"), ",", " "))
	cfg, err := findLogin(ctx, endpoints)
	if err != nil {
		return nil, err
	}
	if len(endpoints) > 0 {
		cfg.Endpoints = endpoints
		nodesfile.Follow(&cfg)
	}
	// Setting any callback makes the client track the cluster's nodes even before its first call.
	cfg.OnMembers = func(client.Membership) {}
	if timeout := variable("TIMEOUT"); timeout != "" {
		if cfg.Timeout, err = time.ParseDuration(timeout); err != nil {
			return nil, fmt.Errorf("RAFTBOARD_TIMEOUT needs a duration such as 30s: %w", err)
		}
		cfg.NoLeader = min(cfg.NoLeader, cfg.Timeout)
	}
	// A parent process sets AS_IMPLIED if it has only derived the name in AS from its credential. Such a name is not sent,
	// because the nodes would refuse it together with another credential.
	if as := variable("AS"); as != variable("AS_IMPLIED") {
		cfg.As = as
	}
	cfg.User = profile.DefaultName()
	for _, change := range changes {
		change(&cfg)
	}
	return Dial(cfg, cmp.Or(variable("BOARD"), "default"))
}

func variable(name string) string { return strings.TrimSpace(os.Getenv("RAFTBOARD_" + name)) }

func findLogin(ctx context.Context, endpoints []string) (cfg client.Config, err error) {
	store := profile.UserStore()
	named := variable("PROFILE")
	login := variable("LOGIN")
	ownCredential := variable("TOKEN")+variable("TOKEN_FILE")+variable("CERT")+variable("CACERT")+variable("SERVER_NAME") != ""
	namesNoLogin := named == "" && login == ""
	variablesSuffice := namesNoLogin && ownCredential && len(endpoints) > 0
	if named == profile.None || variablesSuffice {
		return withoutLogin(endpoints)
	}
	selected, err := store.Selected(named) // the saved login that is named, or else the current one
	hasLogin := selected != "" || login != ""
	switch {
	case ownCredential && hasLogin:
		return cfg, errors.New("there is a login, and variables such as RAFTBOARD_TOKEN or RAFTBOARD_CACERT too: unset them, or set RAFTBOARD_PROFILE=none")
	case named == "" && login != "":
		return client.LoginConfig(ctx, login)
	case err != nil:
		return cfg, err
	}
	saved, err := store.Read(selected)
	onlyEndpointsNamed := named == "" && len(endpoints) > 0
	triesLocalNodes := onlyEndpointsNamed && err == nil && saved.IsLocalTrial(endpoints)
	if selected == "" || triesLocalNodes {
		return withoutLogin(endpoints)
	}
	return client.ProfileConfig(selected)
}

func withoutLogin(endpoints []string) (client.Config, error) {
	cfg := client.DefaultConfig()
	if len(endpoints) == 0 && variable("URL") != "" {
		return cfg, errors.New("RAFTBOARD_URL names an HTTP port, which Go does not use: set RAFTBOARD_ENDPOINTS too, or run `raftboard login`")
	}
	cfg.Endpoints = []string{"127.0.0.1:8970"} // Connect replaces it if endpoints are given
	cfg.Token = variable("TOKEN")
	cfg.TokenFile = variable("TOKEN_FILE")
	// A worker passes the token file of its saved login to its jobs, with pins that name the login's cluster.
	// A later login may have replaced that file with the token of another cluster, which CheckPin refuses.
	if owner, found := profile.Owner(cfg.TokenFile); found {
		for pin := range strings.SplitSeq(os.Getenv(profile.PinVariable), ",") {
			if err := owner.CheckPin(pin); err != nil {
				return cfg, err
			}
		}
	}
	paths := certs.Paths{CA: variable("CACERT"), Cert: variable("CERT"), Key: variable("KEY_FILE")}
	server := variable("SERVER_NAME")
	if paths != (certs.Paths{}) || server != "" {
		files, err := certs.OpenClient(paths)
		if err != nil {
			return cfg, err
		}
		cfg.TLS = files.Fresh(server)
	}
	return cfg, nil
}

// Dial is Connect with your own settings. It reads no variable.
func Dial(cfg client.Config, board string) (*Board, error) {
	conn, err := client.Dial(cfg)
	if err != nil {
		return nil, err
	}
	return &Board{conn: conn, board: conn.Board(board), quietWait: defaultQuietWait, warned: &sync.Map{}}, nil
}

// Client is the same board with all its methods.
func (b *Board) Client() *client.Board { return b.board }

// Close ends the connection. It does nothing to a board from [Job.Board].
func (b *Board) Close() error {
	if b.conn == nil {
		return nil
	}
	return b.conn.Close()
}
