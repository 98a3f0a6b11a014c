package transport_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// heard is what hooks were asked and told, in order.
type heard struct {
	mu  sync.Mutex
	all []*transport.Exchange
}

func (h *heard) add(e *transport.Exchange) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, e)
}

func (h *heard) take() []*transport.Exchange {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.all
	h.all = nil
	return all
}

// hooked gives every node the same hooks.
func hooked(h transport.Hooks) clustertest.Options {
	return clustertest.Options{Configure: func(_ int, cfg *transport.Config) { cfg.Hooks = h }}
}

// noPasswords rejects a word, wherever it stands.
func noPasswords(e *transport.Exchange) string {
	if slices.ContainsFunc(e.Texts, func(t transport.Text) bool { return strings.Contains(strings.ToLower(t.Text), "hunter2") }) {
		return "this looks like a password"
	}
	return ""
}

func onFile(op any) *boardpb.Command {
	c := &boardpb.Command{Board: "default"}
	switch o := op.(type) {
	case *boardpb.FileAppend:
		c.Op = &boardpb.Command_FileAppend{FileAppend: o}
	case *boardpb.FileStrReplace:
		c.Op = &boardpb.Command_FileStrReplace{FileStrReplace: o}
	case *boardpb.FileView:
		c.Op = &boardpb.Command_FileView{FileView: o}
	}
	return c
}

const planPath = "/shared_memory/plan"

func replaceIn(old, now string) *boardpb.Command {
	return onFile(&boardpb.FileStrReplace{Path: planPath, OldStr: old, NewStr: now})
}

func said(content string) *boardpb.Command {
	return &boardpb.Command{Board: "default", Op: &boardpb.Command_Post{Post: &boardpb.Post{Content: content, Under: &boardpb.Post_NoParent{NoParent: true}}}}
}

// SPEC SM-49: a word is rejected on every surface, also when two writes put it together and when JSON
// spells it otherwise. The hook runs once, at the node that was asked; its words reach the author, the
// refusal is noted, and nothing is stored.
func TestSM49AWordIsRejectedWhereverItWouldStand(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var asked heard
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(_ context.Context, e *transport.Exchange) (string, error) {
			asked.add(e)
			return noPasswords(e), nil
		}}))
		for _, node := range []int{c.Leader(), c.Follower()} {
			w := as(t, c, "w1", node)
			w.ok(onFile(&boardpb.FileAppend{Path: planPath, Text: "the word is X"}))
			w.ok(replaceIn("X", "hunY"))
			asked.take()
			for _, cmd := range []*boardpb.Command{
				set("results/w1/x", `{"word":"HUNTER2"}`), set("results/w1/x", `"\u0068unter2"`), add("facts/a", `["hunter2"]`), said("it is hunter2"),
				replaceIn("Y", "ter2"), onFile(&boardpb.FileAppend{Path: planPath, Text: "hunter2"}),
				{Board: "default", Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Ops: []*boardpb.TxnOp{
					{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte(`1`), Source: "hunter2"}}}}}}},
			} {
				r := w.refused(cmd)
				if r.Code != boardpb.Code_CODE_FORBIDDEN || r.Message != "this looks like a password" || r.Rev == 0 {
					t.Errorf("%v: got %v", cmd, r)
				}
				if n := len(asked.take()); n != 1 {
					t.Errorf("%v: the hook was asked %d times", cmd, n)
				}
			}
			if got := w.value("results/w1/x") + w.value("facts/a"); got != "" {
				t.Errorf("stored: %s", got)
			}
			view := w.ok(onFile(&boardpb.FileView{Path: planPath}))
			if want := "the word is hunY"; string(view.Value) != want {
				t.Errorf("the file holds %q, want %q", view.Value, want)
			}
			w.ok(replaceIn("the word is hunY", "the word is X"))
			w.ok(replaceIn("the word is X", ""))
		}
		if n := c.Members[c.Leader()].Server.Node().View().Board("default").Head().Counters.Refusals; n != 14 {
			t.Errorf("%d refusals are counted, want 14", n)
		}
	})
}

// What a txn makes of a file is known only when it is applied: no hook could be shown it.
func TestSM49ATxnWritesWholeFilesOrNoneUnderAHook(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(_ context.Context, e *transport.Exchange) (string, error) {
			return noPasswords(e), nil
		}}))
		w := as(t, c, "w1", c.Leader())
		txn := func(ops ...*boardpb.TxnOp) *boardpb.Command {
			return &boardpb.Command{Board: "default", Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Ops: ops}}}
		}
		whole := func(text string) *boardpb.TxnOp {
			return &boardpb.TxnOp{Op: &boardpb.TxnOp_FileCreate{FileCreate: &boardpb.FileCreate{Path: planPath, Text: text}}}
		}
		part := &boardpb.TxnOp{Op: &boardpb.TxnOp_FileAppend{FileAppend: &boardpb.FileAppend{Path: planPath, Text: "ter2"}}}
		for _, cmd := range []*boardpb.Command{txn(whole("hunter2")), txn(whole("hun"), part)} {
			if r := w.refused(cmd); r.Code != boardpb.Code_CODE_FORBIDDEN {
				t.Errorf("%v: got %v", cmd, r)
			}
		}
		w.ok(txn(whole("hun")))
	})
}

