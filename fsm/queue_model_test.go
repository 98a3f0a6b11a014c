package fsm

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"

	"raftboard/fsm/state"
	"raftboard/fsm/values"
)

var (
	queueWalks = flag.Uint64("queue-walks", 16, "seeds of the random model of the queue")
	showWalks  = flag.Bool("show-walks", false, "log every command of that model")
)

// queueWalk sends random queue operations to a small board, and works out by itself what must hold.
type queueWalk struct {
	*queueRig
	dice       *rand.Rand
	loops      [4]string // two of w1, two of w2
	hasVolumes bool      // its member mostly tells a volume, which gives a disk budget
	isRepriced bool      // the volume has changed, and the budgets have yet to follow
	counter    int       // makes values and idempotency keys unique
	risesLater bool      // faults of level 2 are left for level 3 to live with

	level          uint32 // that the walk rises to
	repeatsInSteps bool
	expired        []*postedItem // that would be there without retention
	endingsRev     uint64        // up to which the events were read for those

	items       map[string]*postedItem   // those on the board
	offered     map[string]*boardpb.Item // by value: what was sent to be posted
	arrived     map[string]bool          // the values that were the input of an item
	generations map[string]uint64        // the highest that each key ever had
	versions    map[string]uint64
	granted     map[string]bool         // the leases that an answer named, by grantOf
	waits       map[string]*pendingWait // by their ids
	served      []state.Served
	lists       [2]*postedList

	rules      map[string]*modelRule // by pattern; nil: the walk does not steer
	onTaken    func()                // changes the model if the next command is accepted
	checkedRev uint64                // up to which the grants were checked

	seen   map[string]int    // how often each interesting case came up
	broken map[string]string // at an older level: each invariant that did not hold, with its first case
}

// postedItem is one posting of a key. Its needs point to postings, so they outlive a purge.
type postedItem struct {
	key      string
	position uint64
	input    string // "" once it was lost below level 3
	lockNote bool   // the holder of a lock wrote it
	priority uint32
	needs    []*postedItem
	after    []string
	assignee string
	done     bool
	lost     bool // it was removed before it was done
}

// postedList is a backlog that a producer posts in parts, and again from the start.
type postedList struct {
	id      string
	rows    []*boardpb.Item
	offset  int
	excused map[string]bool // rows that were passed over below level 3
}

// pendingWait is a command that was answered pending.
type pendingWait struct {
	command *boardpb.Command
	until   int64
	items   map[string]*postedItem // that it named
	ruled   bool                   // a rule was in its way
	early   bool                   // it began below level 3
}

const walkSteps = 500

// walkQueue runs one seed. The level rises at a step, which may lie beyond the last one.
func walkQueue(t *testing.T, seed uint64, riseAt int, seen map[string]int, broken map[string]string) {
	newQueueWalk(t, seed, seen, broken).walk(seed, riseAt)
}

func newQueueWalk(t *testing.T, seed uint64, seen map[string]int, broken map[string]string) *queueWalk {
	return &queueWalk{queueRig: newQueueRig(t), level: MaxLevel, dice: rand.New(rand.NewPCG(seed, 2)), items: map[string]*postedItem{},
		offered: map[string]*boardpb.Item{}, arrived: map[string]bool{}, generations: map[string]uint64{}, versions: map[string]uint64{},
		granted: map[string]bool{}, waits: map[string]*pendingWait{}, seen: seen, broken: broken}
}

func (w *queueWalk) walk(seed uint64, riseAt int) {
	w.risesLater = riseAt < walkSteps
	w.fsm.opts.Served = func(served []state.Served) { w.served = append(w.served, served...) }
	w.changeSettings()
	for step := range walkSteps {
		if step == riseAt {
			w.hasVolumes = w.level >= state.Level6 && seed%3 == 0
			if w.send(levelOf(w.level)); seed%4 >= 2 {
				w.fillSmallestBudget()
			}
		}
		if step%25 == 0 {
			w.twin = w.restored() // it has built none of the indexes by following commits
			w.run("board.fork default copy at=%d", max(w.board().Rev(), 9)-w.dice.Uint64N(9))
			everyBoardReplays(w.t, w.fsm.View())
			w.run("board.delete copy")
		}
		w.step()
	}
	w.endBoard()
}

