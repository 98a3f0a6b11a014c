package transport

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/enroll"
	"raftboard/transport/internal/peer"
)

const moveBoardsHint = "to move its boards, run `raftboard snapshot save FILE` while it runs as before, " +
	"and `raftboard snapshot restore FILE --new-cluster` in a cluster on another --data-dir"

// adopt creates a certificate authority for a cluster that `raftboard dev` has made. It refuses any other cluster that lacks an
// authority, because a new one would lock out the nodes and clients that the cluster already has.
func (s *Server) adopt() error {
	cfg := &s.cfg
	switch {
	case !s.holdsDevData():
		return &node.DirError{Dir: cfg.DataDir, What: "it belongs to a cluster, but does not hold that cluster's certificate authority",
			Hint: "start it with the flags that it had before; if it has lost its directory tls, copy tls/ca.crt and tls/ca.key from another node; " + moveBoardsHint}
	case !cfg.Enrollment.Init:
		return &node.DirError{Dir: cfg.DataDir, What: "it holds the boards of raftboard dev, and a node can only join without data",
			Hint: "join with an empty --data-dir, or found a cluster on this one with --init; " + moveBoardsHint}
	}
	cfg.Logger.Warn("adopting the data of raftboard dev; callers need a login from now on")
	return enroll.Store(cfg.DataDir).Found(enroll.Record{Founder: true, HasDevTokens: true})
}

// finishAdoption revokes the tokens that were created under dev, where any user of the machine could do so. The node must not answer
// calls yet, or such a token could create another.
func (s *Server) finishAdoption(ctx context.Context) error {
	n, said := s.member.Node.Load(), ""
	for err := s.revokeAllTokens(ctx, n); err != nil; err = s.revokeAllTokens(ctx, n) {
		if err.Error() != said {
			said = err.Error()
			s.cfg.Logger.Info("waiting to revoke the tokens of dev", "reason", said)
		}
		if err := errors.Join(n.Failure(), concurrent.Sleep(ctx, 100*time.Millisecond)); err != nil {
			return err
		}
	}
	store := enroll.Store(s.cfg.DataDir)
	record, err := store.Record()
	if err != nil {
		return unreadableRecord(s.cfg.DataDir, err)
	}
	record.HasDevTokens = false
	return store.SaveRecord(record)
}

func (s *Server) revokeAllTokens(ctx context.Context, n *node.Node) error {
	view, err := n.Read(ctx, node.Consistency{Kind: node.Linearizable})
	if err != nil {
		return err
	}
	operator := &boardpb.Actor{Principal: auth.NodeOperator, Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
	for _, token := range view.Cluster().GetCredentials() {
		if holds := board.CredentialByID(view.Cluster(), token.Id) != nil; !holds {
			continue
		}
		revoke := &boardpb.Command_CredentialRevoke{CredentialRevoke: &boardpb.CredentialRevoke{Id: token.Id}}
		result, err := n.Propose(ctx, &boardpb.Command{Actor: operator, Op: revoke})
		if err != nil {
			return err
		}
		if result.Outcome != boardpb.Outcome_OUTCOME_OK {
			return fmt.Errorf("the token %s was not revoked: %s %s", token.Id, result.Code, result.Message)
		}
		s.cfg.Logger.Warn("revoked a token that was created under dev", "name", token.Principal, "hint", "raftboard invite gives its holder a new login")
	}
	return nil
}

// holdsDevData tells whether the directory is that of a dev node that is alone and has never run with TLS.
func (s *Server) holdsDevData() bool {
	id := s.dir.Identity()
	// Only a node that has run with TLS has written the file that ReadLocalAccess reads.
	if _, err := ReadLocalAccess(s.cfg.DataDir); id.NodeName != "dev" || id.ClusterName != "dev" || !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	book := peer.OpenAddressBook(filepath.Join(s.cfg.DataDir, node.AddressBookFile), s.cfg.Logger)
	return slices.Equal(book.IDs(), []string{id.NodeID})
}
