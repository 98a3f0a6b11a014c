//go:build long

package fsm

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
)

// SPEC 3.7-8: eight writers make 1,000 writes each to keys of their own of one phase, and read
// nothing but the answers to their own writes. Each makes one version, and none takes a key away.
func TestEightThousandWritesOfDistinctKeysAreEightThousandVersions(t *testing.T) {
	t.Parallel()
	const writers = 8
	each := 1000
	if RaceEnabled {
		each = 100
	}
	r := newRig(t)
	r.definePhases("research")
	var read [writers]uint64
	for i := range each {
		var round []*boardpb.Command // of one entry of the log, so all but the first are merged
		for w := range writers {
			key := fmt.Sprintf("%c%03d", 'a'+w, i)
			patch := fmt.Appendf(nil, `{"%s":%d}`, key, w)
			round = append(round, on(fmt.Sprintf("w%d", w), "", 0, &boardpb.Command{Op: &boardpb.Command_PhaseWrite{
				PhaseWrite: &boardpb.PhaseWrite{Phase: "research", Patch: patch, VersionRead: &read[w]}}}))
		}
		for w, got := range r.fsm.Apply(r.entry(round...)).(*Applied).Results {
			if read[w] = got.Version; got.Outcome != boardpb.Outcome_OUTCOME_OK || got.Version != uint64(i*writers+w+1) {
				t.Fatalf("writer %d, write %d: %v", w, i, got)
			}
		}
	}
	b := r.fsm.View().Board("default")
	var data map[string]int
	if err := json.Unmarshal(b.PhaseData("research", b.Phase("research").Version).Data, &data); err != nil {
		t.Fatal(err)
	}
	for w := range writers {
		for i := range each {
			if got, there := data[fmt.Sprintf("%c%03d", 'a'+w, i)]; !there || got != w {
				t.Errorf("write %d of writer %d is lost", i, w)
			}
		}
	}
	if len(data) != writers*each || b.Phase("research").Version != uint64(writers*each) {
		t.Errorf("%d keys at version %d", len(data), b.Phase("research").Version)
	}
}

func TestArchivingChangesNoAnswerThatIsStillGiven(t *testing.T) {
	t.Parallel()
	for _, seed := range walkSeeds(t, 5) {
		dice, r := rand.New(rand.NewPCG(seed, 1)), newChatRig(t)
		r.say(1, "a long thread", 0)
		archived := map[uint64]bool{}
		for range 3 {
			r.chatter(dice, 400)
			r.digestAll("", 1)
			r.digestAll("", 0)
			r.digestAll("ops", 0)
			before, channel := r.restored().View().Board("default"), r.channel("", 7)
			last := before.LastMessage()
			for _, n := range r.archive(transcript.ArchiveQuery{Through: last - dice.Uint64N(250)}) {
				if archived[n] {
					t.Fatalf("seed %d: message %d was archived twice", seed, n)
				}
				archived[n] = true
			}
			if err := r.soundAfter(func(*boardpb.Archived) {}); err != nil || !slices.Equal(channel, r.channel("", 7)) {
				t.Fatalf("seed %d: the channel changed, or the board is unsound: %v", seed, err)
			}
			for _, after := range []*state.Board{r.board(), r.restored().View().Board("default")} {
				compareMessages(t, before, after, archived)
				compareReads(t, dice, before, after)
			}
		}
		if len(archived) < 400 {
			t.Fatalf("seed %d: only %d messages were archived", seed, len(archived))
		}
	}
}

// Level 1 does each of these in one entry, so it says what the steps must add up to.
func TestLargeBoardsAreManagedInBoundedStepsWithTheSameResult(t *testing.T) {
	base := largeBoard(t, 2000)
	restore := base.upload()
	damaged := proto.CloneOf(restore)
	damaged.GetBoardRestore().Digest[0]++
	for _, test := range []struct {
		name, board string
		job         bool
		c           *boardpb.Command
	}{
		{"import", "default", true, restore},
		{"damaged import", "default", true, damaged},
		{"fork", "copy", true, forkAs("copy", 0)},
		{"fork of the past", "copy", true, forkAs("copy", 4000)},
		{"namespaces", "default", true, changeSettings(reverseNamespaces)},
		{"stranded keys", "default", true, changeSettings(func(s *boardpb.BoardSettings) { s.Namespaces = s.Namespaces[1:] })},
		{"compact", "default", true, &boardpb.Command{Op: &boardpb.Command_BoardCompact{BoardCompact: &boardpb.BoardCompact{Name: "default", BeforeRev: 8000}}}},
		{"limits", "default", false, changeSettings(func(s *boardpb.BoardSettings) { s.HistoryVersions = 7 })},
		{"close", "default", false, &boardpb.Command{Op: &boardpb.Command_BoardClose{BoardClose: &boardpb.BoardClose{Name: "default"}}}},
		{"delete", "default", false, &boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "default"}}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, r := test.c, newJobRig(t, base)
			c.Actor, c.IdempotencyKey = everyRole(), "once"
			oracle := &rig{t: t, fsm: base.restored(), index: r.index, now: r.now}
			oracle.do(c)
			before := boardFingerprint(r.fsm, test.board)
			if got := r.send(c); got.RunsAsJob() != test.job {
				t.Fatal(got)
			}
			r.finish(func(step int) {
				if c.GetBoardCompact() == nil && boardFingerprint(r.fsm, test.board) != before {
					t.Fatalf("step %d shows an unfinished board", step)
				}
				if got := r.send(c); !got.RunsAsJob() {
					t.Fatalf("a retry at step %d: %v", step, got)
				}
				r.want(0, setPlan("other", step))
				if c.GetBoardFork() != nil { // the source goes on, and lets go of what no View shows
					r.want(0, setPlan("default", 999-step))
					if step < 3 {
						runtime.GC()
					}
				}
				if step == 1 || step == 6 { // a node that started from a snapshot takes over
					r.follower.Close()
					r.fsm, r.follower = r.restored(), r.fsm
				}
			})
			if got, want := r.send(c), oracle.do(c); !proto.Equal(got, want) {
				t.Errorf("the answer is %v, want %v", got, want)
			}
			if got, want := boardFingerprint(r.fsm, test.board), boardFingerprint(oracle.fsm, test.board); got != want {
				t.Errorf("the board is %s, want %s", got, want)
			}
			next, _ := r.fsm.View().Deadline()
			if want, _ := r.restored().View().Deadline(); next != want {
				t.Errorf("the next deadline is %d, and %d after a restart", next, want)
			}
		})
	}
}

