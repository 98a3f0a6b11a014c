package fsm

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
)

// digestAll posts every digest that the plans of a conversation propose.
func (r chatRig) digestAll(desk string, thread uint64) {
	for {
		plan, _ := transcript.PlanDigest(r.board(), desk, thread, nil, nil)
		rows := sequencesOf(plan.Rows)
		if len(rows) == 0 {
			return
		}
		o := &boardpb.PostDigest{Desk: desk, Thread: thread, From: rows[0], Through: rows[len(rows)-1], SourceHash: plan.Source, Text: "a summary"}
		r.succeeded(r.asOperator(&boardpb.Command{Op: &boardpb.Command_PostDigest{PostDigest: o}}))
	}
}

// archive plans all steps and then runs them, as the command line does. It returns the messages.
func (r chatRig) archive(q transcript.ArchiveQuery) (saved []uint64) {
	for b := r.board(); ; {
		rows, step, refused := transcript.PlanArchive(b, q)
		if refused != nil {
			r.t.Fatal(refused)
		}
		if step == nil {
			return saved
		}
		res := r.succeeded(r.asOperator(&boardpb.Command{Op: &boardpb.Command_ArchiveMessages{ArchiveMessages: step}}))
		if res.Tally.Purged != uint64(len(rows)) || len(rows) > state.ArchivePerStep {
			r.t.Fatalf("a step of %d messages: %v", len(rows), res)
		}
		saved, q.After = append(saved, sequencesOf(rows)...), step
	}
}

// soundAfter checks the board as a restore does, after a change to each stub.
func (r chatRig) soundAfter(change func(*boardpb.Archived)) error {
	replay := state.NewReplay()
	err := r.board().Export(func(record *boardpb.SnapshotRecord) error {
		record = proto.CloneOf(record)
		if a := record.GetPosted().GetArchived(); a != nil {
			change(a)
		}
		return replay.Take(record)
	})
	if err != nil {
		r.t.Fatal(err)
	}
	if _, err := replay.Board("default"); err != nil {
		return err
	}
	return replay.Sound("default")
}

func TestArchivingEmptiesAFullBoardAgainAndAgain(t *testing.T) {
	const limit = 1 << 20
	for name, c := range map[string]struct {
		bytes  int
		thread uint64
	}{"long messages": {4096, 0}, "short messages": {200, 0}, "one thread": {4096, 1}} {
		t.Run(name, func(t *testing.T) {
			r := newChatRig(t)
			last := r.say(1, "first", 0)
			r.settings(&boardpb.BoardSettings{MaxBoardBytes: limit})
			post := messageOf(strings.Repeat("x", c.bytes), c.thread)
			for range 3 {
				res := r.do(post)
				for ; res.Outcome == boardpb.Outcome_OUTCOME_OK; res = r.do(post) {
					if res.Version <= last {
						t.Fatalf("message %d follows %d", res.Version, last)
					}
					last = res.Version
				}
				if !strings.Contains(res.Hint, "raftboard transcript archive") {
					t.Fatal(res)
				}
				r.digestAll("", c.thread)
				r.archive(transcript.ArchiveQuery{})
				if left := r.board().Head().LiveBytes; left > limit/5 {
					t.Fatalf("%d of %d bytes are still in use", left, limit)
				}
			}
		})
	}
}

func TestAnArchivedAnswerKeepsItsQuestionClosedInASnapshot(t *testing.T) {
	r := newChatRig(t)
	r.do(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: state.Level3}}})
	question := r.say(1, "@human may I?", 0)
	r.say(3, "it is urgent", question)
	answer := messageOf("yes", question)
	answer.Actor.Principal, answer.GetPost().Person = "w2", true
	r.succeeded(r.do(answer))
	r.say(200, "thanks", question)
	r.digestAll("", question)
	if saved := r.archive(transcript.ArchiveQuery{}); !slices.Contains(saved, question+4) || slices.Contains(saved, question) {
		t.Fatalf("archived %v", saved)
	}
	for name, b := range map[string]*state.Board{"log": r.board(), "snapshot": r.restored().View().Board("default")} {
		if open, _ := transcript.Inbox(b, transcript.InboxQuery{Questions: true}); len(open) > 0 {
			t.Errorf("by the %s, the questions %v are open", name, sequencesOf(open))
		}
	}
}