func TestTheModelOfTheQueueFindsTheFaultsOfLevel2(t *testing.T) {
	broken := map[string]string{}
	missing := []string{keepsInput, endsWaits, meetsDeadlines, neverInternal, postsWholeLists, servesAtOnce, grantsItsItem, tellsEveryGrant}
	for seed := uint64(0); seed < *queueWalks && len(missing) > 0; seed++ {
		walkQueue(t, seed, walkSteps, map[string]int{}, broken)
		missing = slices.DeleteFunc(missing, func(invariant string) bool { return broken[invariant] != "" })
	}
	if len(missing) > 0 {
		t.Errorf("no walk at level 2 broke these: %q", missing)
	}
	for invariant, first := range broken {
		t.Logf("%s: %s", invariant, first)
	}
}

func pick[T any](w *queueWalk, options ...T) T { return options[w.dice.IntN(len(options))] }

func (w *queueWalk) key() string {
	return fmt.Sprintf("%s/%c%d", pick(w, "claims", "claims", "jobs"), 'a'+w.dice.IntN(2), w.dice.IntN(3))
}

// keyThatIs prefers a key with one of the statuses, so that most operations have an effect.
func (w *queueWalk) keyThatIs(statuses ...string) string {
	key := w.key()
	for try := 0; try < 8 && !slices.Contains(statuses, w.board().Lease(key).Status().Word()); try++ {
		key = w.key()
	}
	return key
}

func (w *queueWalk) pattern() string {
	return pick(w, "**", "claims/*", "claims/a*", "*/*1", "*/b*", "jobs/a0")
}

func (w *queueWalk) value() string {
	w.counter++
	longest := 400
	if w.hasVolumes {
		longest = values.LargeBytes
	}
	return fmt.Sprintf(`"%d%s"`, w.counter, strings.Repeat("x", pick(w, 0, 0, 50, longest)))
}

// anyLoop opens a loop in the place of one that has ended.
func (w *queueWalk) anyLoop() string {
	i := w.dice.IntN(len(w.loops))
	if l := w.board().Loop(w.loops[i]); l == nil || l.State == boardpb.LoopState_LOOP_STATE_ENDED {
		open := &boardpb.LoopOpen{TtlMs: pick[int64](w, 4000, 60_000)}
		got := w.send(on(fmt.Sprint("w", 1+i/2), "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: open}}))
		if w.loops[i] = got.Loop; got.Outcome != boardpb.Outcome_OUTCOME_OK {
			w.t.Fatalf("no loop was opened: %v", got)
		}
	}
	return w.loops[i]
}

// under sends a line of a script from a loop. ME stands for the loop's principal.
func (w *queueWalk) under(loop, format string, args ...any) *boardpb.Result {
	me := w.board().Loop(loop).Principal
	return w.sendUnder(loop, w.command(strings.ReplaceAll(format, "ME", me), args...))
}

func (w *queueWalk) sendUnder(loop string, c *boardpb.Command) *boardpb.Result {
	w.counter++
	c.Board, c.Loop, c.IdempotencyKey, c.Actor = "default", loop, fmt.Sprint("k", w.counter), everyRole()
	c.Actor.Principal = w.board().Loop(loop).Principal
	return w.send(c)
}

func (w *queueWalk) step() {
	if w.steers() && w.dice.IntN(3) == 0 {
		w.steer()
		return
	}
	switch n := w.dice.IntN(40); {
	case n < 4:
		w.post()
	case n < 8:
		w.postPartOfAList()
	case n < 11:
		w.claimNext()
	case n < 18:
		w.claimOrWait()
	case n < 20 && w.board().AtLevel(state.Level3):
		w.workInBatch()
	case n < 28:
		w.work()
	case n < 34:
		w.manage()
	case n < 35:
		w.cancelOrRepeat()
	case n < 36:
		w.writeLate()
	default:
		w.now += 1000
		w.send(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
	}
}

func (w *queueWalk) newItem(key string) *boardpb.Item {
	item := &boardpb.Item{Key: key, Value: []byte(w.value()), Priority: new(w.dice.Uint32N(3) * 4), DelayMs: int64(max(0, w.dice.IntN(8)-5)) * 1000}
	w.offered[string(item.Value)] = item
	return item
}

func (w *queueWalk) enqueue(o *boardpb.Enqueue) *boardpb.Result {
	return w.send(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: o}}))
}

