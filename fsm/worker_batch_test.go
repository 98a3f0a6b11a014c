package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func batchOf(steps ...*boardpb.WorkStep) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{Steps: steps}}}
}

func stepOf(loop string, op proto.Message) *boardpb.WorkStep {
	step := &boardpb.WorkStep{Loop: loop}
	switch o := op.(type) {
	case *boardpb.Complete:
		step.Op = &boardpb.WorkStep_Complete{Complete: o}
	case *boardpb.Fail:
		step.Op = &boardpb.WorkStep_Fail{Fail: o}
	case *boardpb.Release:
		step.Op = &boardpb.WorkStep_Release{Release: o}
	case *boardpb.ClaimNext:
		step.Op = &boardpb.WorkStep_ClaimNext{ClaimNext: o}
	case *boardpb.StoreSteps:
		step.Op = &boardpb.WorkStep_StoreSteps{StoreSteps: o}
	}
	return step
}

func claimsOf(n int, pattern string) *boardpb.Command {
	steps := make([]*boardpb.WorkStep, n)
	for i := range steps {
		steps[i] = stepOf("", &boardpb.ClaimNext{Pattern: pattern})
	}
	return batchOf(steps...)
}

// batchTwins are two machines with the same history, except that one gets batches and the other their steps.
type batchTwins struct {
	t              *testing.T
	dice           *rand.Rand
	batched, alone textRig
	follower       *FSM // of batched
	loops          []string
	seq            uint64
	posted         int
	told           [2]map[string]bool // the endings that each machine has told
	seen           map[string]int
}

func (w *batchTwins) toBatched(c *boardpb.Command) *boardpb.Result {
	entry := w.batched.entry(c)
	w.follower.Apply(entry)
	return w.batched.fsm.Apply(entry).(*Applied).Results[0]
}

func (w *batchTwins) both(c *boardpb.Command) *boardpb.Result {
	w.alone.do(c)
	return w.toBatched(c)
}

func (w *batchTwins) must(format string, args ...any) {
	if got := w.both(w.batched.command(format, args...)); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		w.t.Fatalf("%s: %v", format, got)
	}
}

func (w *batchTwins) open(who string, ttlMs int64) string {
	return w.both(on(who, "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: ttlMs}}})).Loop
}

func tickCommand() *boardpb.Command {
	return &boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}}
}

// stir lets time pass, posts items, changes the rules and has another principal wait.
func (w *batchTwins) stir() {
	w.batched.now += w.dice.Int64N(1500)
	w.alone.now = w.batched.now
	for range w.dice.IntN(4) {
		needs := ""
		if w.posted++; w.posted > 1 && w.batched.board().Lease(fmt.Sprint("claims/i", w.posted-1)) != nil && w.dice.IntN(3) == 0 {
			needs = fmt.Sprintf(`needs: "claims/i%d"`, w.posted-1)
		}
		w.both(w.batched.command(`enqueue {items {key: "claims/i%d" value: "%d" %s}}`, w.posted, w.posted, needs))
	}
	switch w.dice.IntN(8) {
	case 0:
		w.must(`queue_set {pattern: "claims/*" max_running: %d}`, w.dice.IntN(6))
	case 1, 2:
		wait := &boardpb.ClaimNext{Pattern: "claims/*", DurationMs: new(int64(1000)), WaitMs: 3000}
		c := on("w2", w.loops[3], 0, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: wait}})
		c.IdempotencyKey = fmt.Sprint("wait", w.batched.index)
		w.both(c)
	case 3:
		w.loops[2] = w.open("w1", 2000) // it soon falls silent
	}
	w.both(tickCommand())
}

func (w *batchTwins) anyStep() *boardpb.WorkStep {
	loop := append(w.loops, "", "", "l-none")[w.dice.IntN(len(w.loops)+3)]
	next := &boardpb.ClaimNext{Pattern: []string{"claims/*", "claims/*", "claims/*", "claims/*", "facts/*", "//"}[w.dice.IntN(6)],
		DurationMs: new(1000 + w.dice.Int64N(5000)), MaxAttempts: w.dice.Uint32N(4), TimeLimitMs: 4000 * w.dice.Int64N(2)}
	key, generation := fmt.Sprint("claims/i", 1+w.dice.IntN(w.posted+1)), uint64(1)
	w.batched.board().Leases("", func(_ string, l *boardpb.Lease) bool {
		if l.State != boardpb.LeaseState_LEASE_STATE_HELD || l.Owner != "w1" || w.dice.IntN(2) == 0 {
			return true
		}
		key, generation, loop = l.Key, l.Generation, l.Loop
		return false
	})
	switch w.dice.IntN(8) {
	case 0:
		return stepOf(loop, &boardpb.Complete{Key: key, Generation: generation, Result: []byte("{1"[w.dice.IntN(2):]), ResultsKey: "results/w1/" + key})
	case 1, 2:
		return stepOf(loop, &boardpb.Complete{Key: key, Generation: generation, Result: []byte("2"), Next: next})
	case 3:
		return stepOf(loop, &boardpb.Fail{Key: key, Generation: generation, Reason: "no", RetryAfterMs: 1000 * w.dice.Int64N(2), Park: w.dice.IntN(5) == 0})
	case 4:
		return stepOf(loop, &boardpb.Release{Key: key, Generation: generation, Refund: w.dice.IntN(2) == 0, RetryAfterMs: 500 * w.dice.Int64N(2)})
	}
	return stepOf(loop, next)
}

