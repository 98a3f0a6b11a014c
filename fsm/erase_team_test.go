package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/erase"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// teamRig erases messages, files and phases. The texts that it erases have the word "secret".
type teamRig struct{ *queueRig }

func newTeamRig(t testing.TB) teamRig {
	r := teamRig{newQueueRig(t)}
	r.do(levelOf(MaxLevel))
	return r
}

func recordsOfView(t testing.TB, v *state.View) (all []*boardpb.SnapshotRecord) {
	t.Helper()
	if err := v.Export(func(r *boardpb.SnapshotRecord) error { all = append(all, proto.CloneOf(r)); return nil }); err != nil {
		t.Fatal(err)
	}
	return all
}

func wantNoSecret(t testing.TB, v *state.View) {
	t.Helper()
	for _, r := range recordsOfView(t, v) {
		if data, _ := proto.Marshal(r); bytes.Contains(data, []byte("secret")) {
			t.Errorf("a snapshot has %v", r)
		}
	}
}

// eraseAll runs an erasure to its end, with a restore before each step, and calls between after each step but the last.
func (r teamRig) eraseAll(target string, between func()) (total *boardpb.Tally, steps int) {
	r.t.Helper()
	preview, refused := erase.PreviewOf(r.board(), everyRole(), []string{target})
	if refused != nil {
		r.t.Fatal(refused)
	}
	c := r.command("op erase {targets: %q}", target)
	for total = new(boardpb.Tally); steps == 0 || c.GetErase().From != ""; steps++ {
		if steps > 0 && between != nil {
			between()
		}
		r.twin = r.restored()
		machineOf(r.twin).state.Budget().Limit = machineOf(r.fsm).state.Budget().Limit
		got := r.apply(c)
		if got.Outcome != boardpb.Outcome_OUTCOME_OK || steps > 1000 {
			r.t.Fatalf("step %d of erasing %s: %v", steps, target, got)
		}
		total.Purged, total.PurgedBytes = total.Purged+got.Tally.GetPurged(), total.PurgedBytes+got.Tally.GetPurgedBytes()
		total.Held += got.Tally.GetHeld()
		c.GetErase().From = got.Key
		r.settle()
	}
	if between == nil && !proto.Equal(total, preview.Tally) {
		r.t.Errorf("erasing %s has counted %v, and its preview %v", target, total, preview.Tally)
	}
	everyBoardReplays(r.t, r.fsm.View())
	return total, steps
}

func (r teamRig) digest(thread, from, through uint64) (sequence uint64) {
	r.t.Helper()
	o := &boardpb.PostDigest{Thread: thread, From: from, Through: through, Text: "a digest"}
	o.SourceHash = (&script{main: r.fsm}).source(o)
	c := r.command("post unused")
	c.Op = &boardpb.Command_PostDigest{PostDigest: o}
	got := r.apply(c)
	if got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatalf("%v: %v", o, got)
	}
	return got.Version
}

func (r teamRig) archiveAll() {
	r.t.Helper()
	for more := true; more; {
		c := r.command("post unused")
		(&script{main: r.fsm}).transcriptOperation(c, "archive_messages", newCall(nil))
		more = r.apply(c).Outcome == boardpb.Outcome_OUTCOME_OK
	}
}

func (r teamRig) digestsWithoutHash() (sequences []uint64) {
	r.board().Messages(func(p *boardpb.Posted) bool {
		if p.Digest != nil && len(p.Digest.SourceHash) == 0 {
			sequences = append(sequences, p.Message.Sequence)
		}
		return true
	})
	return sequences
}

func TestNoSnapshotHasWhatTheScriptsEraseOfATeam(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"message", "message_digested", "file", "phase"} {
		golden, err := os.ReadFile("testdata/erase_" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		s := run(t, string(golden), 1)
		wantNoSecret(t, s.main.View())
		everyBoardReplays(t, s.main.View())
	}
}

