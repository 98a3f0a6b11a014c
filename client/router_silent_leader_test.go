//go:build medium || long

package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/node/nodetest"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestAWriteOutlastsASilentLeaderByLittle(t *testing.T) {
	t.Parallel()
	const ms, rounds = time.Millisecond, 7
	for name, test := range map[string]struct {
		options         clustertest.Options
		isolated        bool // the client still reaches the leader
		withFollower    bool // a follower falls silent too
		forwarded       bool // the caller talks to one follower, as over HTTP
		median, longest time.Duration
	}{
		"it stops":                 {median: 600 * ms, longest: 800 * ms},
		"it is cut off":            {isolated: true, median: 600 * ms, longest: 800 * ms},
		"a follower forwards":      {forwarded: true, median: 600 * ms, longest: 800 * ms},
		"two of five stop":         {options: clustertest.Options{Nodes: 5}, withFollower: true, median: 800 * ms, longest: 3000 * ms},
		"a round trip takes 50 ms": {options: clustertest.Options{Hop: 25 * ms}, median: 1200 * ms, longest: 3000 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, test.options)
				ctx, dice := background(t), rand.New(rand.NewPCG(1, 2))
				loop := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
				var gaps []time.Duration
				for round := range rounds {
					time.Sleep(time.Second + time.Duration(dice.Int64N(int64(100*ms))))
					cluster.WaitReady()
					leader, follower := cluster.Leader(), cluster.Follower()
					write := func(key string) {
						res, err := loop.Set(ctx, key, []byte("{}"), client.SetOptions{})
						ok(t, key, res, err)
					}
					if test.forwarded {
						write = writesAt(ctx, t, wirepb.NewBoardClient(cluster.Conn("w2", follower)))
					}
					write(fmt.Sprint("claims/before", round))
					_, term := cluster.Running(leader).Node().Leader()
					silent := []int{leader}
					if test.withFollower {
						silent = append(silent, follower)
					}
					for _, i := range silent {
						if test.isolated {
							cluster.Isolate(i)
						} else {
							cluster.Net.Hold(cluster.Members[i].Host)
						}
					}
					began := time.Now()
					write(fmt.Sprint("claims/after", round))
					gaps = append(gaps, time.Since(began))
					if _, next := cluster.Running(cluster.Leader(silent...)).Node().Leader(); next != term+1 && test.longest < time.Second {
						t.Errorf("round %d: the term went from %d to %d", round, term, next)
					}
					time.Sleep(2 * time.Second) // after a mere pause, the followers would wait longer the next time
					for _, i := range silent {
						if test.isolated {
							cluster.Rejoin(i)
						} else {
							cluster.Net.Release(cluster.Members[i].Host, 0, 0)
						}
					}
				}
				slices.Sort(gaps)
				t.Log(gaps)
				if gaps[rounds/2] > test.median || gaps[rounds-1] > test.longest {
					t.Errorf("the median must be within %v, and the longest within %v", test.median, test.longest)
				}
			})
		})
	}
}

// writesAt writes through one node, and repeats a write whose outcome is unknown, as the gateway does.
func writesAt(ctx context.Context, t *testing.T, node wirepb.BoardClient) func(key string) {
	return func(key string) {
		cmd := &boardpb.Command{Board: "default", IdempotencyKey: key,
			Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/k", Value: []byte("1")}}}
		resp, err := node.Apply(clustertest.As(ctx, "w2"), &wirepb.ApplyRequest{Command: cmd})
		if status.Code(err) == codes.Unavailable {
			resp, err = node.Apply(clustertest.As(ctx, "w2"), &wirepb.ApplyRequest{Command: cmd})
		}
		ok(t, key, resp.GetResult(), err)
	}
}

func TestTheClientStaysWithALeaderThatIsOnlySlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{})
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "w1", Dialer: cluster.Dialer("w1"), OnState: func(s client.State) {
			if s.Kind == client.StateReconnecting {
				t.Errorf("it left %s: %v", s.Endpoint, s.Err)
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		loop, disk := openLoop(t, c, client.LoopOptions{}), cluster.Members[cluster.Leader()].Disk
		disk.Break(nodetest.Fault{Slow: 700 * time.Millisecond})
		res, err := loop.Set(background(t), "claims/a", []byte("{}"), client.SetOptions{})
		ok(t, "post", res, err)
		disk.Break(nodetest.Fault{})
	})
}

// Callers with short deadlines give each node up before the election is over, and rest between their tries.
func TestImpatientCallersFindTheSuccessorAsSoon(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		killed  bool
		longest time.Duration
	}{"it stops": {longest: 700 * ms}, "it is killed": {killed: true, longest: 450 * ms}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, clustertest.Options{})
				ctx, leader := background(t), cluster.Leader()
				var loops []*client.Loop
				for i := range 4 {
					loops = append(loops, openLoop(t, dial(t, cluster, fmt.Sprint("w", i), cluster.Addrs()...), client.LoopOptions{}))
				}
				time.Sleep(time.Second)
				var callers sync.WaitGroup
				began, gaps := time.Now(), make([]time.Duration, 16)
				if test.killed {
					callers.Go(func() { cluster.Kill(leader) })
					synctest.Wait()
				} else {
					cluster.Net.Hold(cluster.Members[leader].Host)
					defer cluster.Net.Release(cluster.Members[leader].Host, 0, 0)
				}
				for i := range gaps {
					callers.Go(func() {
						for done := false; !done && time.Since(began) < 10*time.Second; time.Sleep(ms) {
							try, cancel := context.WithTimeout(ctx, 500*ms-time.Duration(i)*25*ms)
							_, err := loops[i%len(loops)].Set(try, fmt.Sprintf("claims/%d-%d", i, gaps[i]), []byte("{}"), client.SetOptions{})
							cancel()
							done, gaps[i] = err == nil, time.Since(began)
						}
					})
				}
				callers.Wait()
				slices.Sort(gaps)
				t.Log(gaps)
				if gaps[len(gaps)-1] > test.longest {
					t.Errorf("a caller waited for longer than %v", test.longest)
				}
			})
		})
	}
}
