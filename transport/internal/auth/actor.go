package auth

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/internal/testing/planted"
	"raftboard/node"
	"raftboard/transport/certs"
	"raftboard/transport/inprocess"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
)

const (
	// The metadata of a call, which package transport documents.
	AsHeader     = "raftboard-as"
	UserHeader   = "raftboard-user"
	ClientHeader = "x-raftboard-client"
	TokenHeader  = "authorization"

	// newsWait is how long this node may take to catch up with the log when it does not know a credential.
	newsWait = 2 * time.Second

	// newsWaitInOutage replaces newsWait while the node cannot catch up. It is short, because a client waits only 450 ms on its
	// last try. If the refusal came later, the client would report an unknown outcome instead of "nothing was done".
	newsWaitInOutage = 50 * time.Millisecond
)

// Authenticator finds out who a call is from.
type Authenticator struct {
	Off         bool // the name that a caller states is its credential
	RolesByName bool // see rolesWithoutAuth
	Member      *member.Local
	Strangers   *limits.Gate // calls whose credential this node does not know
	Metrics     interface{ Stranger() }
}

// ResolveActor turns the credential of a call into the caller's name and roles. It is the only function through which an actor
// enters the system.
//
// With auth off, the credential is the name that the caller states, and rolesWithoutAuth gives the roles. Otherwise it is a
// token, or a certificate that an operator has registered; a node's certificate counts as an operator's. The refusal is
// unauthenticated without a credential, forbidden for a name that is not the credential's, and bad_request for a malformed name.
func (s *Authenticator) ResolveActor(ctx context.Context) (*boardpb.Actor, *boardpb.Result) {
	md, _ := metadata.FromIncomingContext(ctx)
	roles := cutRoles(md) // the roles to which the call limits itself, or nil
	actor, refused := s.identify(ctx, md)
	if refused != nil || roles == nil || actor.Job != nil { // a job may inherit its worker's roles in the name, and has none to give up
		return actor, refused
	}
	return withRoles(actor, roles)
}

// identify finds the caller with all the roles that it has.
func (s *Authenticator) identify(ctx context.Context, md metadata.MD) (*boardpb.Actor, *boardpb.Result) {
	if token := jobToken(md); token != "" {
		return s.authenticateJob(ctx, md, token)
	}
	stated, refused := nameIn(md, AsHeader)
	if s.Off && stated == "" && refused == nil {
		stated, refused = nameIn(md, UserHeader)
	}
	switch {
	case refused != nil:
		return nil, refused
	case !s.Off:
		actor, refused := s.authenticate(ctx, md, stated)
		if refused != nil {
			s.Metrics.Stranger()
		}
		return actor, refused
	case stated == "":
		return nil, refusal.New(boardpb.Code_CODE_UNAUTHENTICATED,
			"the call states no name, and with --auth off the name is the credential",
			"send the metadata raftboard-as (on the command line: --as NAME; in Go: Config.As)")
	}
	return &boardpb.Actor{Principal: stated, Roles: s.rolesWithoutAuth(stated)}, nil
}

func nameIn(md metadata.MD, header string) (string, *boardpb.Result) {
	names := md.Get(header)
	switch {
	case len(names) == 0:
		return "", nil
	case len(names) > 1:
		return "", refusal.New(boardpb.Code_CODE_BAD_REQUEST, "the call states more than one name",
			"send the metadata "+header+" once")
	}
	if why := state.CheckName(names[0]); why != "" {
		r := refusal.New(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("the stated name %q: %s", refusal.Clip(names[0], 64), why),
			"a name matches ^[a-z][a-z0-9_-]{0,47}$ and is not reserved")
		r.Field = header
		return "", r
	}
	return names[0], nil
}

// EveryRole is what --auth off grants: ownership checks still refuse, role checks never do.
func EveryRole() []boardpb.Role {
	return []boardpb.Role{
		boardpb.Role_ROLE_WORKER, boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_SUPERVISOR,
		boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_DIGESTER, boardpb.Role_ROLE_OBSERVER,
	}
}

// NodeOperator is the name of a caller with a node's certificate. It is an operator, because whoever has such a certificate can
// do anything to the cluster anyway. The name is reserved, so no other credential carries it.
const NodeOperator = "operator"

// authenticate finds the record of a caller's credential. Each command and each read checks again whether the credential is
// still valid, and what it may reach (board.Admit).
func (s *Authenticator) authenticate(ctx context.Context, md metadata.MD, stated string) (*boardpb.Actor, *boardpb.Result) {
	cert := certs.Certificate(ctx)
	token, refused := bearer(md)
	if refused != nil {
		return nil, refused
	}
	if token == "" && certs.IsNode(ctx) {
		if len(md.Get(HopHeader)) > 0 && stated != "" { // another node forwards the request of this operator
			return &boardpb.Actor{Principal: stated, Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}, nil
		}
		return actingAs(&boardpb.Actor{Principal: NodeOperator, Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}, stated)
	}
	if token == "" && cert == nil {
		return nil, refusal.New(boardpb.Code_CODE_UNAUTHENTICATED, "the call brings no credential",
			"give a token (RAFTBOARD_TOKEN, or --token-file), or a client certificate (--cert and --key)")
	}
	c, refused := lookUp(ctx, s, func(view *state.View) *boardpb.Credential { return findCaller(view, token, cert) })
	if refused != nil {
		return nil, refused
	}
	if c == nil {
		return nil, hint.Set(refusal.New(boardpb.Code_CODE_UNAUTHENTICATED, "the credential is not known, was revoked, or has expired", ""),
			hint.New("ask an operator for another one: {token-create}"))
	}
	if c.AdmitsNodes {
		return nil, refusal.New(boardpb.Code_CODE_UNAUTHENTICATED, "this is the secret of a join string, which only lets nodes join",
			"ask an operator for a login string: `raftboard invite NAME`")
	}
	// The call no longer counts against the limit on calls with unknown credentials.
	Known(ctx)
	return actingAs(&boardpb.Actor{Principal: c.Principal, Roles: c.Roles, Credential: c.Id}, stated)
}

