//go:build compat

package compat

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

func (c *cluster) dial() *client.Client {
	c.t.Helper()
	conn, err := client.Dial(client.Config{Endpoints: c.addrs, As: "w1", Timeout: patience, NoLeader: patience})
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, conn.Close()) })
	return conn
}

func (c *cluster) board() *client.Board { return c.dial().Board("default") }

// newOperations tries an operation of each feature level above that of the release. Each stores a field of its level.
func (c *cluster) newOperations() (errs []error) {
	c.t.Helper()
	loop, err := c.board().OpenLoop(c.t.Context(), client.LoopOptions{TTL: time.Hour})
	must(c.t, err)
	held := "claims/z-held-by-" + loop.ID()
	// Under a budget, the operation of level 7 has something to store.
	c.run(newBinary, "queue limit claims/z-* --budget usd=1000 --per-job usd=1")
	must(c.t, succeeded(loop.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: held, Value: []byte("1")}}})))
	must(c.t, succeeded(loop.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: held}}})))
	commands := map[uint32]*boardpb.Command{
		7: {Op: &boardpb.Command_LendBudget{LendBudget: &boardpb.LendBudget{Key: held}}},
	}
	for level := oldLevel() + 1; level <= fsm.MaxLevel; level++ {
		command, listed := commands[level]
		if !listed {
			c.t.Fatalf("add an operation of feature level %d to newOperations, or nil if the level has none", level)
		}
		if command != nil {
			errs = append(errs, succeeded(loop.Do(c.t.Context(), command)))
		}
	}
	return errs
}

func (c *cluster) useNewOperations() {
	c.t.Helper()
	must(c.t, errors.Join(c.newOperations()...))
}

func (c *cluster) wantNewOperationsRefused(advice string) {
	c.t.Helper()
	for _, err := range c.newOperations() {
		wantNotActive(c.t, err, advice)
	}
}

func wantNotActive(t *testing.T, err error, advice string) {
	t.Helper()
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || !errors.Is(err, client.ErrNotActive) || !strings.Contains(refusal.Result.Hint, advice) {
		t.Errorf("got %v, want not_active with the advice %q", err, advice)
	}
}

func TestReleasedNodesRefuseWhatIsNewWithAdvice(t *testing.T) {
	t.Parallel()
	old := startCluster(t, 1, oldBinary)
	old.wantNewOperationsRefused("upgrade the nodes")
}

func TestAWorkerWorksOnAReleasedNodeUnlessItEndsWithItsQueue(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, oldBinary)
	c.run(oldBinary, "post claims/a 1")
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	var attempts []client.AttemptOutcome
	opts := client.WorkOptions{Pattern: "claims/*", UntilEmpty: true, RetryAfter: time.Millisecond, OnItem: func(a client.Attempt) {
		if attempts = append(attempts, a.Outcome); a.Outcome == client.AttemptParked {
			stop()
		}
	}}
	fails := func(context.Context, *client.Lease) (client.Done, error) { return client.Done{}, errors.New("no") }
	wantNotActive(t, c.board().Work(ctx, opts, fails), "upgrade the nodes first")
	opts.UntilEmpty = false
	must(t, c.board().Work(ctx, opts, fails))
	if got := fmt.Sprint(attempts); got != "[failed failed parked]" {
		t.Errorf("the attempts are %s", got)
	}

	c.restart(0, newBinary, holdAt(oldLevel()))
	c.awaitHealthy()
	c.run(newBinary, "post claims/b 1")
	c.run(newBinary, "work claims/b --until-empty -- /bin/cat")
}

func TestAReleasedNodeStillExportsForACallerWhoAcceptsAStaleCopy(t *testing.T) {
	t.Parallel()
	old := startCluster(t, 1, oldBinary)
	old.run(oldBinary, "post claims/kept 1")
	if file := old.run(newBinary, "board snapshot default --consistency stale"); !strings.Contains(file, "claims/kept") {
		t.Errorf("the export lacks the item: %s", file)
	}
}

func TestAMixedClusterRefusesABackupOfAHigherLevelOnEveryNode(t *testing.T) {
	t.Parallel()
	fresh := startCluster(t, 1, newBinary)
	fresh.useNewOperations()
	file := fresh.run(newBinary, "board snapshot default")

	mixed := startCluster(t, 2, oldBinary)
	mixed.restart(1, newBinary)
	// The command line would refuse the file before it reached the nodes.
	restore := mixed.dial().RestoreBoard("default")
	head, err := client.ReadExport(strings.NewReader(file), func(r *boardpb.SnapshotRecord) error { return restore.Record(t.Context(), r) })
	must(t, err)
	digest, err := hex.DecodeString(head.Digest)
	must(t, err)
	if _, err := restore.Finish(t.Context(), head.Rev, digest, ""); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("the restore gives %v", err)
	}
	mixed.awaitSameState()
}