func TestAFoldAtARemovedMessageOfAnotherDeskMissesNoInvalidation(t *testing.T) {
	r := newChatRig(t)
	sayOnOps := func(times int) (last uint64) {
		c := messageOf("x", 0)
		c.GetPost().Desk = "ops"
		for range times {
			last = r.succeeded(r.do(c)).Version
		}
		return last
	}
	proposal := r.say(1, "!propose #t0", 0)
	invalidate := &boardpb.Invalidate{Ref: state.MessageKey(proposal), Reason: "wrong"}
	beforeInvalidation := sayOnOps(3)
	r.succeeded(r.asOperator(&boardpb.Command{Op: &boardpb.Command_Invalidate{Invalidate: invalidate}}))
	afterInvalidation := sayOnOps(3)
	r.say(1, "!propose #t1", 0)
	afterNextMessage := sayOnOps(3)
	sayOnOps(60)
	r.digestAll("ops", 0)
	before := r.restored().View().Board("default")
	r.archive(transcript.ArchiveQuery{})
	after := r.board()

	for _, at := range []uint64{beforeInvalidation, afterInvalidation, afterNextMessage} {
		if after.RemovalOf(at) == nil {
			t.Fatalf("message %d was not removed", at)
		}
	}
	// The board no longer knows on which side of the invalidation these two were posted.
	for _, at := range []uint64{beforeInvalidation, afterInvalidation} {
		_, refused := transcript.Listen(after, "", at, 30)
		if refused.GetCode() != boardpb.Code_CODE_COMPACTED || refused.Key != state.MessageKey(at) {
			t.Errorf("at message %d: got %v, want compacted", at, refused)
		}
	}
	if is := foldsOf(after, afterNextMessage, 30); is == nil || !reflect.DeepEqual(is, foldsOf(before, afterNextMessage, 30)) {
		t.Errorf("at message %d, whose place is certain, the answer became %v", afterNextMessage, is)
	}
}

func TestEventsWithinADigestAreArchivedInSteps(t *testing.T) {
	r := newChatRig(t)
	r.say(1, "first", 0)
	event := messageOf("", 0)
	event.GetPost().Kind, event.GetPost().Sidecar = boardpb.MessageKind_MESSAGE_KIND_EVENT, &boardpb.Sidecar{Parts: [][]byte{[]byte("1")}}
	r.fsm.Apply(r.entry(slices.Repeat([]*boardpb.Command{event}, 2600)...))
	r.say(31, "x", 0)
	r.digestAll("", 0)
	if saved := r.archive(transcript.ArchiveQuery{}); len(saved) != 2602 {
		t.Errorf("%d messages were archived, want 2602", len(saved))
	}
	for name, forge := range map[string]func(*boardpb.Archived){
		"no digest":    func(a *boardpb.Archived) { a.Digest-- },
		"a future rev": func(a *boardpb.Archived) { a.Rev += 100 },
		"not removed":  func(a *boardpb.Archived) { copy(a.Removed, []uint64{1}) },
	} {
		if r.soundAfter(forge) == nil {
			t.Errorf("%s: a restore would accept the stubs", name)
		}
	}
}

