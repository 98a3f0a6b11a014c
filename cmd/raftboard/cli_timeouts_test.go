package main

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/transport/clustertest"
)

// runOnVirtualTime runs a command in this process, and returns all that it printed.
func runOnVirtualTime(t *testing.T, c *clustertest.Cluster, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	a := newApp()
	a.remote.Dial, a.console.Stdout, a.console.Stderr = c.Dial, &stdout, &stderr
	defer a.remote.Close()
	root := a.root()
	root.PersistentPreRunE = a.console.Prepare
	root.SetArgs(args)
	root.SetOut(&stdout)
	err := root.ExecuteContext(t.Context())
	return stdout.String() + stderr.String(), err
}

func TestACommandGivesUpSoonWithoutANode(t *testing.T) {
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		closed, web := c.Members[0].Host+":81", c.Members[0].Host+":80"
		l, err := c.Net.Listen(web)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				_, _ = conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
				_ = conn.Close()
			}
		}()
		for addr, limit := range map[string]time.Duration{closed: time.Second, web: 5 * time.Second} {
			began := time.Now()
			_, err := runOnVirtualTime(t, c, "get", "facts/a", "--as", "ann", "--endpoints", addr)
			if took := time.Since(began); exitcode.From(err) != exitcode.Unavailable || took > limit {
				t.Errorf("%s: want unavailable within %v, got %v after %v", addr, limit, err, took)
			}
		}
	})
}

func TestTheCheckIsCriticalAsSoonAsTheMajorityIsLost(t *testing.T) {
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader := c.Leader()
		for lost := 1; lost <= 2; lost++ {
			c.Kill((leader + lost) % 3)
			out, err := runOnVirtualTime(t, c, "status", "--check", "--as", "ann", "--endpoints", c.Addr(leader))
			if exit, is := errors.AsType[*exitcode.Silent](err); !is || exit.Status != lost || !strings.Contains(out, "is unreachable") {
				t.Errorf("with %d nodes lost, the check ended with %v and printed %s", lost, err, out)
			}
		}
	})
}
