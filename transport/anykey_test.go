package transport_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// anyKeyNode is a lone node that declares namespaces at their first write.
type anyKeyNode struct {
	t       *testing.T
	cluster *clustertest.Cluster
	calls   wirepb.BoardClient
	loop    string
	told    []string // the node declares one namespace at a time
}

func onAnyKeyNode(t *testing.T, test func(*testing.T, *anyKeyNode)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := &anyKeyNode{t: t}
		n.cluster = clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) {
			c.AnyKey = func(_ string, ns *boardpb.Namespace) { n.told = append(n.told, patternAndMode(ns)) }
		}})
		n.cluster.WaitReady()
		n.calls = wirepb.NewBoardClient(n.cluster.Conn("ann", 0))
		n.loop = n.do(`loop_open {}`).Loop
		test(t, n)
	})
}

func patternAndMode(ns *boardpb.Namespace) string {
	return ns.Pattern + ":" + jsonform.ModeWord(ns.Mode)
}

func (n *anyKeyNode) do(text string) *boardpb.Result {
	cmd := &boardpb.Command{}
	noError(n.t, prototext.Unmarshal(fmt.Appendf(nil, `board: "default" loop: %q %s`, n.loop, text), cmd))
	answer, err := n.calls.Apply(clustertest.As(n.t.Context(), "ann"), &wirepb.ApplyRequest{Command: cmd})
	if err != nil {
		return n.refusalIn(err)
	}
	return answer.Result
}

func (n *anyKeyNode) read(text string) *wirepb.ReadResponse {
	request := &wirepb.ReadRequest{}
	noError(n.t, prototext.Unmarshal([]byte(`board: "default" `+text), request))
	answer, err := n.calls.Read(clustertest.As(n.t.Context(), "bob"), request)
	if err != nil {
		return &wirepb.ReadResponse{Failure: n.refusalIn(err)}
	}
	return answer
}

func (n *anyKeyNode) refusalIn(err error) *boardpb.Result {
	for _, detail := range status.Convert(err).Details() {
		if r, is := detail.(*boardpb.Result); is {
			return r
		}
	}
	n.t.Fatal(err)
	return nil
}

// declared lists the namespaces beyond those of a new board.
func (n *anyKeyNode) declared() (all []string) {
	namespaces := n.read(`describe {}`).GetDescribe().Head.Settings.Namespaces
	for _, ns := range namespaces[len(state.NewBoardSettings(boardpb.MaxLevel).Namespaces):] {
		all = append(all, patternAndMode(ns))
	}
	return all
}

func answerWord(r *boardpb.Result) string {
	switch {
	case r == nil:
		return "ok"
	case r.Code != boardpb.Code_CODE_UNSPECIFIED:
		return jsonform.EnumWord(r.Code.String(), "CODE_")
	}
	return jsonform.EnumWord(r.Outcome.String(), "OUTCOME_")
}

