//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

const sharedList = "/shared_memory/list.txt"

// atAnyRate lets members write files as often as they like.
func atAnyRate(t *testing.T, c *client.Client) {
	t.Helper()
	settings := &boardpb.BoardSettings{Files: &boardpb.FileSettings{AnyRate: true}}
	res, err := c.SetBoard(background(t), "default", settings, 0)
	ok(t, "settings", res, err)
}

// addLine adds a line as an agent does that replaces the whole text: view, change, write, and again if
// somebody was faster.
func addLine(ctx context.Context, l *client.Loop, line string) error {
	for {
		res, err := l.ViewFile(ctx, sharedList)
		if err != nil {
			return err
		}
		_, err = l.CreateFile(ctx, sharedList, string(res.Value)+line+"\n", client.FileOptions{})
		if !errors.Is(err, client.ErrNotSeen) {
			return err
		}
	}
}

// SPEC 6.12 tests 2 and 16: writers that replace a whole file overwrite nobody, whatever happens to
// the leader.
func TestSixteenWritersOfOneFileLoseNothingAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const writers, lines = 16, 6
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		first := dial(t, cluster, "w0", cluster.Addrs()...)
		atAnyRate(t, first)
		res, err := first.Board("default").CreateFile(ctx, sharedList, "", client.FileOptions{})
		ok(t, "create", res, err)
		var wg sync.WaitGroup
		for w := range writers {
			l := openLoop(t, dial(t, cluster, fmt.Sprintf("w%d", w%4), cluster.Addrs()...), client.LoopOptions{})
			wg.Go(func() {
				for n := range lines {
					if err := addLine(ctx, l, fmt.Sprintf("%d-%d", w, n)); err != nil {
						t.Errorf("writer %d: %v", w, err)
						return
					}
					if w == 0 && n == lines/2 {
						cluster.Kill(cluster.Leader())
					}
				}
			})
		}
		wg.Wait()
		res, err = first.Board("default").ViewFile(ctx, sharedList)
		ok(t, "view", res, err)
		got := strings.Fields(string(res.Value))
		if len(got) != writers*lines || res.Version != 1+writers*lines {
			t.Errorf("%d lines at version %d, want %d at %d", len(got), res.Version, writers*lines, 1+writers*lines)
		}
		everyLineOnce(t, got, writers, lines)
	})
}

func everyLineOnce(t *testing.T, got []string, writers, lines int) {
	t.Helper()
	count := map[string]int{}
	for _, line := range got {
		count[line]++
	}
	for w := range writers {
		for n := range lines {
			if line := fmt.Sprintf("%d-%d", w, n); count[line] != 1 {
				t.Errorf("line %s is there %d times", line, count[line])
			}
		}
	}
}

// SPEC 6.12 test 5, trials T-33 and T-34: appends of ten members all land, once and whole, also where
// answers are lost.
func TestT33AppendsToOneFileAllLandOnceAlsoWhenAnswersAreLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const members, lines = 10, 50
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		atAnyRate(t, dial(t, cluster, "op", cluster.Addrs()...))
		loss := &losing{rand: rand.New(rand.NewPCG(33, 1))}
		var wg sync.WaitGroup
		for m := range members {
			as := fmt.Sprintf("w%d", m)
			c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: as, Dialer: loss.dialer(cluster.Dialer(as)),
				NoLeader: time.Minute, Timeout: 5 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			l := openLoop(t, c, client.LoopOptions{})
			wg.Go(func() {
				for n := range lines {
					if res, err := l.AppendToFile(ctx, sharedList, fmt.Sprintf("%d-%d", m, n), client.FileOptions{}); err != nil {
						t.Errorf("member %d: %v, %v", m, res, err)
					}
				}
			})
		}
		wg.Wait()
		if loss.off.Store(true); loss.lost.Load() == 0 {
			t.Error("no answer was lost")
		}
		res, err := dial(t, cluster, "op", cluster.Addrs()...).Board("default").ViewFile(ctx, "f-1")
		ok(t, "view", res, err)
		got := strings.Split(string(res.Value), "\n")
		if len(got) != members*lines {
			t.Errorf("%d lines, want %d", len(got), members*lines)
		}
		everyLineOnce(t, got, members, lines)
	})
}

// mixedWrite is the nth write of a member: to a file that all append to, and to one of its own, which it
// never views: what it knows of it is what it wrote.
func mixedWrite(ctx context.Context, l *client.Loop, member, n int) (*boardpb.Result, error) {
	own := fmt.Sprintf("/shared_memory/%d/draft", member)
	switch none := (client.FileOptions{}); n % 5 {
	case 0:
		return l.CreateFile(ctx, own, fmt.Sprintf("begun %d\n", n), none)
	case 1:
		return l.InsertIntoFile(ctx, own, 1, "more", none)
	case 2:
		return l.ReplaceInFile(ctx, own, "begun", "changed", none)
	case 3:
		return l.AppendToFile(ctx, sharedList, fmt.Sprintf("%d-%d", member, n/5), none)
	default:
		return l.RenameFile(ctx, own, fmt.Sprintf("/shared_memory/%d/%d", member, n), none)
	}
}

