//go:build long

package netns_test

import (
	"errors"
	"testing"

	"google.golang.org/grpc/metadata"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/netns"
	"raftboard/transport"
	wirepb "raftboard/transport/pb"
)

func TestWhereCredentialsAreCheckedEachClientIsWhoseTokenItBrings(t *testing.T) {
	t.Parallel()
	c, _ := start(t, func(o *netns.Options) { o.TLS, o.Auth = true, transport.AuthToken })
	set(t, dial(t, c, "alice"), "reg/a", "mine")
	got, _, err := dial(t, c, "bob").Board("b").Get(t.Context(), "reg/a", client.ReadOptions{})
	if err != nil || got.Entry.Author != "alice" {
		t.Errorf("%v (%v), want alice as its author", got, err)
	}
	for node := range c.Nodes() { // through followers too
		as := metadata.AppendToOutgoingContext(t.Context(), transport.AsHeader, "bob")
		cmd := &boardpb.Command{Board: "b", IdempotencyKey: "k", Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: "reg/b", Value: []byte("1")}}}
		if resp, err := c.Ask("alice", node).Apply(as, &wirepb.ApplyRequest{Command: cmd}); err == nil {
			t.Errorf("node %d takes alice for bob: %v", node, resp)
		}
	}
	if _, _, err := dial(t, c, "bob").Board("b").Get(t.Context(), "reg/b", client.ReadOptions{}); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("what was refused is there: %v", err)
	}
}
