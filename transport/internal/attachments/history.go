package attachments

import (
	"context"
	"encoding/json"
	"errors"
	"path"
	"slices"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/blob"
)

// A cluster that runs on a copy of a data directory has the id of the original, so each would delete files that the other still
// needs. To detect that, the leader keeps a historyMark in the store, which holds its leadership (term and node) and its board
// time. If a leader finds a mark that its own cluster cannot have written, it raises an objection: it writes a mark with Forked
// set, which stops the deletions of both clusters. This mark is not the marker of findMarker, which only shows that the store is
// the right one.

const (
	readMarkEvery = 10 * time.Second
	// A new leader cannot tell the mark of its predecessor from that of another cluster that still runs. So it deletes nothing
	// for this long, in which the other cluster would object.
	objectionWait = 3 * readMarkEvery

	forkedWarning = "no attached file is deleted, because a data directory was copied or moved, and another cluster with the same id may need the store; " +
		"stop the copy or give it its own id with `raftboard recover`, and then run `raftboard attachments check --accept-store` on the cluster that you keep"
)

type leadership struct {
	Term   uint64 `json:"term"`
	Node   string `json:"node"`
	WallMs int64  `json:"wall_ms"`
}

func leadershipOf(l *boardpb.Leadership) leadership { return leadership{l.Term, l.NodeId, l.WallMs} }

type historyMark struct {
	Lead   leadership `json:"lead"`
	TMs    int64      `json:"t_ms"`
	Forked bool       `json:"forked,omitempty"`
}

func markOf(view *state.View) historyMark {
	mark := historyMark{TMs: view.T()}
	if all := view.Cluster().Leaderships; len(all) > 0 {
		mark.Lead = leadershipOf(all[len(all)-1])
	}
	return mark
}

// isPastOf tells whether the cluster of this view can have written the mark: it had the mark's leadership, and reached the mark's
// board time before the next leadership began.
func (m historyMark) isPastOf(view *state.View) bool {
	if m.Forked {
		return false
	}
	all := view.Cluster().Leaderships
	ended := view.T() // the board time at which the leadership l ended, or the present for the newest
	for _, l := range slices.Backward(all) {
		if leadershipOf(l) == m.Lead {
			return m.TMs <= ended
		}
		ended = l.TMs
	}
	// The cluster remembers only its latest leaderships. Accept a mark that is older than all of them.
	return len(all) >= state.MaxLeaderships && m.Lead.Term <= all[0].Term && m.TMs <= ended
}

// history is what a leader knows of the mark. Apart from forked, only the loop that deletes files uses it.
type history struct {
	forked            atomic.Bool
	lead              leadership // of this node, when it last read the mark
	readAt, writtenAt time.Time
	waitUntil         time.Time // no file is deleted until the mark has been read at or after this time
}

func (s *Service) historyName() string { return path.Join(s.clusterID(), "history") }

func (s *Service) getMark(ctx context.Context) (mark historyMark, _ error) {
	text, err := s.Store.Get(ctx, s.historyName())
	if err == nil && json.Unmarshal(text, &mark) != nil {
		mark.Forked = true // a damaged mark may have been an objection, so treat it as one
	}
	return mark, err
}

func (s *Service) putMark(ctx context.Context, mark historyMark) error {
	text, err := json.Marshal(mark)
	if err != nil {
		return err
	}
	return s.Store.Put(ctx, s.historyName(), text)
}

// ownsStore tells whether this leader may delete files. It must be called regularly, also while there are none to delete.
func (s *Service) ownsStore(ctx context.Context) (bool, error) {
	h := &s.history
	if view := s.node().View(); markOf(view).Lead != h.lead || time.Since(h.readAt) >= readMarkEvery {
		if hasStore, err := s.followMark(ctx, view); !hasStore || err != nil {
			return false, err
		}
		h.lead, h.readAt = markOf(view).Lead, time.Now()
	}
	return !h.forked.Load() && !h.readAt.Before(h.waitUntil), nil
}

// followMark reads the mark, objects if it is from another history, and otherwise brings it up to date.
func (s *Service) followMark(ctx context.Context, view *state.View) (hasStore bool, _ error) {
	h, own := &s.history, markOf(view)
	found, err := s.getMark(ctx)
	switch {
	case errors.Is(err, blob.ErrMissing): // no mark yet; write one below only if the store is this cluster's
		if marked, err := s.findMarker(ctx, view); !marked {
			return false, err
		}
	case err != nil:
		return false, err
	case !found.isPastOf(view):
		h.waitUntil = time.Now().Add(objectionWait)
		return true, s.object(ctx, found)
	// This node has just become the leader, and has found the mark of an earlier one.
	case found.Lead != own.Lead && h.lead != own.Lead:
		h.waitUntil = time.Now().Add(objectionWait)
	}
	if found.Lead != own.Lead { // this leadership has not claimed the store yet
		if atHome, err := s.isAtHome(ctx); err != nil {
			return false, err
		} else if !atHome {
			return true, s.raiseObjection(ctx, found)
		}
	}
	h.forked.Store(false)
	// Write the mark at once for a new leadership, and only now and then if just the board time has advanced.
	if found.Lead != own.Lead || found != own && time.Since(h.writtenAt) >= rewriteEvery {
		// A failure must not stop the deletions, because only they make room in a full store.
		if s.putMark(ctx, own) == nil {
			h.writtenAt = time.Now()
		} else {
			s.RenewProof(0) // make the next probe of the store try a write, so that it reports the failure
		}
	}
	return true, nil
}

// object raises an objection, which stops the deletions of every cluster with this id. It first checks the mark against a fresh
// view, because the mark may only have been newer than this node's state.
func (s *Service) object(ctx context.Context, found historyMark) error {
	view, err := s.freshView(ctx)
	if err != nil || found.isPastOf(view) {
		return err
	}
	return s.raiseObjection(ctx, found)
}

func (s *Service) raiseObjection(ctx context.Context, found historyMark) error {
	if !s.history.forked.Swap(true) {
		s.Logger.Error(forkedWarning, "store", s.Store.Location)
	}
	if found.Forked {
		return nil
	}
	return s.putMark(ctx, historyMark{Forked: true})
}

// acceptHistory lets the deletions go on. If the other cluster still runs, it objects again before they do.
func (s *Service) acceptHistory(ctx context.Context, view *state.View, by string) error {
	if err := s.forgetHomes(ctx); err != nil {
		return err
	}
	found, err := s.getMark(ctx)
	if errors.Is(err, blob.ErrMissing) {
		return nil
	}
	if err != nil || found.isPastOf(view) {
		return err
	}
	s.Logger.Warn("an operator has accepted a store that another cluster with this id has used", "store", s.Store.Location, "by", by)
	if err = s.putMark(ctx, markOf(view)); err == nil {
		s.history.forked.Store(false)
	}
	return err
}