func (w *queueWalk) post() {
	item := w.newItem(w.key())
	for range w.dice.IntN(3) {
		if need := w.key(); w.items[need] != nil && need != item.Key && !slices.Contains(item.Needs, need) {
			item.Needs = append(item.Needs, need)
		}
	}
	highest := w.versions[item.Key]
	if got := w.enqueue(&boardpb.Enqueue{Items: []*boardpb.Item{item}}); got.Tally.GetPosted() > 0 && got.Version <= highest {
		w.t.Fatalf("%s was posted as version %d after %d", item.Key, got.Version, highest)
	}
}

func (w *queueWalk) newList() *postedList {
	list := &postedList{id: fmt.Sprint("list", w.counter), excused: map[string]bool{}}
	for range 4 {
		key := w.key()
		if slices.ContainsFunc(list.rows, func(row *boardpb.Item) bool { return row.Key == key }) {
			continue
		}
		row := w.newItem(key)
		if len(list.rows) > 0 && w.dice.IntN(4) == 0 {
			need := pick(w, list.rows...)
			row.Needs, need.ExpectedDependents = []string{need.Key}, need.ExpectedDependents+1
		}
		list.rows = append(list.rows, row)
	}
	return list
}

// postPartOfAList is one batch of a producer, which may die and begin its list again.
func (w *queueWalk) postPartOfAList() {
	i := w.dice.IntN(len(w.lists))
	if w.lists[i] == nil || w.dice.IntN(12) == 0 {
		w.lists[i] = w.newList()
	}
	list := w.lists[i]
	if list.offset == len(list.rows) || w.dice.IntN(6) == 0 {
		list.offset = 0
	}
	batch := list.rows[list.offset:min(len(list.rows), list.offset+1+w.dice.IntN(3))]
	got := w.enqueue(&boardpb.Enqueue{Items: batch, SkipExisting: true,
		Backlog: &boardpb.Backlog{Id: list.id, Offset: uint64(list.offset), Total: uint64(len(list.rows))}})
	if got.Outcome == boardpb.Outcome_OUTCOME_OK {
		list.offset += len(batch)
		w.checkBatch(list, batch, got.Tally)
	}
}

func (w *queueWalk) claimOrWait() {
	loop, wait := w.anyLoop(), pick(w, "", "wait=2s", "wait=2s", "wait=20s", "wait=5s confirm=1s")
	busy := w.keyThatIs("held", "blocked", "delayed")
	switch w.dice.IntN(9) {
	case 0:
		w.under(loop, "claim %s 9s %s", w.key(), wait)
	case 1, 2:
		w.under(loop, "claim %s 9s %s %s", busy, wait, pick(w, "", "", "takeover"))
	case 3:
		w.under(loop, "claim %s 9s wait=2s", busy)
		w.under(loop, "claim %s 9s wait=2s", busy)
	case 4, 5:
		w.under(loop, "claim %s,%s,claims/lock%d 9s %s", busy, w.key(), w.dice.IntN(4), wait)
	case 6, 7:
		w.under(loop, "claim_next %s 9s wait=%s", w.pattern(), pick(w, "2s", "20s"))
	default:
		w.under(loop, `op file_wait {watch: "%s:%s" wait_ms: 3000}`, pick(w, "kv", "lease"), w.pattern())
	}
}