func TestUnderAnyKeyAnAcceptedWriteDeclaresTheModeOfItsVerb(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		for _, c := range []struct{ command, answer, declares string }{
			{`set {key: "user" value: "1"}`, "ok", "user:shared"},
			{`set {key: "user/1" value: "1"}`, "ok", "user/**:shared"},
			{`append {key: "user/2" value: "1"}`, "wrong_mode", ""},
			{`append {key: "log/a/b" value: "1"}`, "ok", "log/**:append"},
			{`enqueue {items {key: "a/1" value: "1"} items {key: "b/1" value: "1" after: "c/*"}}`, "ok", "a/**:leased b/**:leased c/**:leased"},
			{`enqueue {items {key: "emails" value: "1"}}`, "undeclared_namespace", "emails/**:leased"},
			{`enqueue {items {key: "emails" value: "1"}}`, "undeclared_namespace", ""},
			{`claim_next {pattern: "mails"}`, "undeclared_namespace", "mails/**:leased"},
			{`claim {key: "deploy"}`, "ok", "deploy:leased"},
			{`work_batch {steps {claim_next {pattern: "batch/*"}}}`, "ok", "batch/**:leased"},
			{`queue_set {pattern: "slow/*" max_running: 1}`, "ok", "slow/**:leased"},
			{`trigger_add {name: "t" on: "in/*" post: "out"}`, "ok", "out/**:leased"},
			{`append {key: "in/a" value: "1"}`, "ok", "in/**:append"},
			{`claim_next {pattern: "out/*"}`, "ok", ""},
			{`txn {guards {absent: "no"} ops {set {key: "x" value: "1"}} ops {append {key: "y" value: "1"}}}`, "ok", "x:shared y:append"},
			{`txn {ops {set {key: "no" value: "1"}} ops {set {key: "user" value: "1"}}}`, "conflict", ""},
			{`set {key: "no" value: "1" if_version: 3}`, "conflict", ""},
			{`set {key: "no" value: "1" cites: "facts/none@1"}`, "not_found", ""},
			{`set {key: "no/b c" value: "1"}`, "bad_key", ""},
			{`delete {key: "no" if_version: 1}`, "not_found", ""},
			{`set {key: "results/ann" value: "1"}`, "undeclared_namespace", ""},
			{`idempotency_key: "k" set {key: "once" value: "1"}`, "ok", "once:shared"},
			{`idempotency_key: "k" set {key: "once" value: "1"}`, "ok", ""},
			{`idempotency_key: "k" set {key: "no" value: "1"}`, "request_id_reused", ""},
		} {
			before := len(n.declared())
			r := n.do(c.command)
			if added := strings.Join(n.declared()[before:], " "); answerWord(r) != c.answer || added != c.declares {
				t.Errorf("%s declared %q and answered %v; want %q and %s", c.command, added, r, c.declares, c.answer)
			}
		}
		if all := n.declared(); !slices.Equal(all, n.told) {
			t.Errorf("the node declared %v, and told of %v", all, n.told)
		}
	})
}

func TestUnderAnyKeyAnUnusedSegmentReadsAsEmpty(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		rev := n.do(`set {key: "user/1" value: "\"hello\""}`).Rev
		for query, want := range map[string]string{
			`get {key: "a/b"}`:                                      "not_found",
			`get {key: "user"}`:                                     "not_found",
			`history {key: "a"}`:                                    "not_found",
			`list {pattern: "a/*"}`:                                 "ok",
			`list {prefix: "a/"}`:                                   "ok",
			`at_rev: 1 list {prefix: "a"}`:                          "ok",
			`find {text: "hello" pattern: "a/*"}`:                   "ok",
			`diff {pattern: "a/*" from_rev: 1}`:                     "ok",
			`view {subscribe: "a/*" pinned: "b" nonce: "12345678"}`: "ok",
			`results {pattern: "a/*"}`:                              "ok",
			`queue {pattern: "a/*"}`:                                "ok",
			`results {pattern: "a"}`:                                "undeclared_namespace",
			`list {pattern: "user"}`:                                "undeclared_namespace",
		} {
			if got := n.read(query); answerWord(got.Failure) != want || strings.Contains(got.String(), "user/1") {
				t.Errorf("%s answered %v, want %s", query, got, want)
			}
		}
		got := n.read(`view {subscribe: ["a/*", "user/*", "b"] nonce: "12345678"}`)
		if len(got.GetView().GetShown()) != 1 || got.Rev != rev {
			t.Errorf("a view of used and unused segments at rev %d: %v", rev, got)
		}
	})
}

func TestUnderAnyKeyAWorkerThatStartsFirstGetsTheFirstItem(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		granted := make(chan *boardpb.Result)
		go func() { granted <- n.do(`idempotency_key: "w" claim_next {pattern: "emails/*" wait_ms: 30000}`) }()
		time.Sleep(time.Second)
		n.do(`set {key: "other" value: "1"}`)
		n.do(`enqueue {items {key: "emails/1" value: "1"}}`)
		if r := <-granted; r.Key != "emails/1" {
			t.Error(r)
		}
	})
}

