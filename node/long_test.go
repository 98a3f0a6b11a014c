//go:build long

package node_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// T-82, the second half: the kill comes while a follower installs a snapshot.
func TestT82AFollowerKilledAtTenPointsOfARestoreCatchesUp(t *testing.T) {
	t.Parallel()
	where := paths(t, 3)
	synctest.Test(t, func(t *testing.T) {
		var late int
		var p *pictures
		c := onPaths(t, where, func(i int, s node.Stores) node.Stores {
			if p != nil && i == late {
				s.Snapshots = pictured{s.Snapshots, p, 256}
			}
			return s
		}, nil)
		boards(t, c, 0, 2)
		late = (c.WaitLeader().Index + 1) % 3
		c.Crash(late)
		for i := range 4 {
			boards(t, c, 2+4*i, 6+4*i, (late+1)%3, (late+2)%3)
		}
		p = &pictures{t: t, from: where[late], on: true}
		c.Restart(late)
		c.WaitSame()
		killed := p.some(10)
		if len(killed) < 10 || c.Members[late].Node.Status().LastRestore < 0 {
			t.Fatalf("only %d moments of a restore", len(killed))
		}
		for i, dir := range killed {
			c.Crash(late)
			where[late] = dir
			c.Restart(late)
			c.WaitSame()
			hasBoards(t, c.Members[late].Node, 18, fmt.Sprint("killed at point ", i))
			if err := c.Members[late].Died(); err != nil {
				t.Errorf("killed at point %d it stopped: %v", i, err)
			}
		}
	})
}

func TestHoursPassWithLeadersThatComeAndGo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) { cfg.Timing.Commit = 200 * time.Millisecond }})
		c.WaitLeader()
		live := newWorker(t, c, "live", "claims/live", time.Minute)
		dead := newWorker(t, c, "dead", "claims/dead", time.Minute)
		began, length := time.Now(), time.Hour
		if raceEnabled {
			length = 10 * time.Minute
		}
		for round := 0; time.Since(began) < length; round++ {
			time.Sleep(30 * time.Second)
			if !live.renew() {
				t.Fatalf("after %v the live holder lost its lease", time.Since(began))
			}
			if round%20 == 19 {
				old := c.WaitLeader()
				c.Crash(old.Index)
				c.WaitLeader()
				c.Restart(old.Index)
			}
		}
		if dead.held() {
			t.Error("the dead holder kept its lease")
		}
		c.WaitSame()
		if got := c.WaitLeader().Node.View().T(); got < length.Milliseconds()*5/6 {
			t.Errorf("board time is only %d ms after %v", got, length)
		}
	})
}

// T-82: the newest snapshot is damaged on one of three nodes, which then starts from the one
// before and its log, or says how to join anew; never does it show another state.
func TestT82ANodeWithABrokenSnapshotStartsFromThePreviousOneAndSaysWhich(t *testing.T) {
	t.Parallel()
	for name, damage := range damages(t) {
		t.Run(name, func(t *testing.T) {
			where := paths(t, 3)
			synctest.Test(t, func(t *testing.T) {
				said := &heard{}
				c := onPaths(t, where, nil, hclog.New(&hclog.LoggerOptions{Output: said, Level: hclog.Warn}))
				for i := range 4 {
					boards(t, c, 3*i, 3*i+3, 0, 1, 2)
				}
				boards(t, c, 12, 15)
				victim := (c.WaitLeader().Index + 1) % 3
				c.Crash(victim)
				bad := filepath.Base(newest(t, where[victim])[0])
				damage(where[victim])
				err := c.TryRestart(victim)
				var dir *node.DirError
				switch {
				case errors.As(err, &dir) && strings.Contains(dir.Hint, "raftboard node remove"):
					t.Logf("it does not start: %v; %s", err, dir.Hint)
					return // from peers, as a new member: TestT85 of transport does what it says
				case err != nil:
					t.Fatal(err)
				}
				mustPropose(t, c.WaitLeader().Node, create("after"))
				c.WaitSame()
				hasBoards(t, c.Members[victim].Node, 15, name)
				time.Sleep(time.Minute) // ticks carry digests
				for _, m := range c.Members {
					if m.Died() != nil {
						t.Errorf("%s stopped: %v", m.Name, m.Died())
					}
				}
				if !strings.Contains(said.text(), bad) {
					t.Errorf("nothing names the bad snapshot %s: %s", bad, said.text())
				}
			})
		})
	}
}
