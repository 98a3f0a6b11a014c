//go:build medium || long

package attachments_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

const forked = "another cluster with the same id"

// copyOf copies the data directory of an idle lone node into a network of its own, and does not start it.
func copyOf(f *fixture) *fixture {
	twin := *f
	twin.Servers = must(clustertest.Open(clustertest.Options{Dir: f.t.TempDir(), Nodes: 1, Configure: func(_ int, c *transport.Config) {
		c.Attachments, c.OpenStores = f.stores[0], node.OpenStores
	}}))
	f.t.Cleanup(twin.Close)
	noError(os.CopyFS(twin.Member(0).Dir, os.DirFS(f.Member(0).Dir)))
	return &twin
}

func TestACopyOfADataDirectoryDeletesNoFileOfTheOriginal(t *testing.T) {
	t.Parallel()
	for name, afterTheCopy := range map[string]func(*fixture){
		"the original is idle":  func(*fixture) {},
		"the original restarts": func(f *fixture) { f.restart(0) },
		"the original is down":  func(f *fixture) { noError(f.Stop(0)) },
		"the original goes on, and is then down": func(f *fixture) {
			f.put("facts/b", []byte("a"))
			time.Sleep(6 * time.Minute)
			noError(f.Stop(0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := start(t, t.TempDir())
				f.setGrace(time.Second)
				f.put("facts/a", []byte("a"))
				time.Sleep(time.Minute)
				twin := copyOf(f)
				afterTheCopy(f)
				noError(twin.Found())
				twin.deleteBoard("default")
				time.Sleep(2 * time.Minute)
				if f.Running(0) == nil {
					noError(f.Found())
				}
				f.want(0, "facts/a", []byte("a"))
				f.eventually("both warn", func() bool { return f.warns(forked) && twin.warns(forked) })

				twin.check(&wirepb.CheckAttachmentsRequest{AcceptStore: true}) // by mistake, while the other still runs
				time.Sleep(2 * time.Minute)
				f.want(0, "facts/a", []byte("a"))

				twin.Kill(0)
				f.check(&wirepb.CheckAttachmentsRequest{AcceptStore: true})
				f.deleteBoard("default")
				time.Sleep(time.Minute)
				if left := f.objects("parts"); len(left) > 0 || f.warns(forked) {
					t.Errorf("after the copy has gone, the store has %v and the status says %q", left, f.status().Warnings)
				}
			})
		})
	}
}

// moveDir restarts nodes on what looks like a copy of their data directories.
func (f *fixture) moveDir(nodes ...int) {
	for _, i := range nodes {
		noError(f.Stop(i))
		version := filepath.Join(f.Member(i).Dir, "VERSION")
		noError(os.WriteFile(version+".new", must(os.ReadFile(version)), 0o600))
		noError(os.Rename(version+".new", version))
	}
	for _, i := range nodes {
		noError(f.TryRestart(i))
	}
	f.eventually("all are ready", func() bool { return f.AllReady() })
	time.Sleep(time.Minute)
}

func TestNodesThatMoveOneByOneAreNoCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := t.TempDir()
		f := start(t, store, store, store)
		f.setGrace(time.Second)
		f.put("facts/a", []byte("a"))
		time.Sleep(time.Minute)
		for i := range 3 {
			f.moveDir(i)
		}
		f.put("facts/b", []byte("b"))
		f.deleteBoard("default")
		time.Sleep(time.Minute)
		if left := f.objects("parts"); len(left) > 0 || f.warns(forked) {
			t.Fatalf("the store has %v and the status says %q", left, f.status().Warnings)
		}

		f.put("facts/c", []byte("c"))
		f.moveDir(0, 1, 2) // nothing shows that the original is gone
		for range 3 {
			leader, _ := f.FindLeader()
			f.restart(leader)
			time.Sleep(time.Minute)
			if !f.warns(forked) {
				t.Fatal("a copy of all nodes has taken over the store")
			}
		}
	})
}

func TestChangesOfTheLeaderAreOneHistory(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		store := newStore(t)
		f := start(t, store, store, store)
		f.setGrace(time.Second)
		var mark []byte
		for i := range byte(3) {
			f.put("facts/a", []byte{i})
			before := string(mark)
			f.eventually("the leader has left its mark", func() bool {
				mark, _ = f.store.Get(f.ctx, f.id+"/history")
				return string(mark) != before
			})
			leader, _ := f.FindLeader()
			f.restart(leader)
		}
		f.deleteBoard("default")
		f.eventually("the files go", func() bool { return len(f.objects("parts")) == 0 })
	})
}
