//go:build deploy

package memorycap

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/client"
)

func TestAFlippedBitInTheValuesOfTheLeaderStopsItAndReachesNoJob(t *testing.T) {
	c := startForJobs(t, program(t), 3, smallNode)
	posted := c.post(4)
	leader, err := c.Leader(t.Context())
	check(t, err)
	flipBit(t, filepath.Join(c.dir, leader.Name, "raft", "values"), 40*inputBytes+100)

	check(t, c.board.Work(t.Context(), client.WorkOptions{Pattern: "claims/**", Concurrency: 8, UntilEmpty: true},
		func(_ context.Context, l *client.Lease) (client.Done, error) {
			if !bytes.Equal(l.Value(), prose(l.Key(), inputBytes)) {
				t.Errorf("the job of %s got another input", l.Key())
			}
			return client.Done{Result: prose(l.Key(), resultBytes)}, nil
		}))
	ended := c.Await(t.Context(), patience, "the leader did not end", func() bool { return false })
	if leader.Alive() || !strings.Contains(leader.LastWords(), "has changed since it was written") {
		t.Fatal(ended)
	}
	check(t, c.Restart(leader))
	c.awaitHealthy()
	c.wantJobs(posted)
}

func flipBit(t *testing.T, path string, offset int64) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	check(t, err)
	var one [1]byte
	_, err = file.ReadAt(one[:], offset)
	check(t, err)
	_, err = file.WriteAt([]byte{one[0] ^ 1}, offset)
	check(t, err)
	check(t, file.Close())
}
