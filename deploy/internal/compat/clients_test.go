//go:build compat

package compat

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// The released tree has scripts for every command, and example programs that use its Go client while
// members and the leader are killed. The overlay makes them start new nodes.
func TestReleasedClientsWorkAgainstNewNodes(t *testing.T) {
	testOldTree(t, "./cmd/raftboard", "-run", "^(TestTranscripts|TestTheExamplesOfTheClientComeToTheRightResult)$")
}

func (c *cluster) dial() *client.Client {
	c.t.Helper()
	conn, err := client.Dial(client.Config{Endpoints: c.addrs, As: "w1", Timeout: patience, NoLeader: patience})
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, conn.Close()) })
	return conn
}

func (c *cluster) board() *client.Board { return c.dial().Board("default") }

// enqueue tries an operation of feature level 2.
func (c *cluster) enqueue() error {
	_, err := c.board().Enqueue(c.t.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/enqueued", Value: []byte("1")}}})
	return err
}

func wantNotActive(t *testing.T, err error, advice string) {
	t.Helper()
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || !errors.Is(err, client.ErrNotActive) || !strings.Contains(refusal.Result.Hint, advice) {
		t.Errorf("got %v, want not_active with the advice %q", err, advice)
	}
}

func TestReleasedNodesRefuseWhatIsNewWithAdvice(t *testing.T) {
	old := startCluster(t, 1, oldBinary)
	wantNotActive(t, old.enqueue(), "upgrade the nodes")
	_, _, err := old.board().Queue(t.Context(), "claims/*", client.ReadOptions{})
	wantNotActive(t, err, "upgrade the nodes")
}

func TestAMixedClusterRefusesABackupOfAHigherLevelOnEveryNode(t *testing.T) {
	fresh := startCluster(t, 1, newBinary)
	must(t, fresh.enqueue())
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
