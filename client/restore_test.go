//go:build medium || long

package client_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

// T-31, T-55: a board that was saved at one rev and restored after it went on is another
// incarnation, for handles, for cursors and for generations, on the cluster it came from and
// on a fresh one, whose board time is far behind; across a leader change in the middle.
func TestARestoredBoardIsAnotherIncarnation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		op := dial(t, cluster, "op", cluster.Addrs()...)
		w := dial(t, cluster, "w1", cluster.Addrs()...)
		b := w.Board("default")
		l := openLoop(t, w, client.LoopOptions{})
		for i := range uint64(40) { // several parts
			res, err := b.Append(ctx, fmt.Sprintf("facts/%d", i), fmt.Appendf(nil, `%q`, strings.Repeat("x", 30_000)), client.AppendOptions{})
			ok(t, "append", res, err)
		}
		res, err := l.Set(ctx, "claims/gg", []byte(`"work"`), client.SetOptions{})
		ok(t, "post", res, err)
		lease := claim(t, ctx, l, "claims/gg", time.Minute)
		var file bytes.Buffer
		saved, err := op.Board("default").Export(ctx, &file)
		if err != nil {
			t.Fatal(err)
		}
		for range 100 {
			res, err = b.Append(ctx, "facts/x", []byte(`"later"`), client.AppendOptions{})
			ok(t, "append", res, err)
		}
		cursor := res.Rev
		time.Sleep(5 * time.Minute)

		fresh := clustertest.Start(t, clustertest.Options{Nodes: 1})
		restoreAgain(t, fresh, dial(t, fresh, "op", fresh.Addrs()...), file.Bytes(), saved, "")
		made := restoreAgain(t, cluster, op, file.Bytes(), saved, saved.Incarnation)
		if made.Rev != saved.Rev+1 || made.Incarnation == saved.Incarnation {
			t.Errorf("restored %+v as %v", saved, made)
		}

		var e *client.Error
		_, err = b.Append(ctx, "facts/y", []byte(`"old handle"`), client.AppendOptions{})
		if !errors.Is(err, client.ErrReset) || !errors.As(err, &e) || e.Result.Incarnation != made.Incarnation {
			t.Errorf("a write through a handle of the old incarnation: %v", err)
		}
		if res, err := lease.Complete(ctx, []byte(`1`), ""); !errors.Is(err, client.ErrReset) && !errors.Is(err, client.ErrLoopEnded) {
			t.Errorf("a holder of the old incarnation completes: %v, %v", res, err)
		}
		now := w.Board("default")
		for range 2 { // at once, and when the board has gone past the cursor
			watch, err := b.Watch(ctx, client.WatchOptions{Patterns: []string{"**"}, FromRev: cursor})
			if err == nil {
				_, err = watch.Next(ctx)
			}
			if !errors.Is(err, client.ErrReset) || !errors.As(err, &e) || e.Result.Incarnation != made.Incarnation || e.Result.Rev == 0 {
				t.Errorf("a cursor of the old incarnation: %v", err)
			}
			for range 150 {
				res, err := now.Append(ctx, "facts/z", []byte(`"new"`), client.AppendOptions{})
				ok(t, "append", res, err)
			}
		}
		again, err := now.OpenLoop(ctx, client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		mine, _, err := again.Claim(ctx, "claims/gg", client.ClaimOptions{Duration: time.Minute})
		if err != nil || mine.Generation() <= 1<<40 || lease.Generation() >= 1<<40 {
			t.Errorf("claimed %v, %v; it was at generation %d", mine, err, lease.Generation())
		}
		if head, _, err := now.Describe(ctx, client.ReadOptions{}); err != nil || head.Head.Incarnation != made.Incarnation {
			t.Errorf("%v, %v", head, err)
		}
	})
}

// restoreAgain restores what an export holds, with the leader killed between two parts.
func restoreAgain(t *testing.T, cluster *clustertest.Cluster, op *client.Client, file []byte, saved client.Exported, replaces string) *boardpb.Result {
	t.Helper()
	ctx, r := background(t), op.RestoreBoard(saved.Board)
	records, killed := 0, len(cluster.Members) < 3
	_, err := client.ReadExport(bytes.NewReader(file), func(record *boardpb.SnapshotRecord) error {
		if records++; records > 20 && !killed {
			killed = true
			dead := cluster.Leader()
			cluster.Kill(dead)
			cluster.WaitReady()
			cluster.Restart(dead)
		}
		return r.Record(ctx, record)
	})
	if err != nil {
		t.Fatal(err)
	}
	digest, err := hex.DecodeString(saved.Digest)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Finish(ctx, saved.Rev+1, digest, replaces); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("finished at a wrong rev: %v", err)
	}
	once := client.WithIdempotencyKey(ctx, "restore-"+replaces)
	made, err := r.Finish(once, saved.Rev, digest, replaces)
	ok(t, "restore", made, err)
	if repeated, err := r.Finish(once, saved.Rev, digest, replaces); err != nil || !repeated.Replayed || repeated.Incarnation != made.Incarnation {
		t.Errorf("made %v, again %v, %v", made, repeated, err)
	}
	if _, err := r.Finish(ctx, saved.Rev, digest, made.Incarnation); !errors.Is(err, client.ErrWrongState) {
		t.Errorf("finished twice: %v", err)
	}
	return made
}
