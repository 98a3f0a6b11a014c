package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	minuteMs = 60_000
	hourMs   = 60 * minuteMs
)

// expiryRig is a machine at the newest feature level, whose loop outlives a day of silence.
type expiryRig struct{ *queueRig }

func newExpiryRig(t testing.TB, namespaces string) expiryRig {
	r := expiryRig{&queueRig{rig: newRig(t)}}
	r.do(levelOf(MaxLevel))
	r.must("board.set default %s", namespaces)
	r.loop = r.must("op loop_open {ttl_ms: %d}", 24*hourMs).Loop
	return r
}

// idle lets time pass, with the ticks that a leader proposes for expiry. It returns their number.
func (r expiryRig) idle(ms int64) (ticks int) {
	for end := r.now + ms; ; ticks++ {
		v := r.fsm.View()
		switch wait := v.SweepWallMs() - v.Wall(); {
		case v.Overdue():
		case v.SweepWallMs() > 0 && r.now+wait <= end:
			r.now += max(wait, 1)
		default:
			r.now = end
			return ticks
		}
		r.tick()
	}
}

func (r expiryRig) tick() {
	r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
}

// appendMany appends n entries. claim may be nil.
func (r expiryRig) appendMany(n int, key func(i int) string, claim *boardpb.LeaseRef) {
	for from := 0; from < n; from += 500 {
		var batch []*boardpb.Command
		for i := from; i < min(n, from+500); i++ {
			o := &boardpb.Append{Key: key(i), Value: []byte("1"), ForClaim: claim}
			batch = append(batch, on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Append{Append: o}}))
		}
		r.fsm.Apply(r.entry(batch...))
	}
}

func (r expiryRig) keys() uint64 { return r.board().Head().Keys }

func TestTurningExpiryOnRemovesOldRecordsInBoundedSteps(t *testing.T) {
	t.Parallel()
	records := 20_000
	if RaceEnabled {
		records = 5000
	}
	for name, key := range map[string]func(int) string{
		"many keys": func(i int) string { return fmt.Sprint("notes/", i) },
		"one key":   func(int) string { return "notes/all" },
	} {
		r := newExpiryRig(t, "notes/* append")
		empty := r.board().Head().LiveBytes
		r.appendMany(records, key, nil)
		r.now += 2 * hourMs
		r.appendMany(1, func(int) string { return "notes/young" }, nil)
		r.runLongOperation(r.command("board.set default notes/* append expire:1h"), func(int) {})
		before, ticks := r.board().Head().LiveBytes, 0
		for ; r.fsm.View().Overdue(); ticks++ {
			was := r.board().Head().LiveBytes
			r.tick()
			if gone := was - r.board().Head().LiveBytes; gone > before/3 || gone == 0 {
				t.Fatalf("%s: one tick removed %d of %d bytes", name, gone, before)
			}
		}
		if r.keys() != 1 || ticks > records/250 {
			t.Errorf("%s: %d keys are left after %d ticks", name, r.keys(), ticks)
		}
		if ticks := r.idle(48 * hourMs); ticks != 1 || r.board().Head().LiveBytes != empty {
			t.Errorf("%s: two idle days took %d ticks, and left %d bytes", name, ticks, r.board().Head().LiveBytes-empty)
		}
	}
}

func TestNeededRecordsHoldUpNoOthersAndCauseFewTicks(t *testing.T) {
	t.Parallel()
	r := newExpiryRig(t, "jobs/* leased ; notes/* append expire:1m")
	r.must("enqueue jobs/a 1")
	claim := &boardpb.LeaseRef{Key: "jobs/a", Generation: r.must("claim jobs/a").Generation}
	const needed = 5000 // more than one log entry can look at
	r.appendMany(needed, func(i int) string { return fmt.Sprint("notes/needed-", i) }, claim)
	r.must("fail jobs/a gen=%d park", claim.Generation)
	r.now += 1000
	r.must("append notes/other 1")
	if r.idle(2 * minuteMs); r.keys() != 1+needed {
		t.Fatalf("%d keys, want the parked item and its %d", r.keys(), needed)
	}
	if ticks := r.idle(10 * hourMs); ticks > 30 {
		t.Errorf("ten idle hours took %d ticks", ticks)
	}
	r.must(`op cancel_items {items {pattern: "jobs/a"}}`)
	if r.idle(minuteMs); r.keys() != 1 {
		t.Errorf("%d keys are left a minute after their item was cancelled", r.keys())
	}
}

