package transport

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"raftboard/node"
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
	cfg.Logger.Warn("adopting the data of raftboard dev; callers need a login from now on",
		"hint", "tokens that anybody created under dev stay valid, so check raftboard token list")
	return enroll.Store(cfg.DataDir).Found(enroll.Record{Founder: true})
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