// hear takes the endings out of an answer. A batch tells those of its own loop in another place.
func (w *batchTwins) hear(machine int, r *boardpb.Result) {
	for _, e := range r.Ended {
		w.told[machine][grantOf(e.Key, e.Generation)] = true
		w.seen["ending"]++
	}
	r.Ended = nil
}

func (w *batchTwins) round() {
	var steps []*boardpb.WorkStep
	for range 1 + w.dice.IntN(8) {
		steps = append(steps, w.anyStep())
	}
	c := on("w1", w.loops[0], 0, batchOf(steps...))
	if w.seq++; w.dice.IntN(2) == 0 {
		c.Seq, c.Floor = w.seq, w.seq
	} else {
		c.IdempotencyKey = fmt.Sprint("k", w.seq)
	}
	got := w.toBatched(c)
	if got.Outcome != boardpb.Outcome_OUTCOME_OK || len(got.Results) != len(steps) {
		w.t.Fatalf("%v: %v", c, got)
	}
	w.checkRetry(c, got, w.batched.restored())
	w.hear(0, got)
	for i, want := range w.sendAlone(c) {
		w.hear(0, got.Results[i])
		w.hear(1, want)
		if want.Incarnation = ""; want.TMs == 0 { // refused before the log
			want.TMs, want.WallMs = got.TMs, got.WallMs
		}
		if !proto.Equal(got.Results[i], want) {
			w.t.Fatalf("step %d of %v:\n got %v\nwant %v", i, c, got.Results[i], want)
		}
		w.seen[board.CodeName(want.Code)]++
		w.seen[board.OutcomeName(want.Outcome)]++
	}
	if !maps.Equal(w.told[0], w.told[1]) {
		w.t.Fatalf("%v told the endings %v, and its steps %v", c, w.told[0], w.told[1])
	}
	if a, b := workDone(w.batched.board()), workDone(w.alone.board()); a != b {
		w.t.Fatalf("%v left\n%s\nand its steps\n%s", c, a, b)
	}
	if w.follower.View().Digest() != w.batched.fsm.View().Digest() {
		w.t.Fatalf("a follower differs after %v", c)
	}
}

// sendAlone sends the steps as commands of one entry, and then a sign of life from the batch's loop.
func (w *batchTwins) sendAlone(c *boardpb.Command) []*boardpb.Result {
	steps := c.GetWorkBatch().Steps
	results := make([]*boardpb.Result, len(steps))
	var commands []*boardpb.Command
	for i, step := range steps {
		one := proto.CloneOf(board.StepAlone(c, step))
		one.Seq, one.Floor, one.IdempotencyKey = 0, 0, ""
		if results[i] = Check(one); results[i] == nil {
			commands = append(commands, one)
		}
	}
	alive := &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{Acknowledge: true}}}
	applied := w.alone.fsm.Apply(w.alone.entry(append(commands, on("w1", c.Loop, 0, alive))...)).(*Applied).Results
	for i := range results {
		if results[i] == nil {
			results[i], applied = applied[0], applied[1:]
		}
	}
	w.hear(1, applied[0])
	return results
}

func (w *batchTwins) checkRetry(c *boardpb.Command, first *boardpb.Result, f *FSM) {
	if f.View().MemoryUsed() != w.batched.fsm.View().MemoryUsed() {
		w.t.Fatalf("after %v a snapshot counts other memory than the state", c)
	}
	before := workDone(f.View().Board("default"))
	again := (&rig{t: w.t, fsm: f, index: w.batched.index, now: w.batched.now}).do(c)
	if a, b := gist(first), gist(again); a != b || !again.Replayed || !again.Results[0].Replayed {
		w.t.Fatalf("%v was answered\n%s\nand then\n%s", c, a, b)
	}
	if workDone(f.View().Board("default")) != before {
		w.t.Fatalf("the retry of %v ran", c)
	}
}