// SPEC 6.12-16: a thousand writes of all kinds while the leader is killed twice. Each is acknowledged once,
// with the next version of its file, and nobody is told to look at what only he wrote.
func TestAThousandMixedWritesAgreeThroughTwoFailovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const members, writes = 10, 100
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		op := dial(t, cluster, "op", cluster.Addrs()...)
		res, err := op.SetBoard(ctx, "default", &boardpb.BoardSettings{Files: &boardpb.FileSettings{AnyRate: true, MaxFiles: 1000}}, 0)
		ok(t, "settings", res, err)
		var mu sync.Mutex
		acked, dead := map[string][]uint64{}, -1
		var wg sync.WaitGroup
		for m := range members {
			l := openLoop(t, dial(t, cluster, fmt.Sprintf("w%d", m), cluster.Addrs()...), client.LoopOptions{})
			wg.Go(func() {
				for n := range writes {
					if m == 0 && n%40 == 30 {
						if dead >= 0 {
							cluster.Restart(dead)
						}
						dead = cluster.Leader()
						cluster.Kill(dead)
					}
					res, err := mixedWrite(ctx, l, m, n)
					if err != nil || res.Outcome != boardpb.Outcome_OUTCOME_OK {
						t.Errorf("write %d of member %d: %v, %v", n, m, res, err)
						return
					}
					mu.Lock()
					acked[res.Key] = append(acked[res.Key], res.Version)
					mu.Unlock()
				}
			})
		}
		wg.Wait()
		for key, versions := range acked {
			slices.Sort(versions)
			for i, v := range versions {
				if v != uint64(i+1) {
					t.Fatalf("%s: the acknowledged versions are %v", key, versions)
				}
			}
			res, err := op.Board("default").ViewFile(ctx, strings.TrimPrefix(key, "file:"))
			if ok(t, "view", res, err); res.Version != uint64(len(versions)) {
				t.Errorf("%s is at version %d after %d writes", key, res.Version, len(versions))
			}
		}
		if want := 1 + members*writes/5; len(acked) != want {
			t.Errorf("%d files, want %d", len(acked), want)
		}
	})
}

// SPEC SM-52: the hook decides nothing, and adds a notice only where the member goes on.
func TestTheNoticeHookLeavesTheDecisionAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx := background(t)
		l := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		news := func() {
			res, err := dial(t, cluster, "w2", cluster.Addrs()...).Board("default").AppendToFile(ctx, sharedList, "x", client.FileOptions{})
			ok(t, "append", res, err)
		}
		news()
		no := func(context.Context, client.Turn) (bool, error) { return false, nil }
		fails := func(context.Context, client.Turn) (bool, error) { return true, errors.New("broken") }
		for _, c := range []struct {
			name   string
			hook   func(context.Context, client.Turn) (bool, string, error)
			tools  int
			goesOn bool
			told   bool
			fails  bool
		}{
			{"the inner hook stops", l.NoticeHook(no, false), 1, false, false, false},
			{"the inner hook fails", l.NoticeHook(fails, false), 1, true, false, true},
			{"no tools, and that ends it", l.NoticeHook(nil, true), 0, false, false, false},
			{"tools", l.NoticeHook(nil, true), 1, true, true, false},
			{"nothing new", l.NoticeHook(nil, false), 0, true, false, false},
		} {
			goesOn, notice, err := c.hook(ctx, client.Turn{ToolCalls: c.tools})
			if goesOn != c.goesOn || (notice != "") != c.told || (err != nil) != c.fails {
				t.Errorf("%s: %v, %q, %v", c.name, goesOn, notice, err)
			}
		}
		text, err := l.Instructions(ctx)
		if err != nil || !strings.HasPrefix(text, "You are w1, ") {
			t.Errorf("instructions: %q, %v", text, err)
		}
	})
}

// A view whose answer was lost is repeated, and if the file changed in between there is no text to answer
// with. That is no empty file: the client looks again.
func TestAViewWhoseTextIsGoneIsTakenAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		views := 0
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
			if c.cmd.GetFileView() == nil {
				return c.routine()
			}
			if views++; views == 1 {
				return c.applied(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: "file:f-1", Version: 1, Replayed: true, ValueGone: true})
			}
			return c.applied(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: "file:f-1", Version: 2, Value: []byte("text")})
		})
		l := openLoop(t, s.client(client.Config{}, "n1:1"), client.LoopOptions{})
		res, err := l.ViewFile(background(t), sharedList)
		ok(t, "view", res, err)
		if string(res.Value) != "text" || views != 2 {
			t.Errorf("after %d views the file has %q", views, res.Value)
		}
	})
}
