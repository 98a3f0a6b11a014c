package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// eraseTraces does to the traces of some refs what an erasure does, and leaves the records, on the machine and on its twin.
func (r *queueRig) eraseTraces(refs ...string) {
	r.t.Helper()
	r.index++
	for _, f := range slices.DeleteFunc([]*FSM{r.fsm, r.twin}, func(f *FSM) bool { return f == nil }) {
		s := machineOf(f).state
		s.Begin(r.index, 1, f.pins.lowest())
		x := s.BeginTxn("default", &boardpb.Command{Op: &boardpb.Command_Erase{Erase: &boardpb.Erase{}}})
		for _, text := range refs {
			if target, _ := state.ParseTarget(text); target.IsPattern() && !target.Pattern.Literal() {
				x.EraseTracesUnder(target.Pattern)
			} else {
				ref, _ := state.ParseRef(text)
				x.EraseTraces(ref)
			}
		}
		x.Commit()
		s.End()
		f.publish(f.View())
	}
	if r.twin != nil && r.twin.View().Digest() != r.fsm.View().Digest() {
		r.t.Fatalf("a machine restored from a snapshot differs after erasing %v", refs)
	}
}

func eventsOf(b *state.Board) (all []*boardpb.Event) {
	from := b.Events(0, 0, true, func(*boardpb.Event) bool { return false })
	b.Events(from, 0, true, func(ev *boardpb.Event) bool { all = append(all, proto.CloneOf(ev)); return true })
	return all
}

func (r *queueRig) snapshotHas(marker string) bool {
	var buf bytes.Buffer
	if err := writeView(&buf, r.fsm.View()); err != nil {
		r.t.Fatal(err)
	}
	return bytes.Contains(buf.Bytes(), []byte(marker))
}

func (r *queueRig) withCallID(id, format string, args ...any) *boardpb.Result {
	r.t.Helper()
	c := r.command(format, args...)
	c.CallId = id
	return r.apply(c)
}

func TestErasedEventsLoseTheirTextsAndNothingElseChanges(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("board.set default changes=700 claims/* leased ; facts/** append")
	for round := range 12 { // the feed turns over, and the index is built, extended and given up
		for i := range 450 {
			r.withCallID("call", "append facts/%d %d key=k-%d-%d", i%7, i, round, i)
		}
		if round%3 == 0 {
			r.twin = r.restored()
		}
		key, version := fmt.Sprintf("facts/%d", round%7), r.board().Key("facts/6").NewestVersion()
		shown := r.board()
		before := eventsOf(shown)
		r.eraseTraces(key, fmt.Sprintf("facts/6@%d", version))
		after, blanked := eventsOf(r.board()), 0
		for i, ev := range eventsOf(shown) {
			if !proto.Equal(ev, before[i]) {
				t.Fatalf("an earlier view shows %v, and showed %v", ev, before[i])
			}
			if ev.Key == key || ev.Key == "facts/6" && ev.Version == version {
				ev.CallId, ev.IdempotencyKey = "", ""
				blanked++
			}
			if !proto.Equal(after[i], ev) {
				t.Fatalf("round %d: got %v, want %v", round, after[i], ev)
			}
		}
		if blanked < 64 || len(after) != len(before) {
			t.Fatalf("round %d: %d events of %d were blanked, and %d are left", round, blanked, len(before), len(after))
		}
		if r.restored().View().Digest() != r.fsm.View().Digest() {
			t.Fatalf("round %d: a snapshot has another digest", round)
		}
	}
}

func TestTheReasonsOfAPurgedItemCanBeErased(t *testing.T) {
	r := newRoomyQueue(t)
	for _, key := range []string{"claims/gone", "claims/good"} {
		r.must("set %s 1", key)
		r.must(`op cancel_items {items {keys: %q} reason: "secret of %s"}`, key, key)
	}
	r.must(`op purge {pattern: "claims/gone" state: LEASE_STATE_PARKED cancelled: true}`)
	pattern, _ := state.ParsePattern("claims/go*")
	if !r.snapshotHas("secret of claims/gone") || !r.board().HasTracesUnder(pattern) {
		t.Fatal("the purge has left no reason in the feed")
	}
	r.eraseTraces("claims/go*")
	if r.snapshotHas("secret of claims/gone") || r.board().HasTracesUnder(pattern) {
		t.Error("the reason is still there")
	}
	reasons := ""
	for _, ev := range eventsOf(r.board()) {
		reasons += ev.Reason
	}
	if want := "secret of claims/goodpurged"; reasons != want {
		t.Errorf("the feed has the reasons %q, want %q", reasons, want)
	}
}

func TestErasingAMessageOrAFileBlanksItsEvents(t *testing.T) {
	r := newRoomyQueue(t)
	r.withCallID("secret-call", `op post {desk: "ops" no_parent: true content: "hello"}`)
	r.withCallID("secret-call", `op file_create {path: "/shared_memory/a.md" text: "hello"}`)
	if !r.snapshotHas("secret-call") {
		t.Fatal("no event has the call id")
	}
	r.must(`op erase {targets: ["msg:1", "file:/shared_memory/a.md"]}`)
	if r.snapshotHas("secret-call") {
		t.Errorf("the call id is still there: %v", eventsOf(r.board()))
	}
	if !slices.ContainsFunc(eventsOf(r.board()), func(ev *boardpb.Event) bool { return ev.Kind == boardpb.Kind_KIND_MESSAGE && ev.Reason == "ops" }) {
		t.Error("the message's event has lost its desk, by which waits match it")
	}
}