// lookUp finds a credential in this node's state. If it is not there, it may be newer, so a current state decides. Both results
// are nil if the credential is not known.
func lookUp[C any](ctx context.Context, s *Authenticator, find func(*state.View) *C) (*C, *boardpb.Result) {
	n := s.Member.Node.Load()
	if n == nil {
		return nil, s.Member.NoMember()
	}
	if c := find(n.View()); c != nil {
		return c, nil
	}
	view, err := n.Read(ctx, node.Consistency{Kind: node.Linearizable, Within: timeForNews(ctx, n)})
	if err == nil {
		return find(view), nil
	}
	if outage := n.Outage(); outage != nil {
		return nil, refusal.ResultOf(outage)
	}
	if why := s.Member.Ready(); why != nil { // add why the node is not ready, such as how far it has caught up
		err = fmt.Errorf("%w (%w)", err, why)
	}
	return nil, refusal.NotDone("whether the credential holds is not known: "+err.Error(), "repeat it, also at another node")
}

// timeForNews is how long to wait for a current state in which to look for an unknown credential. It leaves time for a refusal to
// reach the caller before the deadline. In an outage the wait is short even without a deadline, because a stream's context does
// not show how long the client will wait for its first call.
func timeForNews(ctx context.Context, n *node.Node) time.Duration {
	wait := newsWait
	if n.Unapplied() > 0 || n.Outage() != nil {
		wait = newsWaitInOutage
	}
	if until, bounded := ctx.Deadline(); bounded {
		wait = min(wait, max(time.Until(until)*3/4, time.Millisecond))
	}
	return inprocess.LeaderWait(ctx, wait)
}

// findCaller looks up the credential of a token in a View, or that of the certificate if token is "". It returns nil if none
// fits.
func findCaller(view *state.View, token string, cert *x509.Certificate) *boardpb.Credential {
	cluster := view.Cluster()
	if token == "" {
		return board.CredentialOfCertificate(cluster, namesOf(cert))
	}
	id, secret, ok := SplitToken(token)
	c := board.CredentialByID(cluster, id)
	if !ok || c == nil {
		return nil
	}
	sum := sha256.Sum256([]byte(secret))
	if subtle.ConstantTimeCompare(sum[:], c.SecretSum) != 1 {
		return nil
	}
	return c
}

// actingAs applies the name that a caller has stated. Only an operator may state another name than its own.
func actingAs(a *boardpb.Actor, stated string) (*boardpb.Actor, *boardpb.Result) {
	switch {
	case stated == "" || stated == a.Principal:
		return a, nil
	// Tests can plant this bug, to prove that they would catch it: the author is taken from the request.
	case planted.Bug("M28"):
		a.Principal = stated
		return a, nil
	case !state.HasRole(a, boardpb.Role_ROLE_OPERATOR):
		return nil, refusal.New(boardpb.Code_CODE_FORBIDDEN, fmt.Sprintf("the credential is that of %s, not of %s", a.Principal, stated),
			"leave --as out; only an operator may act as another")
	}
	a.ActingFor = stated
	return a, nil
}

// bearer returns the token of a call, or "". It refuses a malformed header rather than ignore it, and never quotes it, because
// it may hold a secret.
func bearer(md metadata.MD) (string, *boardpb.Result) {
	all := md.Get(TokenHeader)
	if len(all) == 0 {
		return "", nil
	}
	scheme, token, _ := strings.Cut(all[0], " ")
	if len(all) > 1 || !strings.EqualFold(scheme, "Bearer") || token == "" {
		return "", refusal.New(boardpb.Code_CODE_UNAUTHENTICATED, "the metadata "+TokenHeader+" is not one token",
			"send it once, as: Bearer rbt_…")
	}
	return token, nil
}

// SplitToken takes rbt_ID_SECRET apart.
func SplitToken(token string) (id, secret string, ok bool) {
	rest, ok := strings.CutPrefix(token, "rbt_")
	id, secret, split := strings.Cut(rest, "_")
	return id, secret, ok && split && secret != ""
}

// namesOf are the names by which a credential may name a certificate.
func namesOf(cert *x509.Certificate) []string {
	names := append([]string(nil), cert.DNSNames...)
	for _, uri := range cert.URIs {
		names = append(names, uri.String())
	}
	return names
}

// HopHeader marks a call that one node passed on to another: it is never passed on again
// (RAFT P33).
const HopHeader = "raftboard-hop"

// PassedOn reports whether another node has forwarded this call.
func PassedOn(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, HopHeader)) > 0
}
