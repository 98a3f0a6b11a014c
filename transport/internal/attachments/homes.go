package attachments

import (
	"context"
	"errors"
	"path"

	"raftboard/internal/concurrent"
	"raftboard/transport/internal/blob"
)

// The mark of history.go reveals a copy of a data directory only if the original has been active since. So each node also notes in
// the store the fingerprint of its data directory, called its home. A leader that runs on another one deletes nothing.

func (s *Service) homeName(node string) string { return path.Join(s.clusterID(), "homes", node) }

// isAtHome tells whether this node runs on the data directory that the store has on record. If it has none, it records this one.
func (s *Service) isAtHome(ctx context.Context) (bool, error) {
	if s.Fingerprint == "" {
		return true, nil
	}
	name := s.homeName(s.Member.Self.Id)
	home, err := s.Store.Get(ctx, name)
	if errors.Is(err, blob.ErrMissing) {
		// A failure must not stop the deletions, because only they make room in a full store. The next probe tries again.
		_ = s.Store.Put(ctx, name, []byte(s.Fingerprint))
		return true, nil
	}
	return string(home) == s.Fingerprint, err
}

// settleHome records this node's data directory once the node follows a leader that has claimed the store. It then belongs to the
// original cluster, so the directory was only moved. A cluster of copies has no such leader.
func (s *Service) settleHome(ctx context.Context) {
	for pause := sweepPause; s.Fingerprint != "" && concurrent.Sleep(ctx, pause) == nil; {
		view := s.node().View()
		lead := markOf(view).Lead
		leader, term := s.node().Leader()
		// The view alone may be from before the copy was made.
		follows := leader != s.Member.Self.Id && leader == lead.Node && term == lead.Term
		if files, _ := view.StoredTotals(); files == 0 || !follows {
			continue
		}
		if atHome, err := s.isAtHome(ctx); atHome && err == nil {
			return
		}
		mark, err := s.getMark(ctx)
		leaderOwnsStore := err == nil && !mark.Forked && mark.Lead == lead
		if leaderOwnsStore && s.Store.Put(ctx, s.homeName(s.Member.Self.Id), []byte(s.Fingerprint)) == nil {
			return
		}
		pause = min(2*pause, rewriteEvery) // a bucket charges for each call
	}
}

// forgetHomes lets every node record its present data directory, and records this node's at once.
func (s *Service) forgetHomes(ctx context.Context) error {
	homes, err := s.Store.List(ctx, s.homeName(""))
	for _, home := range homes {
		err = errors.Join(err, s.Store.Remove(ctx, s.homeName(home.Name)))
	}
	if err == nil {
		_, err = s.isAtHome(ctx)
	}
	return err
}