// work is what the holder of a key does.
func (w *queueWalk) work() {
	key, loop := w.keyThatIs("held"), w.anyLoop()
	l := w.board().Lease(key)
	gen := max(1, l.GetGeneration())
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		loop = l.Loop
	}
	switch n := w.dice.IntN(14); {
	case n < 4:
		w.under(loop, "complete %s gen=%d result=%s "+pick(w, "", "to=results/ME/"+key, "to=results/ME/all"), key, gen, w.value())
	case n < 6:
		w.under(loop, "fail %s gen=%d %s", key, gen, pick(w, "park", "retry=3s", ""))
	case n < 8:
		w.under(loop, "release %s gen=%d %s", key, gen, pick(w, "refund", ""))
	case n < 10:
		w.under(loop, "set %s %s gen=%d if=*", key, w.value(), gen)
	case n == 10:
		w.under(loop, "txn append %s %s gen=%d ; append results/ME/%s 1 for=%s:%d", key, w.value(), gen, key, key, gen)
	case n == 11:
		other := w.key()
		w.under(loop, "txn complete %s gen=%d ; claim %s 9s ; delete %s gen=%d", key, gen, other, other, w.board().Lease(other).GetGeneration()+1)
	case n == 12:
		w.under(loop, `op complete {key: "%s" generation: %d next: {pattern: "%s" duration_ms: 9000}}`, key, gen, w.pattern())
	default:
		w.under(loop, "delete %s gen=%d", key, gen)
	}
}

// workInBatch ends some of the leases of one principal, and claims for its loops.
func (w *queueWalk) workInBatch() {
	loop := w.anyLoop()
	var steps []*boardpb.WorkStep
	for range 1 + w.dice.IntN(4) {
		next := &boardpb.ClaimNext{Pattern: w.pattern(), DurationMs: new(int64(9000))}
		l := w.board().Lease(w.keyThatIs("held"))
		if l.GetState() != boardpb.LeaseState_LEASE_STATE_HELD {
			steps = append(steps, stepOf("", next))
			continue
		}
		steps = append(steps, stepOf(l.Loop, pick[proto.Message](w, next,
			&boardpb.Complete{Key: l.Key, Generation: l.Generation, Result: []byte(w.value()), Next: pick(w, next, nil)},
			&boardpb.Fail{Key: l.Key, Generation: l.Generation, Park: w.dice.IntN(3) == 0},
			&boardpb.Release{Key: l.Key, Generation: l.Generation})))
	}
	w.seen["batch"]++
	w.sendUnder(loop, batchOf(steps...))
}

// writeLate stores partial work for a claim that may have ended, or for a lock that it has just given back.
func (w *queueWalk) writeLate() {
	key, loop := w.key(), w.anyLoop()
	if w.dice.IntN(2) == 0 {
		key = fmt.Sprint("claims/lock", w.dice.IntN(4))
		w.under(loop, "release %s gen=%d", key, w.under(loop, "claim %s 9s", key).Generation)
	}
	value := strings.Repeat("1", pick(w, 1, 500, 2000))
	w.under(loop, `set results/ME/late "%s" if=* for=%s:%d`, value, key, max(1, w.board().Lease(key).GetGeneration()))
}