// chatter posts messages that reply to, cite and retract earlier ones on two desks. Some are refused.
func (r chatRig) chatter(dice *rand.Rand, count int) {
	for range count {
		last := r.board().LastMessage()
		earlier := func() uint64 { return last - dice.Uint64N(min(last, []uint64{4, 20, last}[dice.IntN(3)])) }
		verb := []string{"!propose", "!support", "!support", "!evidence", "!supersede", "plain", "plain", "plain"}[dice.IntN(8)]
		c := messageOf(fmt.Sprintf("%s #t%d ^%d", verb, dice.IntN(2), earlier()), []uint64{0, 0, 1, earlier(), earlier()}[dice.IntN(5)])
		c.Actor = worker(fmt.Sprint("w", dice.IntN(2)))
		o := c.GetPost()
		o.Desk = []string{"", "", "ops"}[dice.IntN(3)]
		switch dice.IntN(12) {
		case 0, 1:
			o.Cites = []string{state.MessageKey(earlier())}
		case 2:
			o.Kind, o.Sidecar = boardpb.MessageKind_MESSAGE_KIND_EVENT, &boardpb.Sidecar{Parts: [][]byte{[]byte("1")}}
		case 3:
			c.Op = &boardpb.Command_Invalidate{Invalidate: &boardpb.Invalidate{Ref: state.MessageKey(earlier()), Reason: "wrong"}}
		}
		if res := r.do(c); res.Code == boardpb.Code_CODE_INTERNAL {
			r.t.Fatal(res)
		}
	}
}

// foldsOf is the standings and the directory of a window, or nil if the read is refused.
func foldsOf(b *state.Board, at, window uint64) []any {
	room, refused := transcript.Listen(b, "", at, window)
	if refused != nil || b.Lack() > 0 {
		return nil
	}
	expertise := transcript.DefaultExpertise()
	expertise.Window = window
	standings, _ := transcript.Standings(room.Said, transcript.Quorum{Threshold: 2, Window: window})
	directory, _ := transcript.Directory(room.Said, expertise, nil)
	return []any{standings, directory, room.Turns}
}

func compareMessages(t *testing.T, before, after *state.Board, archived map[uint64]bool) {
	for n := uint64(1); n <= before.LastMessage(); n++ {
		q := transcript.Query{Window: new(uint32)}
		was, _ := transcript.ResolveCitation(before, q, n)
		is, _ := transcript.ResolveCitation(after, q, n)
		d := after.Message(is.By).GetDigest()
		switch {
		case is.Archived != archived[n], !is.Archived && !proto.Equal(was.Row.Posted, is.Row.Posted):
			t.Fatalf("message %d was %+v and is %+v", n, was, is)
		case is.Archived && is.Meaning != transcript.Superseded && (n < d.GetFrom() || n > d.GetThrough()):
			t.Fatalf("message %d resolves to %+v", n, is)
		case is.Row != nil && (is.Row.Replies != was.Row.Replies || is.Row.SupersededBy != was.Row.SupersededBy || !proto.Equal(is.Row.Mark, was.Row.Mark)):
			t.Fatalf("message %d was %+v and is %+v", n, was.Row, is.Row)
		}
	}
}

func compareReads(t *testing.T, dice *rand.Rand, before, after *state.Board) {
	if is := foldsOf(after, 0, 30); is == nil || !reflect.DeepEqual(is, foldsOf(before, 0, 30)) {
		t.Fatal("the current standings changed")
	}
	most := uint32(50)
	indexed, _ := transcript.Threads(after, "", &most)
	if walked, _ := transcript.Threads(after.At(after.Rev()), "", &most); fmt.Sprint(indexed) != fmt.Sprint(walked) {
		t.Fatal("the index of threads differs from a walk of the desk")
	}
	for range 60 {
		at, window, rev := dice.Uint64N(before.LastMessage()), 1+dice.Uint64N(40), before.Rev()-dice.Uint64N(200)
		if is := foldsOf(after, at, window); is != nil && !reflect.DeepEqual(is, foldsOf(before, at, window)) {
			t.Fatalf("the standings at %d with window %d changed", at, window)
		}
		if is := foldsOf(after.At(rev), 0, window); is != nil && !reflect.DeepEqual(is, foldsOf(before.At(rev), 0, window)) {
			t.Fatalf("the standings at rev %d with window %d changed", rev, window)
		}
		then, q := after.At(rev), transcript.Query{Raw: dice.IntN(2) == 0, Thread: []uint64{0, 1, at}[dice.IntN(3)]}
		was, _ := transcript.Project(before.At(rev), q)
		if is, _ := transcript.Project(then, q); board.Reached(then) == nil && !slices.Equal(sequencesOf(is.Rows), sequencesOf(was.Rows)) {
			t.Fatalf("%+v at rev %d changed", q, rev)
		}
	}
}
