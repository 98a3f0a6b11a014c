package fsm

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/follow"
	wirepb "raftboard/transport/pb"
)

var pieceWalks = flag.Uint64("piece-walks", 8, "how many seeds TestReadersEndWithTheLastAttemptsPieces walks")

// output is the pieces of one item, by step. A step without any is absent.
type output map[string][]string

func (o output) equals(other output) bool { return maps.EqualFunc(o, other, slices.Equal) }

// A runReader follows a run as a client does, and keeps all events.
type runReader struct {
	key      string
	children bool
	events   []*wirepb.FollowEvent
}

// read takes up to most events of the next page, and tells whether it is through with what the board has.
func (r *runReader) read(b *state.Board, most int) (isThrough bool, refused *boardpb.Result) {
	q := &wirepb.FollowQuery{Key: r.key, Children: r.children}
	if n := len(r.events); n > 0 {
		q.After = r.events[n-1].Cursor
	}
	run, refused := follow.Open(b, q, follow.Reader{MayLag: true, MayReadKey: func(string) bool { return true },
		MayReadLog: func(*boardpb.Lease, *boardpb.AttemptLog) bool { return true }})
	if refused != nil {
		return true, refused
	}
	page := run.Page()
	r.events = append(r.events, page.Events[:min(most, len(page.Events))]...)
	return len(page.Events) == 0 || page.Ended && len(page.Events) <= most, nil
}

func (r *runReader) readAll(t testing.TB, b *state.Board) *runReader {
	t.Helper()
	for isThrough := false; !isThrough; {
		var refused *boardpb.Result
		if isThrough, refused = r.read(b, 1<<30); refused != nil {
			t.Fatal(refused)
		}
	}
	return r
}

// fold is what the reader knows of an item in the end. A gap counts as a piece.
func (r *runReader) fold(key string) (pieces output, status boardpb.ItemStatus) {
	pieces = output{}
	for _, e := range r.events {
		switch {
		case e.Key != key, e.Reason == follow.ReasonOfRemoved:
		case e.Kind == wirepb.FollowEvent_KIND_PIECE:
			pieces[e.Step] = append(pieces[e.Step], string(e.Value))
		case e.Kind == wirepb.FollowEvent_KIND_GAP:
			pieces[e.Step] = append(pieces[e.Step], "gap")
		case e.Kind == wirepb.FollowEvent_KIND_RESET:
			delete(pieces, e.Step)
		case e.Kind != wirepb.FollowEvent_KIND_PROGRESS:
			status = e.State
		}
	}
	return pieces, status
}

// A pieceWalk runs random jobs, and works out by the manual's rules which pieces each item must have.
type pieceWalk struct {
	*queueRig
	dice    *rand.Rand
	inSteps bool
	seen    map[string]int

	want    map[string]output
	known   map[string]*boardpb.Lease // as of the last command
	readers []*runReader
	views   []*state.View // the last few, as on nodes that lag
	made    int
}

// constant: the items of the walk. The first two are posted from outside, and the others by jobs.
var walkedItems = strings.Fields("claims/p claims/q claims/c1 claims/c2 claims/c3 claims/c4")

func TestReadersEndWithTheLastAttemptsPieces(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *pieceWalks) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkPieces(t, seed, seen) })
	}
	for _, what := range []string{"KIND_RESET", "KIND_GAP", "KIND_END", "KIND_PROGRESS", "kept", "reset by a grant", "blocks", "follow-up", "suspended",
		"taken over", "removed", "grandchild"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
	t.Log(seen)
}

func walkPieces(t *testing.T, seed uint64, seen map[string]int) {
	w := &pieceWalk{queueRig: newRoomyQueue(t), dice: rand.New(rand.NewPCG(seed, 110)), inSteps: seed%2 == 1, seen: seen,
		want: map[string]output{}, known: map[string]*boardpb.Lease{}}
	w.loop = w.do(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: 24 * 3600_000}}})).Loop
	w.pace()
	for i := range 6 {
		w.readers = append(w.readers, &runReader{key: walkedItems[i%2], children: i > 1})
	}
	for round := range 12 {
		for range 40 {
			w.act()
			w.moveReader(w.readers[w.dice.IntN(len(w.readers))])
		}
		if round%4 == 1 {
			everyBoardReplays(t, w.fsm.View())
			w.fsm = w.restored()
			w.pace()
		}
		for w.fsm.View().Overdue() {
			w.sendCommand(tickCommand())
		}
		w.check()
	}
}

func (w *pieceWalk) pace() {
	if w.inSteps {
		inSmallSteps(w.fsm)
	}
}

func (w *pieceWalk) oneOf(options ...string) string { return options[w.dice.IntN(len(options))] }

func (w *pieceWalk) send(format string, args ...any) *boardpb.Result {
	return w.sendCommand(w.command(format, args...))
}

