package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/invite"
	wirepb "raftboard/transport/pb"
)

// DefaultJoinTTL is how long a join string works unless InviteNode is told otherwise.
const DefaultJoinTTL = time.Hour

// maxInviteEndpoints keeps a join string or login string short enough to paste. Its holder learns of further nodes from those that
// it lists.
const maxInviteEndpoints = 9

// Invitation is a join string or a login string. Text is as secret as a password, and exists nowhere else.
type Invitation struct {
	ID        string // of its credential, for RevokeCredential
	Text      string
	Endpoints []string // the gRPC addresses that Text names
}

// Invite creates a token as CreateCredential does, and returns it as a login string, which also lists the nodes and pins their
// certificate authority. If endpoints are given, the string lists them instead of the nodes' own addresses. That is for a holder who
// reaches the nodes at other addresses.
// Invite has the refusals of CreateCredential, and returns ErrWrongState for a cluster without TLS.
func (c *Client) Invite(ctx context.Context, cred *boardpb.Credential, ttl time.Duration, endpoints ...string) (Invitation, error) {
	if cred.GetCertificate() != "" {
		return Invitation{}, inviteRefusal(boardpb.Code_CODE_BAD_REQUEST, "certificate", "a login string holds a token, not a certificate",
			"admit the certificate with `raftboard token create NAME --certificate URI`")
	}
	return c.invite(ctx, invite.Login, cred, ttl, endpoints)
}

// InviteNode returns a join string. Until ttl is over or the string is revoked, any number of machines can use it to become nodes,
// which gives them full control of the cluster. A ttl of 0 means DefaultJoinTTL. A cluster that does not hold the key of its
// certificate authority refuses with ErrWrongState.
func (c *Client) InviteNode(ctx context.Context, ttl time.Duration, endpoints ...string) (Invitation, error) {
	return c.invite(ctx, invite.Join, &boardpb.Credential{Principal: "join", AdmitsNodes: true}, cmp.Or(ttl, DefaultJoinTTL), endpoints)
}

// invite creates the credential last, so that a refusal leaves none behind.
func (c *Client) invite(ctx context.Context, kind invite.Kind, cred *boardpb.Credential, ttl time.Duration, endpoints []string) (Invitation, error) {
	if err := checkInviteEndpoints(endpoints); err != nil {
		return Invitation{}, err
	}
	members, err := c.currentMembers(ctx)
	switch {
	case err != nil:
		return Invitation{}, err
	case len(members.AuthoritySha256) != sha256.Size:
		return Invitation{}, inviteRefusal(boardpb.Code_CODE_WRONG_STATE, "tls", "this node has no TLS, or is of a release that has no invitations",
			"`raftboard dev` needs no invitation; `raftboard serve --init` founds a cluster that has them")
	case kind == invite.Join && !members.AdmitsNodes:
		return Invitation{}, inviteRefusal(boardpb.Code_CODE_WRONG_STATE, "authority", "this cluster does not hold the key of its certificate authority, so it cannot admit a node",
			"issue the node's certificate yourself, and start it with --tls-cert, --tls-key, --tls-ca and --join HOST:PORT")
	}
	if len(endpoints) == 0 {
		members.Members = slices.Clone(members.Members)
		if err := c.readdressLoneNode(ctx, members.Members); err != nil {
			return Invitation{}, err
		}
		if endpoints = memberAddresses(members); len(endpoints) == 0 {
			return Invitation{}, inviteRefusal(boardpb.Code_CODE_WRONG_STATE, "addresses", "no node has an address that others can dial",
				"name one with `raftboard invite --address HOST:PORT`, or restart the node with --advertise HOST")
		}
	}
	id, token, err := c.CreateCredential(ctx, cred, ttl)
	if err != nil {
		return Invitation{}, err
	}
	text := invite.Invitation{Kind: kind, Cluster: members.ClusterName, Endpoints: endpoints, Pin: [sha256.Size]byte(members.AuthoritySha256), Token: token}
	return Invitation{ID: id, Text: text.Encode(), Endpoints: endpoints}, nil
}

// currentMembers returns a node's answer to Members. That node may lag, so the list of members in the answer is replaced with the
// list from Boards, which is a linearizable read.
func (c *Client) currentMembers(ctx context.Context) (*wirepb.MembersResponse, error) {
	current, err := c.Boards(ctx)
	if err != nil {
		return nil, err
	}
	const mayRepeat = true // the call only reads
	members, err := ask(ctx, c, mayRepeat, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.MembersResponse, error) {
		return s.Members(ctx, &wirepb.MembersRequest{})
	})
	if err != nil {
		return nil, err
	}
	members.Members = current.GetCluster().GetNodes()
	if len(members.Members) > 0 {
		return members, nil
	}
	// A node that has just founded its cluster has not recorded itself yet. So ask for that node's own status.
	own, err := c.Cluster().Status(ctx, true)
	for _, n := range own.GetNodes() {
		members.Members = append(members.Members, &boardpb.Node{GrpcAddr: n.GrpcAddr})
	}
	return members, err
}

// readdressLoneNode asks the node of a one-node cluster for its address, and puts that into members. If the node has just moved, as
// from `raftboard dev` to `raftboard serve`, its recorded address is out of date, and the invitation would have no other.
func (c *Client) readdressLoneNode(ctx context.Context, members []*boardpb.Node) error {
	if len(members) != 1 || members[0].Id == "" {
		return nil
	}
	own, err := c.Cluster().Status(ctx, true)
	for _, n := range own.GetNodes() {
		if n.Id == members[0].Id {
			members[0] = &boardpb.Node{GrpcAddr: n.GrpcAddr}
		}
	}
	return err
}

func memberAddresses(members *wirepb.MembersResponse) (addresses []string) {
	for _, n := range members.Members {
		if !n.Removed && usable(n.GrpcAddr) {
			addresses = append(addresses, n.GrpcAddr)
		}
	}
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	return addresses[:min(len(addresses), maxInviteEndpoints)]
}

func checkInviteEndpoints(endpoints []string) error {
	if len(endpoints) > maxInviteEndpoints {
		return inviteRefusal(boardpb.Code_CODE_BAD_REQUEST, "addresses", fmt.Sprintf("a string names at most %d addresses, not %d", maxInviteEndpoints, len(endpoints)),
			"name fewer; a client learns of the other nodes by itself")
	}
	for _, addr := range endpoints {
		if strings.ContainsFunc(addr, breaksAddressList) || !usable(addr) {
			return inviteRefusal(boardpb.Code_CODE_BAD_REQUEST, "addresses", fmt.Sprintf("%.80q is no address that others can dial", invite.Redact(addr)),
				"give a host and the gRPC port, such as board.example.com:8970")
		}
	}
	return nil
}

// breaksAddressList tells whether a character cannot be part of an address in a join string or login string.
func breaksAddressList(r rune) bool {
	isVisibleASCII := ' ' < r && r < unicode.MaxASCII
	return !isVisibleASCII || r == ',' || r == '/'
}

func inviteRefusal(code boardpb.Code, field, message, hint string) error {
	return &Error{Result: &boardpb.Result{Code: code, Field: field, Message: message, Hint: hint}}
}