func TestRecordsExpireOnTimeAfterTheClockWasSetBack(t *testing.T) {
	r := newExpiryRig(t, "jobs/* leased lease:1h ; notes/* append expire:1m")
	r.wallShift = 1000 * hourMs
	r.must("append notes/needed 1 for=jobs/a:%d", r.must("claim jobs/a").Generation)
	r.idle(2 * minuteMs)
	r.wallShift = 0
	r.must("append notes/other 1")
	if r.idle(2 * minuteMs); r.board().Key("notes/other") != nil {
		t.Error("a record has outlived its age")
	}
}

func TestTheItemsOfAWaitingJobOutliveTheirAge(t *testing.T) {
	r := newExpiryRig(t, "jobs/* leased expire:1m ; results/*/** owned expire:1m")
	r.must("enqueue jobs/parent 1")
	generation := r.must("claim jobs/parent").Generation
	r.must(`op enqueue {items {key: "jobs/child" value: "1"} children: true fence {key: "jobs/parent" generation: %d}}`, generation)
	r.run(`op wait_for {key: "jobs/parent" generation: %d name: "parts" items: "jobs/child"}`, generation)
	r.must("complete jobs/child gen=%d result=1 to=results/w1/child", r.must("claim jobs/child").Generation)
	if r.idle(hourMs); r.keys() != 3 {
		t.Fatalf("%d keys, want the parent, the child and its result", r.keys())
	}
	r.must("complete jobs/parent gen=%d", r.must("claim jobs/parent").Generation)
	if r.idle(2 * minuteMs); r.keys() != 0 {
		t.Errorf("%d keys are left", r.keys())
	}
}

func TestAnErasedVersionExpiresWithItsMark(t *testing.T) {
	r := newExpiryRig(t, "notes/* append expire:1m")
	r.must("append notes/a 1")
	r.must("append notes/b 1 cites=notes/a@1")
	r.now += 30_000
	r.must(`op erase {targets: "notes/a@1"}`)
	r.idle(40_000)
	if next := r.fsm.View().SweepWallMs(); r.keys() != 0 || next != 0 {
		t.Errorf("the next sweep is at %d, and the board has %v", next, recordsByTable(t, r.board()))
	}
}

// A twin that is often restored from a snapshot must decide alike, so the order of expiry is a function of the records.
func TestRandomWritesExpireAlikeAfterASnapshotAndLeaveNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		r := newExpiryRig(t, "jobs/* leased expire:40s ; slow/* leased keep_results keep:2 expire:90s ; notes/* append expire:30s ; "+
			"results/*/** owned expire:20s history=3")
		empty := r.board().Head().LiveBytes
		dice := rand.New(rand.NewPCG(seed, 1))
		newest := map[string]uint64{}
		for step := range 500 {
			if step%20 == 0 {
				r.twin = r.restored()
			}
			r.now += dice.Int64N(2000)
			got := r.run("%s", r.randomLine(dice))
			if got.Outcome == boardpb.Outcome_OUTCOME_OK && strings.HasPrefix(got.Key, "notes/") && got.Version > 0 {
				newest[got.Key] = max(newest[got.Key], got.Version)
			}
			r.checkWorkOfUnfinishedItems()
			if r.twin.View().MemoryUsed() != r.fsm.View().MemoryUsed() || r.twin.View().SweepWallMs() != r.fsm.View().SweepWallMs() {
				t.Fatalf("seed %d, step %d: the twin has another order of expiry", seed, step)
			}
		}
		r.must(`op cancel_items {items {pattern: "jobs/*"}}`)
		r.must(`op cancel_items {items {pattern: "slow/*"}}`)
		r.now += hourMs               // the leases of keys that were never posted run out
		r.must("purge jobs/* parked") // those that were claimed by name, which no cancel takes
		r.must("purge slow/* parked")
		r.idle(3 * hourMs)
		if h := r.board().Head(); h.LiveBytes != empty || h.Keys != 0 || r.fsm.View().SweepWallMs() != 0 {
			t.Errorf("seed %d: %d keys and %d bytes are left: %v", seed, h.Keys, h.LiveBytes-empty, recordsByTable(t, r.board()))
		}
		for key, version := range newest {
			if got := r.must("append %s 1", key); got.Version <= version {
				t.Errorf("seed %d: %s has version %d again", seed, key, got.Version)
			}
		}
	}
}

