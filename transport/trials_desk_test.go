//go:build long

package transport_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// Trials T-33 and T-34 for a desk: what 50 writers say while the leader is killed twice is there once, in the
// order of each of them, under the number that its writer was told.
func TestT33EveryAcknowledgedMessageIsSaidOnceInItsWritersOrder(t *testing.T) {
	t.Parallel()
	const writers, each = 50, 20
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		face := lines(c)
		var crowd []*participant
		for w := range writers {
			crowd = append(crowd, newParticipant(t, face, fmt.Sprintf("w%d", w), w%len(face)))
		}
		var mu sync.Mutex
		said := map[uint64]string{} // by the number that was acknowledged
		var all sync.WaitGroup
		for _, p := range crowd {
			all.Go(func() {
				for n := range each {
					text := fmt.Sprintf("%s says %d", p.name, n)
					r := p.do(&boardpb.Command{Board: "default", Op: &boardpb.Command_Post{
						Post: &boardpb.Post{Desk: "ops", Content: text, Under: &boardpb.Post_NoParent{NoParent: true}}}})
					mu.Lock()
					if was := said[r.Version]; r.Outcome != boardpb.Outcome_OUTCOME_OK || was != "" {
						t.Errorf("%q got %v; under that number there was %q", text, r, was)
					}
					said[r.Version] = text
					mu.Unlock()
				}
			})
		}
		for kill := range 2 {
			c.Eventually("a part is said", func() bool {
				mu.Lock()
				defer mu.Unlock()
				return len(said) >= (kill+1)*writers*each/4
			})
			leader := c.Leader()
			c.Kill(leader)
			c.Leader()
			c.Restart(leader)
			c.WaitReady()
		}
		all.Wait()
		lost, replayed := 0, 0
		for _, p := range crowd {
			lost, replayed = lost+p.unanswered, replayed+p.replayed
		}
		if lost == 0 || replayed == 0 {
			t.Errorf("%d tries were lost, %d answers given again: the killed leaders were in nobody's way", lost, replayed)
		}
		theSameOnEveryNode(t, c)
		for node := range face {
			next, messages := map[string]int{}, saidAt(t, face[node], "ops")
			if len(messages) != writers*each {
				t.Fatalf("node %d holds %d messages, want %d", node, len(messages), writers*each)
			}
			for _, m := range messages {
				who := m.Author.Id
				if want := fmt.Sprintf("%s says %d", who, next[who]); m.Content != want || said[m.Sequence] != want {
					t.Fatalf("node %d: message %d is %q; its writer's next is %q, and %q was acknowledged", node, m.Sequence, m.Content, want, said[m.Sequence])
				}
				next[who]++
			}
		}
	})
}

// saidAt is all that was said at a desk, the oldest first.
func saidAt(t testing.TB, face wirepb.BoardClient, desk string) (messages []*boardpb.Message) {
	t.Helper()
	window := uint32(512)
	query := &wirepb.ProjectQuery{Desk: desk, Raw: true, Window: &window}
	for {
		answer, err := face.Read(clustertest.As(context.Background(), "reader"),
			&wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Project{Project: query}}, grpc.WaitForReady(true))
		if err != nil {
			t.Fatal(err)
		}
		rows := answer.GetProject().Rows
		if len(rows) == 0 {
			return messages
		}
		var page []*boardpb.Message
		for _, row := range rows {
			page = append(page, row.Message)
		}
		messages = append(page, messages...)
		query.Before = messages[0].Sequence
	}
}