// hashesOfText lists the remembered results whose hash still depends on the command's values.
func (r *queueRig) hashesOfText() (ids []string) {
	err := r.board().Export(func(record *boardpb.SnapshotRecord) error {
		if k := record.GetKept(); k != nil && !state.IsCleared(k.BodyHash) {
			ids = append(ids, strings.TrimPrefix(k.Id, "w1!"))
		}
		return nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return ids
}

func TestAnErasureClearsTheHashesThatMayBeOfItsRecords(t *testing.T) {
	r := newRoomyQueueAt(t, state.Level6)
	sent := []*boardpb.Command{r.command("append facts/a 1 key=old")}
	first := []*boardpb.Result{r.apply(proto.CloneOf(sent[0]))}
	r.do(levelOf(MaxLevel))
	r.eraseTraces("facts/none") // the results below must reach an index that exists already
	r.must("set claims/a 1")
	inWindow := r.command("append facts/a 2")
	inWindow.Seq, inWindow.Floor = 1, 1
	for _, c := range []*boardpb.Command{
		inWindow,
		r.command("append facts/a 3 key=lane:aaaaaaaaaaaaaaaaaaaaaaaa:000000000001"),
		r.command("append facts/a 4 key=own"),
		r.command("set facts/never 5 key=refused"),
		r.command(`op txn {ops {append {key: "facts/b" value: "6"}} ops {append {key: "facts/a" value: "7"}}} key=txn`),
		r.command("claim claims/a key=claim"),
		r.command(`op work_batch {steps {store_steps {key: "claims/a" generation: 1 steps {name: "s" value: "8"}}}} key=batch`),
		r.command("append facts/b 9 key=other"),
		r.command(`op post {no_parent: true content: "10"} key=message`),
	} {
		sent, first = append(sent, c), append(first, r.apply(proto.CloneOf(c)))
	}
	r.twin = r.restored()
	r.eraseTraces("facts/a")
	if got, want := r.hashesOfText(), []string{"claim", "message", "other"}; !slices.Equal(got, want) {
		t.Errorf("these hashes are left: %v, want %v", got, want)
	}
	rev := r.board().Rev()
	for i, c := range sent {
		got := r.apply(proto.CloneOf(c))
		isSame := got.Outcome == first[i].Outcome && got.Code == first[i].Code && got.Version == first[i].Version
		if !got.Replayed || !isSame || r.board().Rev() != rev {
			t.Errorf("the retry of %v is answered %v, and at first %v", c, got, first[i])
		}
	}
	for _, line := range []string{"append facts/b 4 key=own", "set facts/a 4 key=own", "append facts/b 0 key=other"} {
		r.refuses(boardpb.Code_CODE_REQUEST_ID_REUSED, "%s", line)
	}
}

// Allocations stand for the work here, because a step allocates for each block of events and each result that it changes.
func TestErasingTracesTakesWorkThatFollowsTheRecords(t *testing.T) {
	allocations := func(records int) float64 {
		r := newRoomyQueue(t)
		for i := range records {
			r.withCallID("call", "append facts/%d 1 key=k%d", i, i)
		}
		next := 0
		return testing.AllocsPerRun(3, func() { // the run before those builds the index
			r.eraseTraces(fmt.Sprintf("facts/%d", next))
			next++
		})
	}
	if small, large := allocations(500), allocations(5000); large > 1.5*small {
		t.Errorf("a step allocates %.0f times on a small board, and %.0f times on one of ten times the size", small, large)
	}
}

// BenchmarkEraseTraces erases the traces of 1,000 records in steps of 125, on boards of two sizes that keep all their events. The
// first erasure on a board also builds the index.
func BenchmarkEraseTraces(b *testing.B) {
	for _, records := range []int{25_000, 250_000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			r := newRoomyQueue(b)
			r.must(`op cluster_set {memory_budget_bytes: %d}`, 1<<32)
			r.must("board.set default changes=%d max_board=%d facts/** append", records, 1<<30)
			var commands []*boardpb.Command
			for i := range records {
				add := &boardpb.Append{Key: fmt.Sprint("facts/", i), Value: []byte("1")}
				commands = append(commands, on("w1", "", 0, &boardpb.Command{CallId: "call", Op: &boardpb.Command_Append{Append: add}}))
			}
			for part := range slices.Chunk(commands, 1000) {
				r.fsm.Apply(r.entry(part...))
			}
			for round, unit := range []string{"first-cpu-ms", "second-cpu-ms"} {
				var keys []string
				for i := range 1000 {
					keys = append(keys, fmt.Sprint("facts/", i*records/1000+round))
				}
				runtime.GC()
				used := processorTime(b)
				for step := range slices.Chunk(keys, 125) {
					r.eraseTraces(step...)
				}
				b.ReportMetric(float64(processorTime(b)-used)/1e6, unit)
			}
		})
	}
}
