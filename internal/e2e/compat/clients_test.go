//go:build compat

package compat

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

// The released tree has scripts for every command, and example programs that use its Go client while
// members and the leader are killed. The overlay makes them start new nodes.
func TestReleasedClientsWorkAgainstNewNodes(t *testing.T) {
	testOldTree(t, "./cmd/raftboard", "-tags=long", "-run", "^(Test(Long)?Transcripts|TestTheExamplesOfTheClientComeToTheRightResult)$")
}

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
	must(c.t, succeeded(loop.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: held, Value: []byte("1")}}})))
	grant, err := loop.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: held}}})
	must(c.t, succeeded(grant, err))
	commands := map[uint32]*boardpb.Command{
		2: {Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/z-enqueued", Value: []byte("1"), DelayMs: 1}}}}},
		3: {Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/z-limited", MaxAttempts: 2}}},
		4: {Op: &boardpb.Command_TriggerAdd{TriggerAdd: &boardpb.TriggerAdd{Name: "z", On: "claims/z-*", Post: "claims/zz-", Existing: true}}},
		5: {Op: &boardpb.Command_TriggerAdd{TriggerAdd: &boardpb.TriggerAdd{Name: "z-stalled", On: "claims/z-*", Post: "claims/zs-", Event: boardpb.TriggerEvent_TRIGGER_EVENT_STALLED}}},
		6: {Op: &boardpb.Command_StoreSteps{StoreSteps: &boardpb.StoreSteps{Key: held, Generation: grant.Generation, Repeated: "twice"}}},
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

func (c *cluster) useNewOperations() (used bool) {
	c.t.Helper()
	errs := c.newOperations()
	must(c.t, errors.Join(errs...))
	// A backup for level 1 is refused while a delay runs, and board time passes only with the next entry of the log.
	b := c.board()
	c.await("the delay of the new item is over", func() bool {
		queue, _, err := b.Queue(c.t.Context(), "claims/z-*", client.ReadOptions{})
		return err == nil && queue.GetCounts().GetDelayed() == 0
	})
	return len(errs) > 0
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
	if oldLevel() < 5 { // a command without a loop takes another way through the client
		_, err := old.board().AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "z", On: "claims/z-*", Post: "claims/zs-", Event: boardpb.TriggerEvent_TRIGGER_EVENT_STALLED})
		wantNotActive(t, err, "upgrade the nodes")
	}
	if _, _, err := old.board().Queue(t.Context(), "claims/*", client.ReadOptions{}); oldLevel() == 1 {
		wantNotActive(t, err, "upgrade the nodes")
		_, err = old.try(newBinary, "work claims/none-* --until-empty -- /bin/true")
		if err == nil || !strings.Contains(err.Error(), "the leader is too old to tell when a queue is empty") {
			t.Errorf("got %v, want a refusal that names the cause", err)
		}
	} else {
		must(t, err)
	}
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
	higher := fresh.useNewOperations()
	file := fresh.run(newBinary, "board snapshot default")

	mixed := startCluster(t, 2, oldBinary)
	mixed.restart(1, newBinary)
	// The command line would refuse the file before it reached the nodes.
	restore := mixed.dial().RestoreBoard("default")
	head, err := client.ReadExport(strings.NewReader(file), func(r *boardpb.SnapshotRecord) error { return restore.Record(t.Context(), r) })
	must(t, err)
	digest, err := hex.DecodeString(head.Digest)
	must(t, err)
	if _, err := restore.Finish(t.Context(), head.Rev, digest, ""); errors.Is(err, client.ErrBadRequest) != higher {
		t.Errorf("the restore gives %v", err)
	}
	mixed.awaitSameState()
}