func TestOneShotClientsWriteOnWhenChosenKeysHaveFilledTheBoard(t *testing.T) {
	t.Parallel()
	r := newLaneRig(t)
	for i := range state.IdemPerBoard {
		r.append(fmt.Sprint("w", i%10), fmt.Sprint("k", i), 0)
	}
	r.append("other", "k", boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS)
	for i := range 30_000 {
		if r.append("w0", numberedLane(i)+"000000000001", 0).ForgetLane {
			op := &boardpb.ForgetLanes{Board: "default", Lanes: []string{numberedLane(i)}}
			r.apply(&boardpb.Command{Actor: worker("w0"), Op: &boardpb.Command_ForgetLanes{ForgetLanes: op}}, 0)
		}
	}
	if res := r.append("w0", "k0", 0); !res.Replayed || res.Version != 1 {
		t.Errorf("the oldest chosen key lost its answer: %v", res)
	}
}

func TestALongChainOfCitationsGetsNoFalseMark(t *testing.T) {
	t.Parallel()
	r := newTextRig(t, 1)
	r.must(`append{key:"facts/earlier" value:"1"}`)
	r.must(`append{key:"findings/log" value:"1"}`)
	batch := make([]*boardpb.Command, 1000)
	for i := range batch {
		batch[i] = r.command(`append{key:"findings/log" value:"1" cites:"findings/log"}`)
	}
	for range 101 {
		r.fsm.Apply(r.entry(batch...))
	}
	r.must(`append{key:"facts/later" value:"1"}`)
	r.must(`invalidate{ref:"facts/later"}`)
	if m := r.markOf("findings/log"); m != nil {
		t.Errorf("a later record was invalidated, and the mark is %v", m)
	}
	r.must(`invalidate{ref:"facts/earlier"}`)
	wantUnknownMark(t, r, "findings/log")

	for i := range state.MaxRestsOn + 1 {
		r.must(`invalidate{ref:"findings/log@%d"}`, i+1)
	}
	if b := r.board(); !b.Mark(b.EntryAt("findings/log", 70)).GetMore() || len(b.Mark(b.EntryAt("findings/log", 70)).RestsOn) != state.MaxRestsOn {
		t.Error("a mark that names 64 of 65 records does not say so")
	}
	if _, _, next, truncated, _ := board.TraceOf(r.board(), "findings/log", 0, 0); next == 0 || !truncated {
		t.Errorf("trace: next %d, truncated %v", next, truncated)
	}
}

func TestSteeringALongChainCostsLittleMoreForEachItem(t *testing.T) {
	t.Parallel()
	steps := func(n int) (all []int) {
		r := newRoomyQueue(t)
		chain := r.postChain(n)
		for _, op := range []string{fmt.Sprintf(`cancel_items {items {pattern: "%s"} dependents: true}`, chain[0]),
			`retry_items {items {pattern: "claims/*" statuses: ITEM_STATUS_CANCELLED}}`} {
			before := machineOf(r.fsm).state.Work()
			r.inSteps(op, func() {})
			all = append(all, int(machineOf(r.fsm).state.Work()-before)/n)
		}
		return all
	}
	if short, long := steps(2000), steps(20_000); long[0] > 2*short[0] || long[1] > 2*short[1] {
		t.Errorf("an item of a short chain takes %v units of work to cancel and retry, and one of a long chain %v", short, long)
	}
}

func TestManyWalksOfStepsThatShareACommit(t *testing.T) { walkSharedCommits(t, 2000) }
