package auth

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/metadata"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/refusal"
)

const newJoinString = "get a new one with `raftboard invite --node`"

// ResolveJoin returns the credential of the join string that a call brings. It always asks a majority, so that a node
// which is cut off cannot honour a string that was revoked.
func (s *Authenticator) ResolveJoin(ctx context.Context) (*boardpb.Credential, *boardpb.Result) {
	md, _ := metadata.FromIncomingContext(ctx)
	token, refused := bearer(md)
	if refused != nil {
		return nil, refused
	}
	n := s.Member.Node.Load()
	if n == nil {
		return nil, s.Member.NoMember()
	}
	view, err := n.Read(ctx, node.Consistency{Kind: node.Linearizable, Within: newsWait})
	if err != nil {
		return nil, refusal.NotDone("no majority confirms the join string: "+err.Error(), "repeat it, also at another node")
	}
	var c *boardpb.Credential
	if token != "" {
		c = findCaller(view, token, nil)
	}
	// The expiry is stored in board time, which stands still while the cluster is down. A forgotten join string must expire all
	// the same, so add its lifetime (ExpiresTMs - TMs) to the wall time of its creation, and compare that with the wall clock.
	if c.GetAdmitsNodes() && n.Wall().UnixMilli() < c.WallMs+c.ExpiresTMs-c.TMs {
		return c, nil
	}
	s.Metrics.Stranger()
	return nil, refusal.New(boardpb.Code_CODE_UNAUTHENTICATED, whyNoJoin(view.Cluster(), token, c != nil), newJoinString)
}

// whyNoJoin words the refusal of a join string. secretFits says that the token matches a credential that is still valid in board
// time.
func whyNoJoin(cluster *boardpb.ClusterRecord, token string, secretFits bool) string {
	id, _, _ := SplitToken(token)
	at := slices.IndexFunc(cluster.GetCredentials(), func(c *boardpb.Credential) bool { return c.Id == id && c.AdmitsNodes })
	switch {
	case at >= 0 && cluster.Credentials[at].RevokedBy != "":
		return fmt.Sprintf("the join string %s was revoked", id)
	case at >= 0 && (secretFits || board.CredentialByID(cluster, id) == nil):
		return fmt.Sprintf("the join string %s has expired", id)
	}
	return "the cluster does not know this join string"
}