func TestUnderAnyKeyFirstWritesAndAnOperatorLoseNothingToEachOther(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		const segments = 10
		c, err := client.Dial(client.Config{Endpoints: n.cluster.Addrs(), As: "op", Dialer: n.cluster.Dial})
		noError(t, err)
		defer func() { noError(t, c.Close()) }()
		var all sync.WaitGroup
		for i := range 4 * segments {
			all.Go(func() {
				set := &boardpb.Set{Key: fmt.Sprintf("s%d/%d", i/4, i), Value: []byte("1"), IfVersion: uint64(i % 2)}
				r, err := client.SplitOutcome(c.Board("default").Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Set{Set: set}}))
				if want := []string{"ok", "conflict"}[set.IfVersion]; err != nil || answerWord(r) != want {
					t.Errorf("%v answered %v, %v; want %s", set, r, err, want)
				}
			})
		}
		for added := 0; added < segments; {
			head := n.read(`describe {}`).GetDescribe().Head
			head.Settings.Namespaces = append(head.Settings.Namespaces, &boardpb.Namespace{Pattern: fmt.Sprint("op", added), Mode: boardpb.Mode_MODE_APPEND})
			r, err := client.SplitOutcome(c.SetBoard(t.Context(), "default", head.Settings, head.SettingsVersion))
			if noError(t, err); answerWord(r) == "ok" {
				added++
			}
		}
		all.Wait()
		if got := n.declared(); len(got) != 2*segments || len(n.told) != segments {
			t.Errorf("the board has %v, and the node told of %v", got, n.told)
		}
	})
}

func TestUnderAnyKeyAFirstWriteKeepsSettingsThatWereStillOnTheirWayToTheDisk(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		settings := n.read(`describe {}`).GetDescribe().Head.Settings
		settings.Namespaces = append(settings.Namespaces, &boardpb.Namespace{Pattern: "op", Mode: boardpb.Mode_MODE_APPEND})
		change := &boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: "default", Settings: settings}}}
		n.cluster.Member(0).Disk.Stall(200 * time.Millisecond)
		var operator sync.WaitGroup
		operator.Go(func() {
			if _, err := n.calls.Apply(clustertest.As(t.Context(), "op"), &wirepb.ApplyRequest{Command: change}); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(50 * time.Millisecond)
		r := n.do(`set {key: "a" value: "1"}`)
		operator.Wait()
		if got := n.declared(); answerWord(r) != "ok" || !slices.Equal(got, []string{"op:append", "a:shared"}) {
			t.Error(r, got)
		}
	})
}

func TestUnderAnyKeyALargeBoardGetsItsNamespaceToo(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		n.do(fmt.Sprintf(`set {key: "big" value: "\"%s\""}`, strings.Repeat("x", 2*state.SmallBoardBytes)))
		n.do(`set {key: "no" value: "1" if_version: 1}`)
		if r := n.do(`set {key: "a" value: "1"}`); answerWord(r) != "ok" || len(n.declared()) != 2 {
			t.Error(r, n.declared())
		}
	})
}

func TestUnderAnyKeyTheLimitOnNamespacesSaysWhatToDo(t *testing.T) {
	onAnyKeyNode(t, func(t *testing.T, n *anyKeyNode) {
		var items strings.Builder
		for i := range state.MaxNamespaces - len(state.NewBoardSettings(boardpb.MaxLevel).Namespaces) {
			fmt.Fprintf(&items, `items {key: "q%d/1" value: "1"}`, i)
		}
		if r := n.do("enqueue {" + items.String() + "}"); answerWord(r) != "ok" {
			t.Fatal(r)
		}
		if r := n.do(`set {key: "a" value: "1"}`); answerWord(r) != "limit_namespaces" || !strings.Contains(r.Hint, "--remove") {
			t.Error(r)
		}
	})
}