func TestErasingOneRecordOfATeamLeavesTheOthersEqual(t *testing.T) {
	t.Parallel()
	isOfTarget := map[string]func(*boardpb.SnapshotRecord) bool{
		"msg:2": func(r *boardpb.SnapshotRecord) bool { return r.GetPosted().GetMessage().GetSequence() == 2 },
		"file:f-2": func(r *boardpb.SnapshotRecord) bool {
			return r.GetFile().GetNumber() == 2 || r.GetFileChange().GetFile() == 2
		},
		"phase:p2": func(r *boardpb.SnapshotRecord) bool {
			id := cmp.Or(r.GetPhase(), r.GetPhaseState(), r.GetPastPhase().GetPhase()).GetId()
			return cmp.Or(id, r.GetPhaseData().GetPhase(), r.GetAudit().GetPhase()) == "p2"
		},
	}
	for target, isOf := range isOfTarget {
		r := newTeamRig(t)
		for round := range 3 {
			for i := 1; i <= 3; i++ {
				r.must("post `@ann text %d of round %d`", i, round)
				r.must("file.append ~/file%d text-%d", i, round)
				r.must("phase.define p%d", i)
				r.must(`phase.write p%d {"round":%d} read=%d`, i, round, r.board().Phase(fmt.Sprint("p", i)).Version)
			}
			r.must("execution.begin run-%d fresh", round)
		}
		before := recordsOfView(t, r.fsm.View())
		if total, _ := r.eraseAll(target, nil); total.Purged != 1 || total.PurgedBytes == 0 {
			t.Errorf("%s: the tally is %v", target, total)
		}
		after := recordsOfView(t, r.fsm.View())
		for _, was := range before {
			isBookkeeping := was.GetHead() != nil || was.GetLoop() != nil || was.GetDigest() != nil
			isKept := slices.ContainsFunc(after, func(is *boardpb.SnapshotRecord) bool { return proto.Equal(was, is) })
			isTrace := was.GetEvent().GetKey() == target
			if mayChange := isBookkeeping || isTrace || isOf(was); !isKept && !mayChange {
				t.Errorf("erasing %s has changed %v", target, was)
			}
		}
	}
}

func TestOnlyTheDigestsThatWereMadeFromAnErasedMessageLoseTheirHash(t *testing.T) {
	t.Parallel()
	const root, firstReply, laterReply, otherRoot, plain = 1, 3, 5, 2, 81
	for _, isArchived := range []bool{false, true} {
		for _, erased := range []uint64{root, firstReply, laterReply, plain} {
			r := newTeamRig(t)
			r.must("post root")
			r.must("post other")
			for range 39 {
				r.must("post reply to=%d", root)
				r.must("post reply to=%d", otherRoot)
			}
			for range 40 {
				r.must("post plain")
			}
			thread := r.digest(root, root, 9)
			r.digest(otherRoot, otherRoot, 10)
			early, late := r.digest(0, root, 4), r.digest(0, plain, plain+2)
			wide := r.digest(0, root, plain+4)
			if isArchived {
				r.archiveAll()
			}
			want := map[uint64][]uint64{root: {thread, early, wide}, firstReply: {thread, early, wide}, laterReply: {thread}, plain: {late, wide}}[erased]
			var named []uint64
			preview, _ := erase.PreviewOf(r.board(), everyRole(), []string{state.MessageKey(erased)})
			for _, ref := range preview.Staying {
				n, _ := state.MessageOf(ref)
				named = append(named, n)
			}
			// Nothing tells any more which of the two threads had a first reply that archiving has removed.
			if isArchived && erased == firstReply {
				want = slices.Insert(want, 1, thread+1)
			}
			r.eraseAll(state.MessageKey(erased), nil)
			if cleared := r.digestsWithoutHash(); !slices.Equal(named, want) || !slices.Equal(cleared, want) {
				t.Errorf("msg:%d, archived %v: the digests are %v, and %v lost their hash; want %v", erased, isArchived, named, cleared, want)
			}
		}
	}
}