// sendCommand also applies the rules for a removed item and for a new attempt.
func (w *pieceWalk) sendCommand(c *boardpb.Command) *boardpb.Result {
	got := w.apply(c)
	if *showWalks {
		w.t.Log(fmt.Sprintf("%.200s", fmt.Sprint(c.Op)), "→", got.Outcome, got.Code, got.Field, got.Rev, w.board().Unsettled())
	}
	b := w.board()
	for _, key := range walkedItems {
		old, l := w.known[key], b.Lease(key)
		w.known[key] = l
		switch {
		case old.GetPostedPos() != l.GetPostedPos():
			w.seen["removed"] += len(w.want[key])
			w.want[key] = output{}
		case old.GetGeneration() != l.GetGeneration() && l.Status() == boardpb.ItemStatus_ITEM_STATUS_HELD:
			stored := map[string]bool{}
			b.Steps(key, "", func(v *boardpb.JobStep) bool { stored[v.Name] = true; return true })
			before := len(w.want[key])
			maps.DeleteFunc(w.want[key], func(step string, _ []string) bool { return !stored[step] })
			w.seen["kept"] += len(w.want[key])
			w.seen["reset by a grant"] += before - len(w.want[key])
		}
	}
	if b.Unsettled() && w.seen["follow-up"] == 0 {
		w.lookAtRecords()
	}
	w.views = append(w.views[max(0, len(w.views)-4):], w.fsm.View())
	return got
}

// lookAtRecords notes the cases that only the records show, and returns the bytes of the pieces that the board has.
func (w *pieceWalk) lookAtRecords() (bytes int) {
	_ = w.board().Export(func(r *boardpb.SnapshotRecord) error {
		bytes += len(r.GetPiece().GetData())
		switch {
		case r.GetFollowUp().GetKind() == boardpb.FollowUp_KIND_PIECES:
			w.seen["follow-up"]++
		case r.GetPiece().GetKind() == boardpb.StoredPiece_KIND_BLOCK:
			w.seen["blocks"]++
		case r.GetPiece().GetKind() == boardpb.StoredPiece_KIND_JOINED:
			w.seen["taken over"]++
		}
		return nil
	})
	return bytes
}

func (w *pieceWalk) act() {
	key := w.oneOf(walkedItems...)
	switch l := w.board().Lease(key); {
	case w.board().Unsettled() && w.dice.IntN(2) == 0:
		w.sendCommand(tickCommand())
	case !l.GetPosted():
		w.send("enqueue %s 1", w.oneOf(walkedItems[:2]...))
	case l.Status() == boardpb.ItemStatus_ITEM_STATUS_HELD:
		for range 1 + w.dice.IntN(4) {
			w.work(key, fmt.Sprintf("key: %q generation: %d", key, l.Generation))
		}
	case l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY:
		w.send("claim %s", key)
	default:
		w.steer(key)
	}
}

func (w *pieceWalk) steer(key string) {
	const ended = "statuses: [ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED, ITEM_STATUS_DONE]"
	switch w.dice.IntN(8) {
	case 0:
		w.send(`op retry_items {items {keys: %q %s} forget_steps: true}`, key, ended)
	case 1:
		w.send(`op retry_items {items {keys: %q %s} from_step: %q}`, key, ended, w.oneOf("a", "b"))
	case 2:
		if w.send("purge %s done", key).Tally.GetPurged() > 0 {
			w.forgetRemoved(key)
		}
	case 3:
		w.send(`op cancel_items {items {keys: %q}}`, key)
	case 4, 5:
		w.now += 2000 // sleeps and delays end
		w.sendCommand(tickCommand())
	default:
		w.send(`op retry_items {items {keys: %q %s}}`, key, ended)
	}
}

// forgetRemoved starts the readers of a removed child anew, because they cannot tell it from a later child with its key.
func (w *pieceWalk) forgetRemoved(key string) {
	w.views = w.views[len(w.views)-1:]
	for _, r := range w.readers {
		if key != r.key && slices.ContainsFunc(r.events, func(e *wirepb.FollowEvent) bool { return e.Key == key }) {
			r.events = nil
		}
	}
}

func (w *pieceWalk) step() string { return w.oneOf("a", "b", "c", "d", "e") }