func (r expiryRig) randomLine(dice *rand.Rand) string {
	anItem := func() string { return fmt.Sprint([]string{"jobs/", "slow/"}[dice.IntN(2)], dice.IntN(4)) }
	item, note, result := anItem(), fmt.Sprint("notes/", dice.IntN(3)), fmt.Sprint("results/w1/", dice.IntN(4))
	generation := max(1, r.board().Lease(item).GetGeneration())
	lines := []string{
		"append " + note + " 1",
		"append " + note + " 1 cites=" + result,
		"invalidate " + note,
		"append " + result + " 1",
		"set " + result + " 1 if=* cites=" + note,
		"delete " + result,
		fmt.Sprintf(`op erase {targets: "%s@%d"}`, note, max(1, r.board().Key(note).NewestVersion())),
		fmt.Sprintf(`op erase {targets: "%s@%d"}`, result, max(1, r.board().Key(result).NewestVersion())),
		fmt.Sprintf(`op erase {targets: %q}`, []string{item, note, result}[dice.IntN(3)]),
		"delete " + item,
		"enqueue " + item + " 1",
		fmt.Sprintf(`op enqueue {items {key: %q value: "1" needs: %q}}`, item, anItem()),
		fmt.Sprintf(`op enqueue {items {key: %q value: "1" after: "jobs/*"}}`, item),
		"claim " + item,
		"claim_next jobs/*",
		"claim_next slow/*",
		fmt.Sprintf("set %s 1 if=* for=%s:%d", result, item, generation),
		fmt.Sprintf("append %s 1 for=%s:%d", result, item, generation),
		fmt.Sprintf("complete %s gen=%d result=1", item, generation),
		fmt.Sprintf("complete %s gen=%d result=1 to=%s", item, generation, result),
		fmt.Sprintf("release %s gen=%d", item, generation),
		fmt.Sprintf("fail %s gen=%d park", item, generation),
		fmt.Sprintf(`op cancel_items {items {pattern: %q}}`, item),
		fmt.Sprintf(`op retry_items {items {pattern: %q}}`, item),
	}
	return lines[dice.IntN(len(lines))]
}

// checkWorkOfUnfinishedItems lets a second pass, in which no unfinished item may lose a version that it needs.
func (r expiryRig) checkWorkOfUnfinishedItems() {
	r.t.Helper()
	before := r.board()
	var refs []string
	before.Leases("", func(key string, l *boardpb.Lease) bool {
		if state.IsUnfinished(l) && l.Posted {
			refs = append(append(refs, fmt.Sprint(key, "@", l.PostedVersion)), l.PartialRefs...)
			for _, need := range l.Needs {
				refs = append(refs, before.Lease(need).GetResultRef())
			}
		}
		return true
	})
	var had []string
	for _, ref := range refs {
		e := before.HeaderByRef(ref)
		deletesIt := func(later *boardpb.Entry) bool { return later.Deleted && !later.Erased && later.Version > e.Version }
		if e != nil && !slices.ContainsFunc(before.Key(e.Key).Versions(), deletesIt) {
			had = append(had, ref)
		}
	}
	r.now += 1000
	r.tick()
	for _, ref := range had {
		if r.board().HeaderByRef(ref) == nil {
			r.t.Fatalf("%s has expired, although an unfinished item needs it", ref)
		}
	}
}

// recordsByTable counts the records of a board by their kind in a snapshot.
func recordsByTable(t testing.TB, b *state.Board) map[string]int {
	counts := map[string]int{}
	if err := b.Export(func(r *boardpb.SnapshotRecord) error {
		m := r.ProtoReflect()
		counts[string(m.WhichOneof(m.Descriptor().Oneofs().ByName("record")).Name())]++
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return counts
}