// manage is what an operator does.
func (w *queueWalk) manage() {
	switch loop, n := w.anyLoop(), w.dice.IntN(16); {
	case n == 0:
		w.under(loop, "reopen %s", w.keyThatIs("done"))
	case n == 1:
		w.under(loop, "unpark %s", w.keyThatIs("parked"))
	case n < 5:
		w.under(loop, "delete %s", w.keyThatIs(pick(w, "blocked", "delayed", "done", "parked")))
	case n == 5 && w.steers():
		w.under(loop, `op purge {pattern: "**" state: LEASE_STATE_PARKED cancelled: true}`)
	case n < 9:
		w.under(loop, "purge %s %s", pick(w, w.pattern(), "**", "results/**"), pick(w, "done", "done", "parked"))
	case n < 11:
		w.changeSettings()
	case n < 13:
		w.send(w.command("board.compact default %d", w.board().Rev()))
	case n == 13:
		w.under(loop, "force_release %s", w.keyThatIs("held"))
	case n == 14:
		w.under(loop, "loop.close")
	default:
		w.send(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n1"}}})
	}
}

// fillSmallestBudget lets another board take so much that a budget can be set just above what is used.
func (w *queueWalk) fillSmallestBudget() {
	w.must("board.create ballast")
	for w.fsm.View().DiskUsed() < state.MinMemoryBudget {
		c := on("w1", "", 0, appendOf("facts/ballast", `"`+strings.Repeat("x", 200_000)+`"`))
		if c.Board = "ballast"; w.apply(c).Outcome != boardpb.Outcome_OUTCOME_OK {
			w.t.Fatal("the ballast was refused")
		}
	}
}

// changeVolume begins, moves or ends the disk budget, and so changes the prices in the middle of the work.
func (w *queueWalk) changeVolume() {
	node := &boardpb.Node{Id: "n1", Name: "n1", MemoryBytes: 4 << 30, VolumeBytes: pick[uint64](w, 0, 1, 1<<35, 1<<40), VolumeCopies: 9}
	w.send(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_NodePut{NodePut: &boardpb.NodePut{Node: node}}})
	w.isRepriced = true
	budget := max(state.MinMemoryBudget, w.fsm.View().DiskUsed()+pick[uint64](w, 0, 1024, 1<<20))
	w.send(w.command("op cluster_set {disk_budget_bytes: %d}", budget))
}

func (w *queueWalk) changeSettings() {
	if w.hasVolumes {
		w.changeVolume()
	}
	if w.fsm.View().Board("ballast") != nil {
		budget := max(state.MinMemoryBudget, w.fsm.View().MemoryUsed()+pick[uint64](w, 0, 4096, 1<<20))
		w.send(w.command("op cluster_set {memory_budget_bytes: %d}", budget))
	}
	w.isRepriced = false
	jobs := fmt.Sprintf("jobs/* leased keep_for:%ds ;", w.dice.IntN(9))
	w.send(w.command("board.set default max_board=%d history=2 tombstones=%d claims/* leased attempts:%d keep:%d ; %s results/*/** owned",
		pick(w, 4096, 6144, 8192, 32768), pick(w, 2, 100), pick(w, 0, 3), w.dice.IntN(3), pick(w, jobs, jobs, "")))
}

// cancelOrRepeat cancels a recent command, which may have waited, or sends a waiting one again.
func (w *queueWalk) cancelOrRepeat() {
	ids := w.waitIDs()
	if len(ids) == 0 || w.dice.IntN(3) == 0 {
		w.under(w.anyLoop(), "wait.cancel of_key=k%d", max(1, w.counter-w.dice.IntN(8)))
		return
	}
	c := w.waits[pick(w, ids...)].command
	if w.dice.IntN(2) == 0 {
		w.under(c.Loop, "wait.cancel of_key=%s", c.IdempotencyKey)
	} else if got := w.send(c); got.Outcome != boardpb.Outcome_OUTCOME_PENDING || !got.Replayed {
		w.t.Fatalf("%v waits, and its repeat was answered %v", c, got)
	}
}

// endBoard closes or deletes the board, which must answer every wait.
func (w *queueWalk) endBoard() {
	w.applyToBoth(w.command("%s default", pick(w, "board.close", "board.delete")))
	for _, one := range w.served {
		delete(w.waits, one.ID)
	}
	if len(w.waits) > 0 || w.fsm.View().Overdue() {
		w.t.Fatalf("the board has ended, and these still wait: %v", w.waitIDs())
	}
}
