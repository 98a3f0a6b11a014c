package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/platform"
)

// BenchmarkStep measures what one command costs a machine that holds 100,000 keys and as many
// items, decoding included: 128 commands an entry, or one. Nothing may cost in proportion to the
// board (DESIGN 10). ns/op, B/op and allocs/op are those of one command;
// cpu-ns/op is the time of all cores.
func BenchmarkStep(b *testing.B) {
	r := filled(b, 100_000)
	for _, bench := range steps(r) {
		b.Run(bench.name, func(b *testing.B) { r.benchmark(b, 128, bench.make) })
	}
	b.Run("set on a follower", func(b *testing.B) {
		defer func() { r.fsm.opts.Unheard = nil }()
		r.benchmark(b, 128, func(loop string) func(uint64) *boardpb.Command {
			r.fsm.opts.Unheard = nobodyWaits // its loop is open
			return steps(r)[0].make(loop)
		})
	})
	b.Run("set alone in its entry", func(b *testing.B) { r.benchmark(b, 1, steps(r)[0].make) })
	r.settings(&boardpb.BoardSettings{MaxBoardBytes: r.fsm.View().Board("default").Head().LiveBytes})
	b.Run("set on a full board", func(b *testing.B) { r.benchmark(b, 128, steps(r)[0].make) })
}

type step struct {
	name string
	make func(loop string) func(n uint64) *boardpb.Command // for a loop that was just opened
}

// steps are the commands that are measured. What they leave is what the next run finds.
func steps(r *rig) []step {
	plain := func(make func(n uint64) *boardpb.Command) func(string) func(uint64) *boardpb.Command {
		return func(string) func(uint64) *boardpb.Command { return make }
	}
	var taken, written uint64
	return []step{
		{"set", plain(func(n uint64) *boardpb.Command {
			c := setOf(fmt.Sprintf("results/w1/k%d", n*7919%100_000), `{"found":"nothing in particular","lines":120}`, 0)
			c.GetSet().Overwrite = true
			return c
		})},
		{"append", plain(func(n uint64) *boardpb.Command { return appendOf(fmt.Sprintf("facts/f%d", n%1000), `"a fact"`) })},
		{"conflict", plain(func(uint64) *boardpb.Command { return setOf("results/w1/k1", "1", 1<<40) })},
		{"claim next and release", plain(func(n uint64) *boardpb.Command {
			if n%2 == 0 {
				return &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}
			}
			o := &boardpb.Release{Key: fmt.Sprintf("claims/i%d", taken%100_000), Generation: 1 + taken/100_000}
			taken++
			return &boardpb.Command{Op: &boardpb.Command_Release{Release: o}}
		})},
		{"heartbeat", func(loop string) func(uint64) *boardpb.Command {
			claim := claimOf("claims/held", 86_400_000)
			claim.GetClaim().Takeover = true
			generation := r.do(on("w1", loop, 0, claim)).Generation
			return func(uint64) *boardpb.Command {
				return &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{Key: "claims/held", Generation: generation}}}
			}
		}},
		{"phase write", plain(func(uint64) *boardpb.Command {
			read := written
			written++
			w := &boardpb.PhaseWrite{Phase: "research", Patch: fmt.Appendf(nil, `{"found":"nothing in particular","lines":%d}`, read), VersionRead: &read}
			return &boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: w}}
		})},
	}
}

// filled is a machine with so many keys and as many items on a board that has room for more.
func filled(b *testing.B, keys int) *rig {
	r := newRig(b)
	r.do(on("w1", "", 0, setOf("results/w1/first", "1", 0)))
	r.settings(&boardpb.BoardSettings{MaxBoardBytes: state.MaxBoardBytes})
	r.definePhase()
	r.fill(keys, "results/w1/k%d", `"first"`)
	r.fill(keys, "claims/i%d", `"item"`)
	return r
}

func (r *rig) fill(keys int, key, value string) {
	var fill []*boardpb.Command
	for i := range keys {
		if fill = append(fill, on("w1", "", 0, setOf(fmt.Sprintf(key, i), value, 0))); len(fill) == 1000 {
			r.fsm.Apply(r.entry(fill...))
			fill = fill[:0]
		}
	}
}

// benchmark applies b.N commands, so many to an entry. They are made and encoded before the time runs.
func (r *rig) benchmark(b *testing.B, batch int, of func(loop string) func(n uint64) *boardpb.Command) {
	r.t = b
	r.now++
	loop := r.open("w1", fmt.Sprintf("%s %d %d", b.Name(), b.N, r.index))
	make := of(loop)
	var logs []*raft.Log
	all := b.N + b.N%2 // a claim and its release
	for n := 0; n < all; {
		var commands []*boardpb.Command
		for ; len(commands) < batch && n < all; n++ {
			c := on("w1", loop, uint64(n)+1, make(uint64(n)))
			c.Floor = c.Seq
			commands = append(commands, c)
		}
		logs = append(logs, r.entry(commands...))
	}
	refused := 0
	var last *boardpb.Result
	runtime.GC() // of what was made here, and of the run before
	used := processorTime(b)
	b.ReportAllocs()
	b.ResetTimer()
	for i := range logs {
		for _, res := range r.fsm.ApplyBatch(logs[i : i+1])[0].(*Applied).Results {
			if res.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
				refused, last = refused+1, res
			}
		}
	}
	b.StopTimer()
	b.ReportMetric(float64(processorTime(b)-used)/float64(b.N), "cpu-ns/op")
	if refused > 0 {
		b.Errorf("%d of %d commands were refused, the last with %v", refused, b.N, last)
	}
}