func TestAMessageUnderManyDigestsIsErasedInSteps(t *testing.T) {
	t.Parallel()
	r := newTeamRig(t)
	r.must("post secret")
	for range 60 {
		r.must("post plain")
	}
	for through := range uint64(20) {
		r.digest(0, 1, through+2)
	}
	machineOf(r.fsm).state.Budget().Limit = 4 * limits.ChangeWork
	if total, steps := r.eraseAll("msg:1", nil); total.Purged != 1 || steps < 5 || len(r.digestsWithoutHash()) != 20 {
		t.Errorf("%v in %d steps, and %d digests lost their hash", total, steps, len(r.digestsWithoutHash()))
	}
	wantNoSecret(t, r.fsm.View())
}

func TestTheFilesOfOnePathAreErasedInStepsEvenIfOnlyTheirHistoryIsLeft(t *testing.T) {
	t.Parallel()
	r := newTeamRig(t)
	const files = state.MaxDeletedFiles + 10
	for range files {
		r.now += 5000 // a member writes at most once a second
		r.must("file.create ~/x secret")
		r.must("file.delete ~/x")
	}
	if r.board().File(1) != nil {
		t.Fatal("the board still has the first file")
	}
	if total, _ := r.eraseAll("file:f-1", nil); total.Purged != 1 || total.PurgedBytes != 2*uint64(len("secret")) {
		t.Errorf("erasing a forgotten file: %v", total)
	}
	if total, steps := r.eraseAll("file:"+state.FilesRoot+"/x", nil); total.Purged != files-1 || steps < 2 {
		t.Errorf("%v in %d steps", total, steps)
	}
	wantNoSecret(t, r.fsm.View())
}

func TestAPhaseWithALongAuditIsErasedInStepsWithWhatIsWrittenMeanwhile(t *testing.T) {
	t.Parallel()
	r := newTeamRig(t)
	r.must("phase.define p")
	write := func() {
		version := r.board().Phase("p").Version
		r.must(`phase.write p {"secret-%d":"secret"} read=%d`, version, version)
	}
	for range 2 * state.PhaseVersions {
		write()
	}
	machineOf(r.fsm).state.Budget().Limit = 20 * limits.ChangeWork
	if total, steps := r.eraseAll("phase:p", write); total.Purged != 1 || steps < 10 {
		t.Errorf("%v in %d steps", total, steps)
	}
	wantNoSecret(t, r.fsm.View())
	var uncounted []string
	r.board().Audit(0, func(a *boardpb.AuditRecord) bool {
		if a.Operation == boardpb.AuditOperation_AUDIT_OPERATION_WRITE && a.KeysOmitted != 1 {
			uncounted = append(uncounted, a.String())
		}
		return true
	})
	if uncounted != nil {
		t.Errorf("the audit no longer counts the keys of %s", strings.Join(uncounted, "\n"))
	}
}

func TestTheHistoriesOfAnErasedFileAndPhaseKeepTheirNumbers(t *testing.T) {
	t.Parallel()
	r := newTeamRig(t)
	r.must("phase.define p")
	for version := range 2 {
		r.must("file.append ~/x secret")
		r.must(`phase.write p {"secret":%d} read=%[1]d`, version)
	}
	r.must("phase.lock p")
	r.eraseAll("file:f-1", nil)
	r.eraseAll("phase:p", nil)
	list := func(page *board.VersionPage) (text string) {
		for _, e := range page.Entries {
			text += fmt.Sprintf("%d:%v%s ", e.Version, e.Erased, e.Value)
		}
		return text
	}
	ofFile, _ := board.FileHistory(r.board(), "f-1", 0, 0)
	if got, want := list(ofFile), "3:true 2:true 1:true "; got != want {
		t.Errorf("the file's history is %q, want %q", got, want)
	}
	if got, want := list(board.PhaseHistory(r.board(), "p", 0, 0)), "3:false{} 2:true 1:true "; got != want {
		t.Errorf("the phase's history is %q, want %q", got, want)
	}
}