// gist is what a worker acts on in an answer.
func gist(r *boardpb.Result) string {
	text := fmt.Sprint(r.Outcome, r.Code, r.Rev, r.Version, r.Generation, r.Loop, r.Field, string(r.Value), r.ValueGone, r.ResultRef, r.DurationMs, r.ExpiresTMs)
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		text += r.Key
	}
	for _, one := range r.Results {
		text += "\n" + gist(one)
	}
	return text
}

// workDone prints the items, values and newest events of a board, without the identities of the commands.
func workDone(b *state.Board) string {
	var out strings.Builder
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		l = proto.CloneOf(l)
		l.GrantSeq = 0
		for _, m := range []proto.Message{l, b.Key(key).Newest(), b.EntryByRef(l.ResultRef)} {
			wire, _ := proto.Marshal(m) // far faster than text
			fmt.Fprintf(&out, "%q\n", wire)
		}
		return true
	})
	b.Events(max(b.Rev(), 30)-29, 0, true, func(e *boardpb.Event) bool {
		e = proto.CloneOf(e)
		e.Seq, e.IdempotencyKey = 0, ""
		wire, _ := proto.Marshal(e)
		fmt.Fprintf(&out, "%q\n", wire)
		return true
	})
	return out.String() + b.Head().Counters.String()
}

func TestABatchHasAtMost256Steps(t *testing.T) {
	checkRefusedAbove(t, boardpb.MaxWorkSteps, func(n int) *boardpb.Command { return on("w1", "l-1", 1, claimsOf(n, "claims/*")) })
}

func TestAFullAnswerGrantsNoMoreAndLosesNoValue(t *testing.T) {
	r := newBudgetRig(t, 1<<30)
	r.set(func(s *boardpb.BoardSettings) { s.Namespaces, s.MaxValueBytes = nil, state.MaxValueBytes })
	for i := range 4 {
		if got := r.post(i, 1, 600_000); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
	}
	next := &boardpb.ClaimNext{Pattern: "claims/**"}
	c := on("w1", r.open("w1", "n"), 1, batchOf(stepOf("", next), stepOf("", next), stepOf("", next),
		stepOf("", &boardpb.Complete{Key: "claims/gsm8k/test/0", Generation: 1, Next: next})))
	for _, got := range [][]*boardpb.Result{r.do(c).Results, r.do(c).Results} {
		if len(got[0].Value) != 600_000 || len(got[1].Value) != 600_000 || got[3].Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatalf("the values have %d and %d bytes, and the completion was answered %v", len(got[0].Value), len(got[1].Value), got[3])
		}
		for _, full := range []*boardpb.Result{got[2], got[3].Results[0]} {
			if full.Outcome != boardpb.Outcome_OUTCOME_TIMEOUT || full.Field != boardpb.FieldAnswerFull || !strings.Contains(full.Hint, "claim again") {
				t.Errorf("a claim behind them: %.200s", full)
			}
		}
	}
	if n := r.board().Head().Counters.Claims; n != 2 {
		t.Errorf("%d items were granted", n)
	}
}

func TestEachStepStaysWithinTheScopeOfTheCredential(t *testing.T) {
	r := newTextRig(t, state.Level3)
	r.must(`enqueue {items {key: "claims/a" value: "1"} items {key: "claims/b" value: "2"}}`)
	for id, key := range map[string]string{"aaaaaaaa": "claims/a", "bbbbbbbb": "claims/b"} {
		r.must(`credential_put {credential {id: %q certificate: %q principal: "w1" roles: ROLE_WORKER keys: %q}}`, id, id, key)
	}
	c := on("w1", r.open("w1", "n"), 1, batchOf(stepOf("", &boardpb.ClaimNext{Pattern: "claims/b"}), stepOf("", &boardpb.ClaimNext{Pattern: "claims/a"})))
	c.Actor.Credential = "aaaaaaaa"
	if got := r.do(c).Results; got[0].Field != "scope" || got[1].Key != "claims/a" {
		t.Fatal(got)
	}
	c.Actor.Credential = "bbbbbbbb"
	if got := r.do(c).Results; got[0].Field != "scope" || got[1].Field != "scope" || got[1].Value != nil {
		t.Errorf("a retry with another credential: %v", got)
	}
	r.must(`board_close {name: "default"}`)
	if c.Seq++; r.do(c).Code != boardpb.Code_CODE_STOPPING {
		t.Error("a closed board took a batch")
	}
}

