package transport_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// backedUpRevs takes a snapshot and an export, and returns the rev of the default board in each.
func backedUpRevs(t *testing.T, conn *client.Client, stale bool) (revs [2]uint64, errs [2]error) {
	t.Helper()
	snapshot, export := conn.Cluster().Snapshot, conn.Board("default").Export
	if stale {
		snapshot, export = conn.Cluster().SnapshotStale, conn.Board("default").ExportStale
	}
	var file bytes.Buffer
	if _, _, errs[0] = snapshot(t.Context(), &file); errs[0] == nil {
		_, err := fsm.ReadSnapshot(&file, func(r *boardpb.SnapshotRecord) error {
			if r.Board == "default" {
				revs[0] = max(revs[0], r.GetHead().GetRev())
			}
			return nil
		})
		noError(t, err)
	}
	exported, err := export(t.Context(), io.Discard)
	revs[1], errs[1] = exported.Rev, err
	return revs, errs
}

func TestABackupHoldsEveryAcknowledgedWriteOrFails(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		cutOff := c.Leader()
		before := as(t, c, "w", cutOff).ok(add("facts/a", "1")).Rev
		c.Isolate(cutOff)
		after := as(t, c, "w", c.Leader(cutOff)).ok(add("facts/a", "2")).Rev

		revs, errs := backedUpRevs(t, dialNodes(t, c, c.Addr(cutOff), c.Addr((cutOff+1)%3)), false)
		if noError(t, errors.Join(errs[:]...)); revs != [2]uint64{after, after} {
			t.Errorf("with another node to ask, the backups are at the revs %v, want %d", revs, after)
		}
		_, errs = backedUpRevs(t, dialNodes(t, c, c.Addr(cutOff)), false)
		for _, err := range errs {
			if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "--consistency stale") {
				t.Errorf("a backup of the lone node: %v", err)
			}
		}
		revs, errs = backedUpRevs(t, dialNodes(t, c, c.Addr(cutOff)), true)
		if noError(t, errors.Join(errs[:]...)); revs != [2]uint64{before, before} {
			t.Errorf("the stale backups are at the revs %v, want %d", revs, before)
		}

		// A released client asks for the snapshot and nothing else.
		chunks, err := receiveAll(wirepb.NewClusterClient(c.Conn("client", cutOff)).Snapshot(clustertest.As(atNewestLevel(t.Context()), "op"), &wirepb.SnapshotRequest{}))
		if len(chunks) > 0 || err == nil || detail(t, err).Code != boardpb.Code_CODE_UNAVAILABLE {
			t.Errorf("the lone node sent %d chunks: %v", len(chunks), err)
		}
	})
}

func TestAStaleBackupIsRefusedWhileARestartedNodeHasNotAppliedItsLog(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		conn := dialNodes(t, c, c.Addr(0))
		appendFacts(t, conn.Board("default"), 1)
		_, errs := backedUpRevs(t, dialNodes(t, c, c.Addr(0)), false) // the node keeps that snapshot
		noError(t, errors.Join(errs[:]...))
		appendFacts(t, conn.Board("default"), 1)
		time.Sleep(time.Second)
		c.Kill(0, 1, 2)
		c.Restart(0)
		_, errs = backedUpRevs(t, dialNodes(t, c, c.Addr(0)), true)
		for _, err := range errs {
			if err == nil || !strings.Contains(err.Error(), "has not applied its log") {
				t.Errorf("a stale backup: %v", err)
			}
		}
	})
}
