package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// TestCompatRecordsCrowdedQueues records random work on a few items of boards that are nearly always full, with
// waiting claims, retention and compaction. The release's own generators reach few of these cases.
func TestCompatRecordsCrowdedQueues(t *testing.T) {
	answers := map[string]int{}
	for seed := range uint64(120) {
		w := &crowdedQueue{t: t, s: newScript(1), dice: rand.New(rand.NewPCG(seed, 1)), loops: map[string]string{}, answers: answers}
		rise := 100 * int(seed%5/4) // every fifth log lives through the rise
		for step := range 500 {
			if step == rise {
				w.s.apply(levelOf(MaxLevel))
			}
			if step == 0 || step == rise {
				w.configure()
			}
			w.step()
		}
		for _, wait := range w.s.served {
			answers["served "+wait.R.GetOutcome().String()]++
		}
		record(t, fmt.Sprint("crowded-", seed), w.s.log)
	}
	for _, answer := range []string{"served OUTCOME_OK", "complete OUTCOME_OK", "purge OUTCOME_OK", "reopen OUTCOME_OK", "delete OUTCOME_OK",
		"enqueue OUTCOME_OK", "enqueue CODE_LIMIT_BOARD_BYTES", "board.compact OUTCOME_OK", "board.set OUTCOME_OK"} {
		if answers[answer] < 100 {
			t.Errorf("the logs hold %q only %d times: %v", answer, answers[answer], answers)
		}
	}
}

type crowdedQueue struct {
	t       *testing.T
	s       *script
	dice    *rand.Rand
	loops   map[string]string // the id of the open loop of w1/a, and so on
	answers map[string]int
}

func (w *crowdedQueue) pick(choices ...string) string { return choices[w.dice.IntN(len(choices))] }

func (w *crowdedQueue) key() string {
	return fmt.Sprintf("%s/%c%d", w.pick("claims", "claims", "claims", "jobs"), 'a'+w.dice.IntN(2), w.dice.IntN(3))
}

func (w *crowdedQueue) pattern() string {
	return w.pick("**", "claims/*", "claims/*", "claims/a*", "jobs/*")
}

func (w *crowdedQueue) value() string {
	return `"` + strings.Repeat(w.pick("x", "y"), []int{1, 1, 200, 900}[w.dice.IntN(4)]) + `"`
}

func (w *crowdedQueue) board() *state.Board { return w.s.main.View().Board(state.DefaultBoard) }

// send runs a line of a script as w1/a, and so on. It leaves out what a leader would not propose.
func (w *crowdedQueue) send(who, format string, args ...any) *boardpb.Result {
	toks, err := tokens(fmt.Sprintf(format, args...))
	check(w.t, err)
	c, line := &boardpb.Command{Actor: everyRole()}, newCall(toks)
	c.Actor.Principal, _, _ = strings.Cut(who, "/")
	w.s.operation(c, line)
	check(w.t, line.done())
	if !isCluster(c) {
		c.Board = state.DefaultBoard
		// The release crashes on a cancellation with a seq of its own, if the claim was granted several keys.
		if c.Loop = w.loops[who]; c.Loop != "" && c.GetWaitCancel() == nil {
			w.s.seqs[c.Loop]++
			c.Seq = w.s.seqs[c.Loop]
			c.Floor = max(c.Seq, 40) - 39
		}
	}
	if Check(c) != nil || CheckLevel(c, w.s.main.View().Cluster().Level) != nil {
		return nil
	}
	r := w.s.apply(c)
	w.answers[toks[0]+" "+r.Outcome.String()]++
	w.answers[toks[0]+" "+r.Code.String()]++
	if r.Code == boardpb.Code_CODE_LOOP_ENDED {
		delete(w.loops, who)
	}
	return r
}

func (w *crowdedQueue) configure() {
	retention := ""
	if w.s.main.View().Cluster().Level >= state.Level2 {
		retention = w.pick("", "", "keep:1", "keep:2 keep_results", "keep_for:3s")
	}
	w.send("op", "board.set default max_board=%d history=%d lease_states=%d tombstones=%d changes=%s "+
		"claims/* leased attempts:%d %s ; jobs/* leased ; results/*/** owned ; facts/* append ; plan shared",
		4096<<w.dice.IntN(4), w.dice.IntN(4), w.dice.IntN(3), w.dice.IntN(3), w.pick("0", "8"), w.dice.IntN(4), retention)
}

// item describes an item to enqueue. Its prerequisites are on the board.
func (w *crowdedQueue) item(key string) string {
	needs := ""
	for range w.dice.IntN(3) {
		if need := w.key(); w.board().Lease(need).GetPosted() && !strings.Contains(needs, need) {
			needs += "," + need
		}
	}
	return fmt.Sprintf("%s %s %s needs=%s", key, w.value(), w.pick("", "", "", "priority=1", "delay=2s", "expected=1"), needs)
}