func TestTheBudgetCountsTheAnswersToBatchesUntilTheyAreForgotten(t *testing.T) {
	r := newBudgetRig(t, 1<<30)
	loop, pattern := r.open("w1", "n"), "claims/"+strings.Repeat("x", 60)
	before, heapBefore := r.used(), heap()
	for seq := range uint64(50) {
		r.do(on("w1", loop, 1+seq, claimsOf(boardpb.MaxWorkSteps, pattern)))
	}
	if counted, grown := int64(r.used()-before), heap()-heapBefore; counted < grown {
		t.Errorf("the budget counts %d bytes more, and the heap grew by %d", counted, grown)
	}
	r.wantSameAfterRestart()
	c := on("w1", loop, 0, &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{Acknowledge: true}}})
	c.Floor = 51
	if r.do(c); r.used() != before {
		t.Errorf("%d bytes are counted once the answers are forgotten, and %d before them", r.used(), before)
	}
}

// An old backup may lack Kept.steps, and a forged one may hold anything there.
func TestARetryRunsNothingIfItsAnswersAreMissingOrBroken(t *testing.T) {
	for steps, want := range map[string]boardpb.Code{"": boardpb.Code_CODE_EXPIRED_REQUEST, "\xff\xff\xff": boardpb.Code_CODE_INTERNAL,
		"\x00\x00\x00\x00": boardpb.Code_CODE_INTERNAL} {
		r := newTextRig(t, state.Level3)
		r.must(`enqueue {items {key: "claims/a" value: "1"} items {key: "claims/b" value: "2"}}`)
		c := on("w1", r.open("w1", "n"), 1, claimsOf(1, "claims/*"))
		r.do(c)
		x := machineOf(r.fsm).state.BeginTxn("default", nil)
		k := x.Answer(c.Loop, 1)
		k.Steps = []byte(steps)
		x.PutAnswer(c.Loop, 1, k)
		x.Commit()
		if got := r.do(c); got.Code != want || r.board().Head().Counters.Claims != 1 {
			t.Errorf("with the steps %q: %v", steps, got)
		}
	}
}

func TestAnUnknownFieldIsFoundAnywhereInAFrequentCommand(t *testing.T) {
	batch := everyStep()
	batch.GetWorkBatch().Steps[2] = stepOf("", &boardpb.Release{})
	wantUnknownFieldsFound(t, batch)
	wantUnknownFieldsFound(t, &boardpb.Command{Op: &boardpb.Command_Set{Set: &boardpb.Set{}}})
	wantUnknownFieldsFound(t, &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{}}})
	wantUnknownFieldsFound(t, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{}}})
	wantUnknownFieldsFound(t, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: &boardpb.StoreSteps{Steps: []*boardpb.StepValue{{}}}}})
}

func wantUnknownFieldsFound(t *testing.T, c *boardpb.Command) {
	c.Hooked = &boardpb.Hooked{}
	var visit func(m protoreflect.Message)
	visit = func(m protoreflect.Message) {
		if m.SetUnknown([]byte{0xf8, 0x7f, 1}); board.Unknown(c) == "" {
			t.Errorf("one in %s was missed", m.Descriptor().Name())
		}
		m.SetUnknown(nil)
		for i, fields := 0, m.Descriptor().Fields(); i < fields.Len(); i++ {
			switch d := fields.Get(i); {
			case d.Message() == nil, d.ContainingOneof() != nil && !m.Has(d):
			case d.IsList():
				for j := range m.Get(d).List().Len() {
					visit(m.Get(d).List().Get(j).Message())
				}
			default:
				visit(m.Mutable(d).Message())
			}
		}
	}
	if visit(c.ProtoReflect()); board.Unknown(c) != "" {
		t.Error("a command without one was refused")
	}
}

func TestABatchWithoutAnIdentityTellsItsLoopsEndingsOnce(t *testing.T) {
	r := newTextRig(t, state.Level3)
	r.do(r.command(`enqueue {items {key: "claims/a" value: "1"}}`))
	loop := r.do(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: state.MaxLoopTTLMs}}})).Loop
	r.do(on("w1", loop, 0, claimsOf(1, "claims/*")))
	r.do(r.command(`force_release {key: "claims/a" reason: "stuck"}`))
	for _, want := range []int{1, 0} {
		r.now += 1000
		if got := r.do(on("w1", loop, 0, claimsOf(2, "claims/*"))); len(got.Ended) != want || len(got.Results[0].Ended) > 0 {
			t.Errorf("want %d endings in the batch's own answer: %v", want, got)
		}
	}
}