// A file that changes while the hook looks at what it would hold is looked at again: what is stored
// was seen. After three repeats it is a conflict.
func TestSM49WhatIsStoredIsWhatTheHookSaw(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var other caller
		var asked heard
		meanwhile := 0 // how often another one writes while the hook looks
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(_ context.Context, e *transport.Exchange) (string, error) {
			if e.Actor.Principal != "w1" {
				return "", nil
			}
			asked.add(e)
			if meanwhile > 0 {
				meanwhile--
				other.ok(onFile(&boardpb.FileAppend{Path: planPath, Text: "ter2"}))
			}
			return noPasswords(e), nil
		}}))
		other = as(t, c, "w2", c.Leader())
		w := as(t, c, "w1", c.Follower())
		other.ok(onFile(&boardpb.FileAppend{Path: planPath, Text: "X"}))
		meanwhile = 1
		w.ok(replaceIn("X", "hun"))
		if all := asked.take(); len(all) != 2 || all[1].Texts[len(all[1].Texts)-1] != (transport.Text{At: "file", Text: "hun\nter2"}) {
			t.Errorf("the hook was asked %v", all)
		}
		meanwhile = 1
		if r := w.refused(replaceIn("hun\n", "hun")); r.Message != "this looks like a password" {
			t.Errorf("got %v", r)
		}
		asked.take()
		meanwhile = 9
		if r := w.apply(onFile(&boardpb.FileAppend{Path: planPath, Text: "Y"})); r.Outcome != boardpb.Outcome_OUTCOME_CONFLICT || len(asked.take()) != 4 {
			t.Errorf("a file that never rests: %v", r)
		}
	})
}

// What was answered once is answered again, whatever the hook would say by then.
func TestSM49ACommandThatIsSentAgainGetsItsFirstAnswer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		reject := ""
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(context.Context, *transport.Exchange) (string, error) { return reject, nil }}))
		w := as(t, c, "w1", c.Follower())
		stored, rejected := onFile(&boardpb.FileAppend{Path: planPath, Text: "a"}), add("facts/a", "1")
		stored.IdempotencyKey, rejected.IdempotencyKey = "k1", "k2"
		w.ok(stored)
		reject = "no"
		if r := w.ok(stored); !r.Replayed {
			t.Errorf("stored, and sent again: %v", r)
		}
		w.refused(rejected)
		reject = ""
		if r := w.refused(rejected); !r.Replayed || r.Code != boardpb.Code_CODE_FORBIDDEN || r.Message == "" {
			t.Errorf("rejected, and sent again: %v", r)
		}
	})
}

// A hook that fails, or takes longer than it has, rejects: nothing passes unseen.
func TestSM49AHookThatFailsRejects(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		slow := false
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(ctx context.Context, _ *transport.Exchange) (string, error) {
			if slow {
				<-ctx.Done()
				return "", nil
			}
			return "", errors.New("the list of words is gone")
		}}))
		w := as(t, c, "w1", c.Leader())
		for range 2 {
			began := time.Now()
			r := w.refused(add("facts/a", "1"))
			if r.Code != boardpb.Code_CODE_FORBIDDEN || strings.Contains(r.Message, "list") || !strings.Contains(r.Message, "log says why") || time.Since(began) > 2*time.Second {
				t.Errorf("slow is %v: %v after %v", slow, r, time.Since(began))
			}
			slow = true
		}
		w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "n"}}}) // it says nothing
	})
}

// A hook after a read gets the very message that the reader gets, of every way to read.
func TestSM49AHookSeesExactlyWhatIsShown(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var told heard
		c := clustertest.Start(t, hooked(transport.Hooks{AfterRead: func(_ context.Context, e *transport.Exchange) error {
			told.add(e)
			return nil
		}}))
		w := as(t, c, "w1", c.Leader())
		w.ok(add("facts/a", `"\u0068ello"`))
		w.ok(onFile(&boardpb.FileAppend{Path: planPath, Text: "a plan"}))
		if all := told.take(); len(all) > 0 {
			t.Errorf("nothing was shown, and the hook was told %v", all)
		}
		expect := func(operation, text string, got proto.Message) {
			t.Helper()
			all := told.take()
			if len(all) != 1 || all[0].Operation != operation || all[0].Actor.Principal != "w1" || !proto.Equal(all[0].Message, got) {
				t.Fatalf("%s: told %v, shown %v", operation, all, got)
			}
			if !slices.ContainsFunc(all[0].Texts, func(t transport.Text) bool { return t.Text == text }) {
				t.Errorf("%s: no text %q in %v", operation, text, all[0].Texts)
			}
		}
		answer, err := w.board.Read(w.ctx, getQuery("facts/a"))
		if err != nil {
			t.Fatal(err)
		}
		expect("get", "hello", answer)
		expect("file_view", "a plan", w.ok(onFile(&boardpb.FileView{Path: planPath})))
		stream, err := w.board.Watch(w.ctx, &wirepb.WatchRequest{Board: "default", Patterns: []string{"facts/*"}, IncludeValues: true,
			Start: &wirepb.WatchRequest_Snapshot{Snapshot: true}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Recv(); err != nil { // it begins with where it begins
			t.Fatal(err)
		}
		m, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		c.Eventually("the hook is told", func() bool { told.mu.Lock(); defer told.mu.Unlock(); return len(told.all) > 0 })
		expect("watch", "hello", m)
	})
}
