package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
	"raftboard/transport/invite"
	wirepb "raftboard/transport/pb"
)

// ProfileConfig returns the endpoints, authorities and token that `raftboard login` saved under a name. The name "" means
// the profile of RAFTBOARD_PROFILE, or else the current one. Dial never reads a profile by itself.
// A running client takes over a new login to the same cluster. After a logout, or a login to another cluster, it keeps what it has.
// Unless you replace the endpoints or the token, the client also saves the addresses of new nodes in the profile. It does so
// only if the login has used a node's own address, and not just that of a proxy.
func ProfileConfig(name string) (Config, error) {
	store := profile.UserStore()
	named := cmp.Or(name, strings.TrimSpace(os.Getenv(profile.Variable)))
	name, err := store.Selected(named)
	if err != nil {
		return Config{}, fmt.Errorf("client: %w", err)
	}
	if name == "" {
		return Config{}, fmt.Errorf("client: %w in use: run `raftboard login`, or `raftboard profile use NAME`", profile.ErrMissing)
	}
	p, err := store.Open(name)
	if err != nil {
		return Config{}, fmt.Errorf("client: %w; `raftboard login` saves one", err)
	}
	// It is an error if RAFTBOARD_LOGIN is for another cluster than the profile, unless the profile was asked for by name.
	if err := p.CheckLoginVariable(); err != nil && named == "" {
		return Config{}, fmt.Errorf("client: %w: run `raftboard login`, name the profile, or use LoginConfig", err)
	}
	files, err := certs.OpenClient(certs.Paths{CA: p.CAFile()})
	if err != nil {
		return Config{}, fmt.Errorf("client: the profile %s: %w", name, err)
	}
	cfg := DefaultConfig()
	cfg.Endpoints = slices.Clone(p.Endpoints)
	cfg.login = &p
	const anyHost = ""
	if cfg.TLS, err = p.FollowTLS(files.Fresh(anyHost)); err == nil {
		cfg.TokenFunc, err = p.FollowToken()
	}
	if err != nil {
		return Config{}, fmt.Errorf("client: %w", err)
	}
	return cfg, nil
}

// LoginConfig returns the endpoints, authorities and token of a login string, and touches no file. It fetches the authorities
// from a node and checks them against the string's pin. If no node answers, the error is ErrUnavailable. The first call
// of the client finds out whether the token is still valid.
//
//	cfg, err := client.LoginConfig(ctx, os.Getenv("RAFTBOARD_LOGIN"))
//	...
//	c, err := client.Dial(cfg)
func LoginConfig(ctx context.Context, loginString string) (Config, error) {
	login, err := invite.Parse(loginString, invite.Login)
	if err != nil {
		return Config{}, fmt.Errorf("client: %w", err)
	}
	bundle, err := login.Trust(ctx, nil)
	if errors.Is(err, invite.ErrUnreachable) {
		failed := unanswered(boardpb.Proposed_PROPOSED_NO, cmp.Or(ctx.Err(), err), "%v", err)
		failed.Result.Hint = cmp.Or(invite.ProxyStep(err), failed.Result.Hint)
		return Config{}, failed
	}
	if err != nil {
		return Config{}, fmt.Errorf("client: %w", err)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(bundle)
	cfg := DefaultConfig()
	cfg.Endpoints, cfg.Token = login.Endpoints, login.Token
	cfg.TLS = func() (*tls.Config, error) {
		return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: authorities}, nil
	}
	return cfg, nil
}

// Membership says which cluster answered, and where its nodes are.
type Membership struct {
	ClusterID string
	Endpoints []string // the gRPC addresses that others can dial, sorted; at most nine
}

// Membership returns the cluster's ID and the addresses of its nodes. It needs no role. If local is true, one node answers from what
// it knows, which is cheap and works without a leader.
func (cl *Cluster) Membership(ctx context.Context, local bool) (Membership, error) {
	var members *wirepb.MembersResponse
	var err error
	if local {
		const repeatIfUnanswered = true
		members, err = ask(ctx, cl.c, repeatIfUnanswered, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.MembersResponse, error) {
			return s.Members(ctx, &wirepb.MembersRequest{})
		})
	} else {
		members, err = cl.c.currentMembers(ctx)
	}
	if err != nil {
		return Membership{}, err
	}
	return cl.c.routes.membershipOf(members), nil
}
