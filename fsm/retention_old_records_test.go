package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"

	"raftboard/fsm/board"
	"raftboard/fsm/files"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

// textRig applies commands that are written in the protobuf text format. Unlike a script it takes no
// snapshot after each, so it can run thousands.
type textRig struct{ *rig }

func newTextRig(t *testing.T, level uint32) textRig {
	r := textRig{newRig(t)}
	r.do(levelOf(level))
	return r
}

// command is on the default board and has every role.
func (r textRig) command(format string, args ...any) *boardpb.Command {
	r.t.Helper()
	c := &boardpb.Command{}
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), c); err != nil {
		r.t.Fatal(err)
	}
	c.Actor = everyRole()
	switch noun, _, _ := strings.Cut(format, "_"); noun {
	case "node":
		c.Actor = board.SystemActor()
	case "board", "credential", "cluster", "restore":
	default:
		c.Board = "default"
	}
	return c
}

func (r textRig) try(format string, args ...any) *boardpb.Result {
	r.t.Helper()
	return r.do(r.command(format, args...))
}

func (r textRig) must(format string, args ...any) *boardpb.Result {
	r.t.Helper()
	c := r.command(format, args...)
	got := r.do(c)
	if !board.Took(c, got) {
		r.t.Fatalf("%s: %.400s", format, got)
	}
	return got
}

func (r textRig) board() *state.Board { return r.fsm.View().Board("default") }

func (r textRig) set(change func(*boardpb.BoardSettings)) {
	s := state.DefaultSettings()
	change(s)
	r.settings(s)
}

func (r textRig) markOf(key string) *boardpb.Mark {
	b := r.board()
	return b.Mark(b.Key(key).Newest())
}

func TestEndedMembersGiveWayAndAreNoNewsToALaterLoop(t *testing.T) {
	r := newTextRig(t, 1)
	r.set(func(s *boardpb.BoardSettings) { s.Files = &boardpb.FileSettings{Members: []string{"m1023"}} })
	for i := state.MaxMembers - 1; i >= 0; i-- {
		r.must(`member_start{name:"m%d"}`, i)
		r.must(`member_end{name:"m%d"}`, i)
	}
	if got := r.try(`member_start{name:"new"}`); got.Code != boardpb.Code_CODE_LIMIT_FILES {
		t.Fatalf("at level 1: %v", got)
	}
	r.do(levelOf(2))
	r.must(`member_start{name:"new"}`)
	loop := r.must(`loop_open{}`).Loop
	r.must(`loop:%q file_create{path:"%s/a"}`, loop, state.FilesRoot)
	states := map[string]boardpb.MemberState{}
	for _, row := range files.Members(r.board()) {
		states[row.Member.Name] = row.Member.State
	}
	const ended = boardpb.MemberState_MEMBER_STATE_ENDED
	if len(states) != state.MaxMembers || states["m1023"] != ended || states["m1022"] != 0 || states["m1021"] != 0 {
		t.Errorf("%d members; the two that ended first and are not on the roster should have gone", len(states))
	}
	r.must(`member_end{name:"new"}`) // in the same millisecond as all the others
	if got := r.try(`loop:%q file_wait{}`, loop).File.GetEnded(); len(got) != 1 || got[0].Name != "new" {
		t.Errorf("the loop is told of %v", got)
	}
	r.must(`loop_close{loop:%q}`, loop)
	everyBoardReplays(t, r.fsm.View())
}

func TestAMarkIsNotKnownWhenTheMiddleOfItsChainIsGone(t *testing.T) {
	edit := func(r textRig, times int) {
		for range times {
			r.must(`set{key:"results/anybody/draft" value:"2" overwrite:true}`)
		}
	}
	for name, lose := range map[string]func(textRig){
		"edited": func(r textRig) { edit(r, state.DefaultHistoryVersions) },
		"purged": func(r textRig) { r.must(`purge{pattern:"results/anybody/draft" state:LEASE_STATE_DONE}`) },
		"compacted": func(r textRig) {
			edit(r, 1)
			r.must(`board_compact{name:"default" before_rev:%d}`, r.board().Rev())
		},
		"dropped by a full board, with the invalidated record": func(r textRig) {
			r.set(func(s *boardpb.BoardSettings) { s.MaxBoardBytes = 4000 })
			r.must(`set{key:"results/anybody/fact" value:"2" overwrite:true}`)
			edit(r, 50)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTextRig(t, 2)
			r.must(`set{key:"results/anybody/fact" value:"1"}`)
			r.must(`set{key:"results/anybody/draft" value:"1" cites:"results/anybody/fact"}`)
			r.must(`append{key:"findings/a" value:"1" cites:"results/anybody/draft"}`)
			r.must(`append{key:"findings/b" value:"1" cites:"findings/a"}`)
			r.must(`invalidate{ref:"results/anybody/fact"}`)
			lose(r)
			wantUnknownMark(t, r, "findings/b")
		})
	}
}

func wantUnknownMark(t *testing.T, r textRig, key string) {
	t.Helper()
	if m := r.markOf(key); !m.GetMore() || len(m.RestsOn) > 0 {
		t.Fatalf("the mark of %s is %v", key, m)
	}
	b := r.board()
	e := b.Key(key).Newest()
	v, _ := view.Render(b, view.Request{Viewer: "reader", Subscribe: []string{key}, LimitTokens: 200})
	content, _ := view.Content(b, view.Part{Key: key, Entries: []*boardpb.Entry{e}}, "")
	listing, _ := view.Listing(b, []view.Listed{{Entry: e}}, "", "")
	said, _ := view.Said(b, []view.Saying{{Message: &boardpb.Message{}, Mark: b.Mark(e)}}, false, "")
	why, _ := board.Why(b, key)
	for _, text := range []string{v.Text, content, listing, said, fmt.Sprint(why)} {
		if !strings.Contains(text, "not known") || strings.Contains(text, "rests on invalidated") {
			t.Errorf("it is shown as:\n%s", text)
		}
	}
}