func (w *crowdedQueue) step() {
	who, key := w.pick("w1/a", "w1/a", "w1/b", "w2/a"), w.key()
	if w.loops[who] == "" {
		w.loops[who] = w.send(who, "loop.open n%d ttl=%s", len(w.s.log), w.pick("30s", "1h", "1h")).GetLoop()
	}
	n := w.dice.IntN(46)
	if n < 14 { // mostly, the holder of a lease acts on it
		for try := 0; try < 6 && w.board().Lease(key).GetState() != boardpb.LeaseState_LEASE_STATE_HELD; try++ {
			key = w.key()
		}
		for _, name := range slices.Sorted(maps.Keys(w.loops)) {
			if w.loops[name] == w.board().Lease(key).GetLoop() {
				who = name
			}
		}
	}
	gen, results := max(w.board().Lease(key).GetGeneration(), 1), "results/"+who[:2]+"/"
	wait := w.pick("", "wait=2s", "wait=20s")
	switch {
	case n < 4:
		w.send(who, "complete %s gen=%d result=%s %s", key, gen, w.value(), w.pick("", "to="+results+key, "to="+results+"all"))
	case n == 4:
		w.send(who, `op complete {key: %q generation: %d next {pattern: %q duration_ms: 9000}}`, key, gen, w.pattern())
	case n < 7:
		w.send(who, "fail %s gen=%d %s", key, gen, w.pick("park", "retry=3s", ""))
	case n < 9:
		w.send(who, "release %s gen=%d %s", key, gen, w.pick("refund", ""))
	case n < 11:
		w.send(who, "%s %s gen=%d", w.pick("append "+key, "set "+key+" if=*"), w.value(), gen)
	case n < 13:
		w.send(who, "append %s%s %s for=%s:%d", results, w.pick("log", key), w.value(), key, gen)
	case n == 13:
		w.send(who, "%s %s gen=%d", w.pick("delete", "heartbeat"), key, gen)
	case n < 17:
		w.send(who, "enqueue %s %s", w.pick("", "skip"), w.item(key))
	case n < 20:
		list, offset := w.dice.IntN(3), w.dice.IntN(2)*2
		row := func(i int) string { return w.item(fmt.Sprintf("claims/%c%d", 'a'+(list+i)%2, (list+i)%3)) }
		w.send(who, "enqueue skip backlog=list%d offset=%d total=4 %s ; %s", list, offset, row(offset), row(offset+1))
	case n == 20:
		w.send(who, "set %s %s", key, w.value())
	case n < 24:
		w.send(who, "claim_next %s 9s %s", w.pattern(), wait)
	case n < 28:
		w.send(who, "claim %s 9s %s", w.pick(key, key, key, key+","+w.key()), w.pick(wait, wait, "wait=9s confirm=2s", "takeover"))
	case n == 28:
		w.send(who, "wait.cancel of=%d", max(w.s.seqs[w.loops[who]], 4)-w.dice.Uint64N(4))
	case n == 29:
		w.send(who, "file.wait %s wait=5s after=%d", w.pick("kv:plan", "kv:facts/*", "lease:claims/*"), w.dice.Uint64N(w.board().Rev()+1))
	case n < 32:
		w.send(who, "%s %s", w.pick("reopen", "reopen", "unpark", "force_release"), key)
	case n < 34:
		w.send(who, "delete %s", w.pick(key, key, "facts/log", results+"log"))
	case n < 36:
		w.send(who, "purge %s %s", w.pick(w.pattern(), w.pattern(), "results/**"), w.pick("done", "done", "parked", "done keep_results"))
	case n == 36:
		w.send(who, "append %slate %s for=%s:%d", results, w.value(), key, gen)
	case n == 37:
		w.send(who, "%s %s", w.pick("append facts/log", "set plan if=*"), w.value())
	case n == 38:
		w.send("op", "board.compact default %d", max(w.board().Rev(), 4)-w.dice.Uint64N(4))
	case n == 39:
		w.send(who, "txn delete %s ; set %s %s", key, key, w.value())
	case n == 40:
		w.disturb(who)
	default:
		w.s.now += []int64{500, 1000, 3000, 12_000}[w.dice.IntN(4)]
		w.s.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
	}
}

func (w *crowdedQueue) disturb(who string) {
	switch w.dice.IntN(7) {
	case 0:
		w.send(who, "loop.close")
		delete(w.loops, who)
	case 1:
		w.s.term++
		w.s.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n2"}}})
	case 2:
		w.s.wall = []int64{0, 0, 86_400_000, -5000}[w.dice.IntN(4)]
	case 3:
		w.send("op", "board.delete copy")
		w.send("op", "board.fork default copy at=%d", max(w.board().Rev(), 9)-w.dice.Uint64N(9))
	case 4:
		w.s.now += 3_700_000
	default:
		w.configure()
	}
}