func (w *pieceWalk) work(key, lease string) {
	switch w.dice.IntN(24) {
	case 0, 1, 2, 3:
		w.send(`op store_steps {%s steps {name: %q value: "1"}}`, lease, w.step())
	case 4:
		if step := w.step(); w.send(`op store_steps {%s steps {name: %q}}`, lease, step).Code == 0 {
			delete(w.want[key], step)
		}
	case 5, 6, 7:
		w.send(`op enqueue {items {key: %q value: "1"} children: true accept_identical: true fence {%s}}`, w.oneOf(walkedItems[2:]...), lease)
	case 8:
		wait := w.oneOf("sleep: true timeout_ms: 1000", fmt.Sprintf("items: %q partial: true", w.oneOf(walkedItems[2:]...)))
		if w.send(`op wait_for {%s name: "w%d" %s}`, lease, w.dice.IntN(3), wait); w.board().Lease(key).GetWait() != "" {
			w.seen["suspended"]++
		}
	case 9:
		w.send(`op report {attempts {%s progress: "%d"}}`, lease, w.index)
	case 10:
		w.send(`op fail {%s %s}`, lease, w.oneOf("", "park: true", "retry_after_ms: 1000"))
	case 11:
		w.send("op force_release {key: %q}", key) // as after a crash
	case 12:
		w.send(`op complete {%s result: "1"}`, lease)
	default:
		w.emit(key, lease)
	}
}

func (w *pieceWalk) emit(key, lease string) {
	c := w.command("op emit {%s}", lease)
	o := c.GetEmit()
	for range 1 + w.dice.IntN(6) {
		w.made++
		p := &boardpb.Piece{Step: w.oneOf("", w.step(), w.step()), Resets: w.dice.IntN(12) == 0}
		if !p.Resets {
			p.Value = fmt.Appendf(nil, `"%d%s"`, w.made, w.oneOf("", "", strings.Repeat("x", 1500)))
		}
		o.Pieces = append(o.Pieces, p)
	}
	switch w.dice.IntN(10) {
	case 0:
		c.Hooked = &boardpb.Hooked{Rejected: "no", AllowsStepNames: true}
	case 1, 2, 3:
		c.Op = &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{Steps: []*boardpb.WorkStep{{Op: &boardpb.WorkStep_Emit{Emit: o}}}}}
	}
	got := w.sendCommand(c)
	if len(got.Results) > 0 {
		got = got.Results[0]
	}
	isRejected := got.Code == boardpb.Code_CODE_FORBIDDEN
	if got.Code != 0 && !isRejected {
		return
	}
	for _, p := range o.Pieces {
		switch have := w.want[key][p.Step]; {
		case p.Resets:
			delete(w.want[key], p.Step)
		case !isRejected:
			w.want[key][p.Step] = append(have, string(p.Value))
		case len(have) == 0 || have[len(have)-1] != "gap":
			w.want[key][p.Step] = append(have, "gap")
		}
	}
}

// moveReader lets a reader lose its newest events, or get a few from a node that may lag.
func (w *pieceWalk) moveReader(r *runReader) {
	if w.dice.IntN(12) == 0 {
		r.events = r.events[:w.dice.IntN(len(r.events)+1)]
	}
	b := w.views[w.dice.IntN(len(w.views))].Board("default")
	if _, refused := r.read(b, w.dice.IntN(30)); refused != nil {
		r.events = nil // its item is gone, or is another one
	}
}

// check lets each reader catch up on a settled board.
func (w *pieceWalk) check() {
	b := w.board()
	for _, r := range w.readers {
		if _, refused := r.read(b, 0); refused != nil {
			continue
		}
		r.readAll(w.t, b)
		members := []string{r.key}
		for i := 0; r.children && i < len(members); i++ {
			add := func(key string) bool {
				if b.Lease(key).GetPosted() && !slices.Contains(members, key) {
					members = append(members, key)
					w.seen["grandchild"] += min(i, 1)
				}
				return true
			}
			b.LinkedChildren(b.Lease(members[i]), add)
			b.MarkedChildren(members[i], add)
		}
		for _, key := range members {
			w.checkItem(r, b.Lease(key))
		}
		for _, e := range r.events {
			w.seen[e.Kind.String()]++
		}
	}
	// The board keeps nothing that no longer counts. A piece takes at most 8 bytes beside its value here.
	most := 0
	for _, pieces := range w.want {
		for _, values := range pieces {
			most += len(strings.Join(values, "")) + 8*len(values)
		}
	}
	if got := w.lookAtRecords(); got > most {
		w.t.Fatalf("the board has %d bytes of pieces, of which at most %d count", got, most)
	}
}

func (w *pieceWalk) checkItem(r *runReader, l *boardpb.Lease) {
	pieces, status := r.fold(l.Key)
	if !pieces.equals(w.want[l.Key]) {
		w.t.Fatalf("a reader of %s (children: %v) has of %s\n%.6v, want\n%.6v", r.key, r.children, l.Key, pieces, w.want[l.Key])
	}
	isWithdrawn := l.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE && !board.HandsOn(w.board(), l) && status.Unclaimable()
	isQueued := func(s boardpb.ItemStatus) bool {
		return slices.Contains([]string{"ready", "blocked", "delayed"}, s.Word())
	}
	isWokenChild := l.Key != r.key && isQueued(status) && isQueued(l.Status())
	if status != l.Status() && !isWithdrawn && !isWokenChild {
		w.t.Fatalf("a reader of %s thinks that %s is %v, and it is %v", r.key, l.Key, status, l.Status())
	}
}
