package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// queueWalk sends random queue operations, and works out by itself which items can be claimed.
type queueWalk struct {
	*queueRig
	dice        *rand.Rand
	items       map[string]*postedItem // those on the board
	generations map[string]uint64      // the highest that each key ever had
	versions    map[string]uint64
	seen        map[string]int // how often each interesting case came up
}

// postedItem is one posting of a key. Its needs point to postings, so they outlive a purge.
type postedItem struct {
	key      string
	priority uint32
	needs    []*postedItem
}

func TestClaimsListingsAndExplanationsAgreeOnWhatIsClaimable(t *testing.T) {
	seen := map[string]int{}
	seeds := uint64(12)
	if RaceEnabled {
		seeds = 6
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &queueWalk{queueRig: newQueueRig(t), dice: rand.New(rand.NewPCG(seed, 2)), items: map[string]*postedItem{},
				generations: map[string]uint64{}, versions: map[string]uint64{}, seen: seen}
			for step := range 500 {
				if step%25 == 0 {
					w.twin = w.restored() // it has built none of the indexes by following commits
					w.run("board.fork default copy at=%d", max(w.board().Rev(), 9)-w.dice.Uint64N(9))
					everyBoardReplays(t, w.fsm.View())
					w.run("board.delete copy")
				}
				w.step()
				w.check()
			}
		})
	}
	for _, what := range []string{"ready", "blocked", "delayed", "parked", "done", "stuck", "removed", "granted", "nothing"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

func (w *queueWalk) key() string {
	return fmt.Sprintf("%s/%c%d", []string{"claims", "claims", "jobs"}[w.dice.IntN(3)], 'a'+w.dice.IntN(2), w.dice.IntN(3))
}

func (w *queueWalk) pattern() string {
	return []string{"**", "claims/*", "claims/a*", "*/*1", "*/b*", "jobs/a0"}[w.dice.IntN(6)]
}

func (w *queueWalk) step() {
	key := w.key()
	gen := w.board().Lease(key).GetGeneration()
	switch n := w.dice.IntN(24); {
	case n < 5:
		w.post(key)
	case n < 9:
		w.claimNext()
	case n < 12:
		w.run("complete %s gen=%d result=1 %s", key, gen, []string{"", "to=results/w1/" + key, "to=results/w1/all"}[w.dice.IntN(3)])
	case n == 12:
		w.run("fail %s gen=%d %s", key, gen, []string{"park", "retry=3s", ""}[w.dice.IntN(3)])
	case n == 13:
		w.run("release %s gen=%d %s", key, gen, []string{"refund", ""}[w.dice.IntN(2)])
	case n == 14:
		w.run("reopen %s", key)
	case n == 15:
		w.run("unpark %s", key)
	case n == 16:
		w.run("delete %s gen=%d", key, gen*w.dice.Uint64N(2))
	case n == 17:
		w.run("purge %s %s", []string{w.pattern(), "results/**"}[w.dice.IntN(2)], []string{"done", "parked"}[w.dice.IntN(2)])
	case n == 18:
		w.run("txn append %s 1 gen=%d ; append results/w1/%s 1 for=%s:%d", key, max(gen, 1), key, key, max(gen, 1))
	case n == 19:
		other := w.key()
		w.run("txn complete %s gen=%d ; claim %s 9s ; delete %s gen=%d", key, gen, other, other, w.board().Lease(other).GetGeneration()+1)
	case n == 20:
		w.run("board.set default max_board=%d history=2 claims/* leased attempts:3 keep:%d ; jobs/* leased keep_for:%ds ; results/*/** owned",
			4096<<w.dice.IntN(4), w.dice.IntN(3), w.dice.IntN(9))
	default:
		w.now += 1000
	}
	w.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
}

func (w *queueWalk) post(key string) {
	item, needs := &postedItem{key: key, priority: w.dice.Uint32N(3) * 4}, ""
	for range w.dice.IntN(3) {
		if need := w.items[w.key()]; need != nil && !slices.Contains(item.needs, need) {
			item.needs, needs = append(item.needs, need), needs+","+need.key
		}
	}
	got := w.run("enqueue %s 1 priority=%d delay=%ds needs=%s", key, item.priority, max(0, w.dice.IntN(8)-5), needs)
	if got.Outcome == boardpb.Outcome_OUTCOME_OK {
		if got.Version <= w.versions[key] {
			w.t.Fatalf("%s was posted as version %d after %d", key, got.Version, w.versions[key])
		}
		w.items[key] = item
	}
}

func (w *queueWalk) status(item *postedItem) string {
	switch l := w.board().Lease(item.key); {
	case w.items[item.key] != item:
		return "done" // it was removed when nothing unfinished needed it
	case l.State != boardpb.LeaseState_LEASE_STATE_FREE:
		return board.StateName(l.State)
	case slices.ContainsFunc(item.needs, func(need *postedItem) bool { return w.status(need) != "done" }):
		return "blocked"
	case l.FreeTMs > w.now:
		return "delayed"
	}
	return "ready"
}

func (w *queueWalk) stuck(item *postedItem) bool {
	return w.status(item) == "blocked" && slices.ContainsFunc(item.needs, func(need *postedItem) bool { return w.status(need) == "parked" || w.stuck(need) })
}

func (w *queueWalk) claimNext() {
	text, b := w.pattern(), w.board()
	p, _ := state.ParsePattern(text)
	var want *postedItem
	counts := map[string]uint64{}
	for key, item := range w.items {
		if !p.Match(key) {
			continue
		}
		if counts[w.status(item)]++; w.stuck(item) {
			counts["stuck"]++
			w.seen["stuck"]++
		}
		if w.status(item) == "ready" && (want == nil || item.priority < want.priority ||
			item.priority == want.priority && b.Lease(key).QueuePos < b.Lease(want.key).QueuePos) {
			want = item
		}
	}
	progress, refused := board.ProgressOf(b, text)
	if refused != nil {
		return // jobs/* is not declared yet
	}
	if c := progress.Counts; c.Ready != counts["ready"] || c.Blocked != counts["blocked"] || progress.Stuck != counts["stuck"] {
		w.t.Fatalf("%s has %v and %d stuck, want %v", text, c, progress.Stuck, counts)
	}
	got := w.run("claim_next %s 9s", text)
	if want == nil {
		if w.seen["nothing"]++; !proto.Equal(got.Counts, progress.Counts) {
			w.t.Fatalf("claim_next %s: %v, want nothing and %v", text, got, progress.Counts)
		}
		return
	}
	if w.seen["granted"]++; got.Key != want.key || got.Generation <= w.generations[want.key] || len(got.Needs) != len(want.needs) {
		w.t.Fatalf("claim_next %s: %v, want %s above generation %d", text, got, want.key, w.generations[want.key])
	}
	for i, need := range want.needs {
		if got.Needs[i].Purged != (w.items[need.key] != need) {
			w.t.Fatalf("%s was granted with the needs %v", got.Key, got.Needs)
		}
	}
}

func (w *queueWalk) check() {
	b := w.board()
	for key, item := range w.items {
		if b.Lease(key).GetPosted() {
			continue
		}
		w.seen["removed"]++
		delete(w.items, key)
		for _, other := range w.items {
			if slices.Contains(other.needs, item) && b.Lease(other.key).GetPosted() && b.Lease(other.key).State != boardpb.LeaseState_LEASE_STATE_DONE {
				w.t.Fatalf("%s was removed although %s needs it", key, other.key)
			}
		}
	}
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		if l.Posted && w.items[key] == nil { // its holder deleted it and wrote it again
			w.items[key] = &postedItem{key: key, priority: state.DefaultPriority}
		}
		return true
	})
	for key, item := range w.items {
		w.generations[key], w.versions[key] = b.Lease(key).Generation, b.Key(key).Newest().Version
		want := w.status(item)
		w.seen[want]++
		rows, _ := board.Why(b, key)
		if got := b.Lease(key).Status().Word(); got != want || rows[1].What != want && rows[1].What+want != "freeready" {
			w.t.Fatalf("%s is listed as %s and explained as %s, want %s", key, got, rows[1].What, want)
		}
	}
	if got, want := currentRefs(b), currentRefs(w.twin.View().Board("default")); !slices.Equal(got, want) {
		w.t.Fatalf("views would show %v, and after a restore %v", got, want)
	}
}

func currentRefs(b *state.Board) (refs []string) {
	b.NewestFirst(func(c state.Current) bool { refs = append(refs, state.EntryRef(c.Entry)); return true })
	return refs
}