func TestARecordThatIsGoneCannotRestOnALaterOne(t *testing.T) {
	r := newTextRig(t, 1)
	r.set(func(s *boardpb.BoardSettings) { s.HistoryVersions = 1 })
	r.must(`set{key:"draft" value:"1"}`)
	r.must(`append{key:"findings/a" value:"1" cites:"draft"}`)
	r.must(`append{key:"facts/later" value:"1"}`)
	r.must(`set{key:"draft" value:"2" if_version:1}`)
	r.must(`invalidate{ref:"facts/later"}`)
	if m := r.markOf("findings/a"); m != nil {
		t.Errorf("the mark is %v", m)
	}
}

func TestAnEarlierExecutionIsReadWholeOrAnswersCompacted(t *testing.T) {
	r := newTextRig(t, 1)
	r.must(`execution_begin{id:"empty"}`)
	for i := range 105 {
		r.must(`execution_begin{id:"e%d" fresh_phases:true}`, i)
		r.must(`set{key:"draft" value:"%d" if_version:%[1]d}`, i)
		r.must(`append{key:"facts/a" value:"%d"}`, i)
		if i == 0 {
			r.now++
			r.definePhases(strings.Fields("p0 p1 p2 p3 p4 p5 p6 p7 p8 p9")...)
		}
	}
	r.definePhases("added") // no ended execution lacks it
	reads := map[string]func(*state.Board) any{
		"phases": func(b *state.Board) any { rows, _ := phase.List(b, nil, "", 0); return len(rows) },
		"p0":     func(b *state.Board) any { return b.Phase("p0") != nil },
		"p9":     func(b *state.Board) any { return b.Phase("p9") != nil },
		"get":    func(b *state.Board) any { e, _, _, _, _ := board.Get(b, "draft"); return string(e.GetValue()) },
		"log":    func(b *state.Board) any { all, _, _, _ := board.History(b, "draft", 0, 0); return len(all) },
		"list":   func(b *state.Board) any { all, _, _ := board.List(b, "**", 0, ""); return len(all) },
		"dump":   func(b *state.Board) any { all, _, _, _ := board.Dump(b, "", 0, ""); return len(all) },
		"facts":  func(b *state.Board) any { all, _, _ := board.List(b, "facts/*", 0, ""); return len(all) },
	}
	check := func(execution, wanted string) {
		t.Helper()
		for pair := range strings.FieldsSeq(wanted) {
			read, want, _ := strings.Cut(pair, "=")
			b := r.board().In(execution)
			got := fmt.Sprint(reads[read](b))
			if refused := board.Reached(b); refused != nil {
				got = board.CodeName(refused.Code)
			}
			if got != want {
				t.Errorf("%s of %s: %s, want %s", read, execution, got, want)
			}
		}
	}
	check("empty", "phases=0")
	check("never", "phases=0 list=0")
	check("e0", "phases=compacted p9=compacted get=compacted log=compacted list=compacted dump=compacted facts=1")
	check("e1", "phases=compacted p0=compacted p9=true")
	check("e2", "phases=10")
	check("e5", "phases=10 get=5 log=1 list=2 dump=2")
	check("e104", "phases=11 get=104")
	for i := range state.MaxExecutions {
		r.must(`execution_begin{id:"later%d"}`, i)
	}
	check("e0", "phases=compacted get=compacted facts=1")
	check("e1", "phases=compacted")
	check("e5", "phases=10 get=5")
	check("later5", "list=0")
}

func TestCompactionFreesOldVersionsOfPhases(t *testing.T) {
	r := newTextRig(t, 2)
	r.definePhases("a")
	for v := range 10 {
		r.must(`phase_write{phase:"a" patch:'{"k":%d}' version_read:%[1]d}`, v)
	}
	r.must(`board_compact{name:"default" before_rev:%d}`, r.board().PhaseData("a", 8).Rev)
	if b := r.board(); b.PhaseData("a", 7) != nil || b.PhaseData("a", 8) == nil {
		t.Errorf("version 7 is %v, version 8 is %v", b.PhaseData("a", 7), b.PhaseData("a", 8))
	}
	everyBoardReplays(t, r.fsm.View())
}

func TestAConflictIsDetectedAmongMoreKeysThanAnAnswerNames(t *testing.T) {
	r := newTextRig(t, 1)
	r.definePhases("a")
	r.must(`phase_write{phase:"a" patch:'{%s "last":1}' version_read:0}`, numbered(`"k%d":1,`, 100))
	if got, _ := phase.Detect(r.board(), everyRole(), "a", 0, []string{"last"}); !slices.Equal(got.Overlap, []string{"last"}) {
		t.Errorf("the overlap is %q", got.Overlap)
	}
	if got := r.try(`phase_write{phase:"a" patch:'{%s "last":2}' version_read:0}`, numbered(`"k%d":2,`, 100)); !strings.Contains(got.Message, "and more") {
		t.Errorf("a conflict on 101 keys says: %s", got.Message)
	}
}

// numbered repeats a format with the numbers from 0 to n-1.
func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format+" ", i)
	}
	return text.String()
}
