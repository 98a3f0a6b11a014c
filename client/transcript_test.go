package client_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func saying(text string, to uint64) *boardpb.Post {
	if to == 0 {
		return &boardpb.Post{Content: text, Under: &boardpb.Post_NoParent{NoParent: true}}
	}
	return &boardpb.Post{Content: text, Under: &boardpb.Post_Parent{Parent: to}}
}

// SPEC TR-1, TR-7: numbers go on where they were when the leader went, and every node shows one
// conversation.
func TestAConversationGoesOnUnderANewLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		scout, lead := dial(t, cluster, "scout", cluster.Addrs()...), dial(t, cluster, "lead", cluster.Addrs()...)
		res, err := scout.Board("default").Say(ctx, saying("What is slow?", 0))
		ok(t, "post", res, err)
		dead := cluster.Leader()
		cluster.Kill(dead)
		res, err = lead.Board("default").Say(ctx, saying("!evidence #slow the cache", 1))
		ok(t, "answer", res, err)
		if res.Version != 2 || res.Key != "msg:2" {
			t.Errorf("the second message is %s (%d)", res.Key, res.Version)
		}
		for i, addr := range cluster.Addrs() {
			if i == dead {
				continue
			}
			got, at, err := dial(t, cluster, "reader", addr).Board("default").Project(ctx, &wirepb.ProjectQuery{Sidecar: true}, client.ReadOptions{})
			if err != nil || len(got.Rows) != 2 || got.Rows[1].Message.Parent != 1 || got.Rows[1].Message.Author.Id != "lead" ||
				len(got.Rows[1].Sidecar.GetTraces()) != 1 || got.Truncation != wirepb.Truncation_TRUNCATION_NONE {
				t.Errorf("%s shows %v at %v, %v", addr, got, at, err)
			}
		}
		threads, _, err := lead.Board("default").Threads(ctx, "main", nil, client.ReadOptions{})
		if err != nil || len(threads) != 1 || threads[0].Replies != 1 {
			t.Errorf("threads: %v, %v", threads, err)
		}
	})
}

// SPEC 4.10-1: what a client reads of a desk as it is tells it what stands in the channel and in each
// thread.
func TestTheRuleOfAChannelCanBeMadeAgainFromRawRows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		b := dial(t, cluster, "scout", cluster.Addrs()...).Board("default")
		ctx, dice := background(t), rand.New(rand.NewPCG(7, 1))
		var answerable []uint64
		for range 80 {
			to := uint64(0)
			if n := len(answerable); n > 0 && dice.IntN(3) > 0 {
				to = answerable[dice.IntN(n)]
			}
			o := saying("x", to)
			if dice.IntN(6) == 0 {
				o.Kind, o.Content, o.Sidecar = boardpb.MessageKind_MESSAGE_KIND_EVENT, "", &boardpb.Sidecar{Parts: [][]byte{[]byte("1")}}
			}
			res, err := b.Say(ctx, o)
			ok(t, "post", res, err)
			if o.Content != "" {
				answerable = append(answerable, res.Version)
			}
		}
		all := uint32(512)
		read := func(q *wirepb.ProjectQuery) (messages []*boardpb.Message, numbers []uint64) {
			q.Window = &all
			page, _, err := b.Project(ctx, q, client.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			for _, row := range page.Rows {
				messages, numbers = append(messages, row.Message), append(numbers, row.Message.Sequence)
			}
			return messages, numbers
		}
		var channel []uint64
		threads := map[uint64][]uint64{}
		raw, _ := read(&wirepb.ProjectQuery{Raw: true})
		for _, m := range raw {
			if m.Kind != boardpb.MessageKind_MESSAGE_KIND_CHAT {
				continue
			}
			if m.Parent == 0 {
				threads[m.Sequence] = []uint64{m.Sequence}
			} else if threads[m.Parent] != nil {
				threads[m.Parent] = append(threads[m.Parent], m.Sequence)
			}
			if m.Parent == 0 || len(threads[m.Parent]) == 2 && threads[m.Parent][1] == m.Sequence {
				channel = append(channel, m.Sequence) // it opens a thread, or is the first to answer there
			}
		}
		if _, got := read(&wirepb.ProjectQuery{}); !slices.Equal(got, channel) {
			t.Errorf("the channel shows %v; by the raw rows it is %v", got, channel)
		}
		for root, want := range threads {
			if _, got := read(&wirepb.ProjectQuery{Thread: root}); !slices.Equal(got, want) {
				t.Errorf("thread %d shows %v; by the raw rows it is %v", root, got, want)
			}
		}
	})
}