// processorTime is what this process has used of both cores, in ns, the garbage collector's part too:
// a figure that others on the machine hardly change.
func processorTime(b *testing.B) int64 {
	spent := platform.CPUTime()
	if spent == 0 {
		b.Fatal("the system does not report processor time")
	}
	return spent.Nanoseconds()
}

// BenchmarkDecode measures what it costs to make commands of an entry's bytes.
func BenchmarkDecode(b *testing.B) {
	r := newRig(b)
	for _, bench := range steps(r)[:1] {
		make := bench.make("")
		var commands []*boardpb.Command
		for n := range uint64(128) {
			commands = append(commands, on("w1", "l", n+1, make(n)))
		}
		data := r.entry(commands...).Data
		b.Run(bench.name, func(b *testing.B) {
			b.ReportAllocs()
			var d decoder
			for n := 0; n < b.N; n += len(commands) {
				if _, err := d.decode(data); err != nil {
					b.Fatal(err)
				}
				d.release()
			}
		})
	}
}

// BenchmarkReading measures what readers take from a published View beside 100,000 keys and items: a
// value, an event of the feed, and the View itself, of which every batch makes one.
func BenchmarkReading(b *testing.B) {
	r := filled(b, 100_000)
	view := r.fsm.View().Board("default")
	b.Run("value", func(b *testing.B) {
		b.ReportAllocs()
		for n := range b.N {
			if e, _, _, _, _ := board.Get(view, fmt.Sprintf("results/w1/k%d", n*7919%100_000)); e == nil {
				b.Fatal("it is not there")
			}
		}
	})
	b.Run("event", func(b *testing.B) {
		b.ReportAllocs()
		for n := 0; n < b.N; {
			view.Events(view.OldestRev(), 0, true, func(*boardpb.Event) bool { n++; return n < b.N })
		}
	})
	b.Run("view", func(b *testing.B) {
		b.ReportAllocs()
		for range b.N {
			x := machineOf(r.fsm).state.BeginTxn("default", nil)
			x.Counters().Sets++
			x.Commit()
			r.fsm.publish(r.fsm.View())
		}
	})
}

// BenchmarkSnapshot measures a snapshot of 100,000 keys with values of 256 bytes, per key; and tells
// what each of them takes in memory, with its event.
func BenchmarkSnapshot(b *testing.B) {
	const keys = 100_000
	before := heap()
	r := withEveryPackedKind(b, MaxLevel)
	r.fill(keys, "results/w1/k%d", `"`+strings.Repeat("x", 254)+`"`)
	held := float64(heap()-before) / keys
	var data bytes.Buffer
	b.Run("write", func(b *testing.B) {
		b.ReportAllocs()
		for n := 0; n < b.N; n += keys {
			data.Reset()
			if err := writeView(&data, r.fsm.View()); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(held, "heap-B/key")
	})
	b.Run("check", func(b *testing.B) {
		b.ReportAllocs()
		for n := 0; n < b.N; n += keys {
			if _, err := VerifySnapshot(bytes.NewReader(data.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("read", func(b *testing.B) {
		b.ReportAllocs()
		for n := 0; n < b.N; n += keys {
			if _, err := readState(bytes.NewReader(data.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// Who waits for news makes the work of others no slower, however many they are.
func TestALeaseCostsNoMoreWhileSomebodyWaitsForNews(t *testing.T) {
	cost := func(members int) float64 {
		r, loop, last := newRig(t), "", fmt.Sprintf("w%d", members)
		for i := range members {
			name := fmt.Sprintf("w%d", i+1)
			loop = r.open(name, "n")
			r.do(on(name, loop, 1, &boardpb.Command{Op: &boardpb.Command_MemberStart{MemberStart: &boardpb.MemberStart{}}}))
		}
		r.do(on(last, "", 0, setOf("claims/a", "1", 0)))
		r.do(on(last, loop, 2, claimOf("claims/a", 86_400_000)))
		waits := &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: &boardpb.FileWait{WaitMs: 60_000}}}
		if res := r.do(on("w1", r.open("w1", "n"), 2, waits)); res.Outcome != boardpb.Outcome_OUTCOME_PENDING {
			t.Fatal(res)
		}
		seq := uint64(2)
		return testing.AllocsPerRun(50, func() {
			seq++
			beat := on(last, loop, seq, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{Key: "claims/a", Generation: 1}}})
			beat.Floor = seq
			alive := on(last, "", 0, &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{Loops: []*boardpb.LoopRenewal{{Loop: loop, Floor: seq}}}}})
			for _, c := range []*boardpb.Command{beat, alive} {
				if res := r.do(c); res.Outcome != boardpb.Outcome_OUTCOME_OK {
					t.Fatal(res)
				}
			}
		})
	}
	if few, many := cost(4), cost(1000); many > few*1.2 {
		t.Errorf("%v allocations beside 4 members, %v beside 1,000", few, many)
	}
}
