package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/internal/login/profile"
	"raftboard/transport/certs"
)

// Board is a connection to one board. It is safe for concurrent use.
type Board struct {
	conn  *client.Client
	board *client.Board
}

// Connect opens the board that RAFTBOARD_BOARD names, or the default one. It finds the cluster by the first of these:
//
//  1. The saved login that RAFTBOARD_PROFILE names, or else the login string in RAFTBOARD_LOGIN.
//  2. RAFTBOARD_ENDPOINTS with the credential and the certificates of the other variables, as in a job of raftboard work.
//  3. The current saved login.
//  4. The address of raftboard dev.
//
// RAFTBOARD_ENDPOINTS, RAFTBOARD_TOKEN and RAFTBOARD_TOKEN_FILE also replace their part of a login.
func Connect(ctx context.Context) (*Board, error) {
	cfg, err := findLogin(ctx)
	if err != nil {
		return nil, err
	}
	if endpoints := variable("ENDPOINTS"); endpoints != "" {
		cfg.Endpoints = strings.Fields(strings.ReplaceAll(endpoints, ",", " "))
	}
	if token, file := variable("TOKEN"), variable("TOKEN_FILE"); token+file != "" {
		cfg.Token, cfg.TokenFile = token, file
	}
	if timeout := variable("TIMEOUT"); timeout != "" {
		if cfg.Timeout, err = time.ParseDuration(timeout); err != nil {
			return nil, fmt.Errorf("RAFTBOARD_TIMEOUT needs a duration such as 30s: %w", err)
		}
		cfg.NoLeader = min(cfg.NoLeader, cfg.Timeout)
	}
	if as := variable("AS"); as != variable("AS_IMPLIED") {
		cfg.As = as
	}
	if u, err := user.Current(); err == nil {
		cfg.User = profile.FoldName(u.Username)
	}
	return Dial(cfg, cmp.Or(variable("BOARD"), "default"))
}

func variable(name string) string { return strings.TrimSpace(os.Getenv("RAFTBOARD_" + name)) }

func findLogin(ctx context.Context) (cfg client.Config, err error) {
	name, endpoints := variable("PROFILE"), variable("ENDPOINTS")
	if login := variable("LOGIN"); name == "" && login != "" {
		return client.LoginConfig(ctx, login)
	}
	if name != "" || endpoints == "" {
		if name, err = profile.UserStore().Selected(name); err != nil {
			return cfg, err
		} else if name != "" {
			return client.ProfileConfig(name)
		}
	}
	if endpoints == "" && variable("URL") != "" {
		return cfg, errors.New("RAFTBOARD_URL names an HTTP port, which Go does not use: set RAFTBOARD_ENDPOINTS too, or run `raftboard login`")
	}
	cfg = client.DefaultConfig()
	cfg.Endpoints = []string{"127.0.0.1:8970"}
	paths, server := certs.Paths{CA: variable("CACERT"), Cert: variable("CERT"), Key: variable("KEY_FILE")}, variable("SERVER_NAME")
	if paths != (certs.Paths{}) || server != "" {
		files, err := certs.OpenClient(paths)
		if err != nil {
			return cfg, err
		}
		cfg.TLS = files.Fresh(server)
	}
	return cfg, nil
}

// Dial is Connect with your own settings. It reads no variable, and always sets Strict.
func Dial(cfg client.Config, board string) (*Board, error) {
	cfg.Strict = true
	conn, err := client.Dial(cfg)
	if err != nil {
		return nil, err
	}
	return &Board{conn: conn, board: conn.Board(board)}, nil
}

// Client is the same board with all its methods.
func (b *Board) Client() *client.Board { return b.board }

// Close ends the connection.
func (b *Board) Close() error { return b.conn.Close() }