// What was not exactly written by one of the two forms is refused: nothing is guessed (SPEC TR-29).
func TestWatermarksAreReadInTheirTwoFormsOnly(t *testing.T) {
	all := []*boardpb.Watermark{{Desk: "General", Sequence: 5, PresentAbove: []uint64{7, 9}}, {Desk: "ops", Thread: 3, Sequence: 4}}
	again, err := client.ParseWatermarks(client.FormatWatermarks(all))
	if diff := cmp.Diff(all, again, protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("%v: %s", err, diff)
	}
	const where = `"conversation":{"desk_id":"ops","desk_name":"Ops","thread_root":3}`
	one, err := client.ParseWatermarks([]byte(`{` + where + `,"watermark":5,"present_above_watermark":[9,7]}`))
	if want := []*boardpb.Watermark{{Desk: "ops", Thread: 3, Sequence: 5, PresentAbove: []uint64{7, 9}}}; err != nil || cmp.Diff(want, one, protocmp.Transform()) != "" {
		t.Errorf("the older form gives %v, %v", one, err)
	}
	for _, text := range []string{
		``, `[]`, `null`, `{}`, `{` + where + `}`, `{` + where + `,"watermark":5}`, `{` + where + `,"watermark":5,"present_above_watermark":null}`,
		`{` + where + `,"watermark":null,"present_above_watermark":[]}`, `{` + where + `,"watermark":5,"present_above_watermark":[],"format":2}`,
		`{"conversation":{"desk_id":"ops"},"watermark":5,"present_above_watermark":[]}`, `{"format":2}`, `{"format":3,"conversations":[]}`,
		`{"format":2,"conversations":[{` + where + `}]}`, `{"format":2,"conversations":[]} x`, `{"format":2,"format":2,"conversations":[]}`,
	} {
		if all, err := client.ParseWatermarks([]byte(text)); err == nil {
			t.Errorf("%s gives %v", text, all)
		}
	}
}

// SPEC 4.10-10, T-87: looking moves nothing, accepting does, for one of two hosts, on any node.
func TestADeltaIsTheSameUntilOneOfTwoHostsAcceptsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		lead := dial(t, cluster, "lead", cluster.Addrs()...).Board("default")
		var hosts []*client.Board
		var loops []*client.Loop
		for _, addr := range cluster.Addrs()[:2] {
			b := dial(t, cluster, "scout", addr).Board("default")
			l, err := b.OpenLoop(ctx, client.LoopOptions{})
			if err != nil {
				t.Fatal(err)
			}
			hosts, loops = append(hosts, b), append(loops, l)
		}
		res, err := lead.Say(ctx, saying("first", 0))
		ok(t, "post", res, err)
		if _, _, err := hosts[0].Delta(ctx, &wirepb.DeltaQuery{}, client.ReadOptions{}); !errors.Is(err, client.ErrNotInitialized) {
			t.Errorf("a delta of what was never projected: %v", err)
		}
		page, _, err := hosts[0].Project(ctx, nil, client.ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		res, err = loops[0].CommitDelta(ctx, page.Token)
		ok(t, "begin", res, err)
		res, err = lead.Say(ctx, saying("second", 0))
		ok(t, "post", res, err)
		var tokens []string
		for _, b := range hosts {
			d, _, err := b.Delta(ctx, &wirepb.DeltaQuery{}, client.ReadOptions{})
			if err != nil || len(d.Rows) != 1 || d.Rows[0].Message.Content != "second" {
				t.Fatalf("got %v, %v", d, err)
			}
			tokens = append(tokens, d.Token)
		}
		first, err := loops[0].CommitDelta(ctx, tokens[0])
		ok(t, "commit", first, err)
		if second, err := loops[1].CommitDelta(ctx, tokens[1]); !errors.Is(err, client.ErrConflict) {
			t.Errorf("the other host's commit: %v, %v", second, err)
		}
		if d, _, err := hosts[1].Delta(ctx, &wirepb.DeltaQuery{}, client.ReadOptions{}); err != nil || len(d.Rows) != 0 || d.Token != "" {
			t.Errorf("behind it: %v, %v", d, err)
		}
	})
}
