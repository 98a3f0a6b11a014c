package client_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

// A process with thousands of loops sends one keepalive for 256 of them, and one that has to be heard
// of at once does not bring all the others along.
func TestAThousandLoopsAreRenewedByAFewCommands(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		var mu sync.Mutex
		commands, renewed := 0, 0
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
			if op := c.cmd.GetLoopKeepalive(); op != nil {
				mu.Lock()
				commands, renewed = commands+1, renewed+len(op.Loops)
				mu.Unlock()
			}
			return c.routine()
		})
		c := s.client(client.Config{}, "n1:1")
		const loops = 1000
		var last *client.Loop
		for i := range loops {
			last = openLoop(t, c, client.LoopOptions{TTL: 30 * time.Second, Nonce: fmt.Sprint(i)})
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		count := func(during func()) (int, int) {
			mu.Lock()
			commands, renewed = 0, 0
			mu.Unlock()
			during()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			return commands, renewed
		}
		sent, of := count(func() { time.Sleep(100 * time.Second) }) // ten intervals
		if sent > 60 || of < 10*loops || of > 15*loops {
			t.Errorf("%d keepalives renewed %d loops within ten intervals of %d loops", sent, of, loops)
		}
		if sent, of := count(func() {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			appendTo(ctx, last) // nobody knows: the floor must be told
			time.Sleep(time.Millisecond)
		}); sent > 2 || of > 512 {
			t.Errorf("to tell of one loop, %d keepalives renewed %d loops", sent, of)
		}
	})
}
