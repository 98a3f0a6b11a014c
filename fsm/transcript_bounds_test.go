package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/fsm/view"
)

// chatRig posts messages to the default board of a state machine at feature level 2.
type chatRig struct{ *rig }

func newChatRig(t *testing.T) chatRig {
	r := chatRig{newRig(t)}
	r.do(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: state.Level2}}})
	return r
}

func (r chatRig) board() *state.Board { return r.fsm.View().Board("default") }

func messageOf(text string, parent uint64) *boardpb.Command {
	o := &boardpb.Post{Content: text, Under: &boardpb.Post_NoParent{NoParent: true}}
	if parent > 0 {
		o.Under = &boardpb.Post_Parent{Parent: parent}
	}
	return on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_Post{Post: o}})
}

// say posts a text several times and returns the number of the last message.
func (r chatRig) say(times int, text string, parent uint64) uint64 {
	r.t.Helper()
	last := r.fsm.Apply(r.entry(slices.Repeat([]*boardpb.Command{messageOf(text, parent)}, times)...)).(*Applied).Results[times-1]
	return r.succeeded(last).Version
}

func (r chatRig) succeeded(res *boardpb.Result) *boardpb.Result {
	r.t.Helper()
	if res.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatal(res)
	}
	return res
}

func (r chatRig) asOperator(c *boardpb.Command) *boardpb.Result {
	c.Board, c.Actor = "default", everyRole()
	return r.do(c)
}

func (r chatRig) digest(o *boardpb.PostDigest) *boardpb.Result {
	o.SourceHash = (&script{main: r.fsm}).source(o)
	return r.asOperator(&boardpb.Command{Op: &boardpb.Command_PostDigest{PostDigest: o}})
}

// channel reads a desk's whole channel page by page.
func (r chatRig) channel(desk string, window uint32) (all []uint64) {
	for q := (transcript.Query{Desk: desk, Window: &window}); ; {
		page, refused := transcript.Project(r.board(), q)
		if refused != nil {
			r.t.Fatal(refused)
		}
		all = append(sequencesOf(page.Rows), all...)
		if q.Before = page.Oldest; page.Truncated == transcript.Whole {
			return all
		}
	}
}

func sequencesOf(rows []transcript.Row) (all []uint64) {
	for _, row := range rows {
		all = append(all, row.Posted.Message.Sequence)
	}
	return all
}

func TestTheFirstReplyToAnOldQuestionIsShown(t *testing.T) {
	for _, between := range []int{30, 3000} {
		r := newChatRig(t)
		question := r.say(1, "why?", 0)
		r.say(between, "other", 0)
		reply := r.say(1, "because", question)
		if c, _ := transcript.ResolveCitation(r.board(), transcript.Query{}, reply); c.Meaning != transcript.Shown {
			t.Errorf("after %d messages the reply is not in the default window", between)
		}
		for _, window := range []uint32{1, 30, 5000} {
			if got := r.channel("", window); len(got) != between+2 || !slices.IsSorted(got) {
				t.Errorf("pages of %d hold %d of %d messages", window, len(got), between+2)
			}
		}
	}
}

func TestPagesOfLargeMessagesLoseNone(t *testing.T) {
	r := newChatRig(t)
	r.say(40, strings.Repeat("x", state.MaxMessageBytes), 0)
	r.say(1, "a reply", 1)
	if page, _ := transcript.Project(r.board(), transcript.Query{}); len(page.Rows) != 16 || len(r.channel("", 30)) != 41 {
		t.Errorf("the first page has %d messages and all have %d, want 16 and 41", len(page.Rows), len(r.channel("", 30)))
	}
	if res := r.do(messageOf(strings.Repeat("x", state.MaxMessageBytes+1), 0)); res.Code != boardpb.Code_CODE_TOO_LARGE {
		t.Error(res)
	}
}

func TestThreadsAreFoundBehindManyOtherMessages(t *testing.T) {
	r := newChatRig(t)
	r.say(1, "because", r.say(1, "why?", 0))
	r.say(2600, "busy", r.say(1, "another thread", 0))
	for _, b := range []*state.Board{r.board(), r.board().At(2000)} {
		if all, _ := transcript.Threads(b, "", nil); len(all) != 2 || all[1].Root.Sequence != 1 {
			t.Errorf("%d threads at rev %d, want both", len(all), b.Rev())
		}
	}
}

func TestARetractionCountsBehindThousandsOfOthers(t *testing.T) {
	r := newChatRig(t)
	r.say(1, "!evidence #x", 0)
	r.say(3000, "!supersede #other ^1", 0)
	r.say(1, "!supersede #x ^1", 0)
	r.say(31, "other", 0)
	r.say(1, "!support #x ^1", 0)
	room, _ := transcript.Listen(r.board(), "", 0, 30)
	if all, _ := transcript.Standings(room.Said, transcript.DefaultQuorum()); len(all) > 0 {
		t.Errorf("retracted evidence grounds %v", all)
	}
}

func TestLongEpisodesAndHighDigestThresholdsCountEveryMessage(t *testing.T) {
	r := newChatRig(t)
	last := r.say(3030, "x", 0)
	if heard, _ := transcript.Heard(r.board(), "", 0, last); heard[0].Messages != last {
		t.Errorf("the episode counts %v, want %d turns", heard, last)
	}
	off := uint64(0)
	for threshold, due := range map[uint64]bool{2999: true, 3000: false} {
		byCount, _ := transcript.PlanDigest(r.board(), "", 0, &threshold, &off)
		bySize, _ := transcript.PlanDigest(r.board(), "", 0, &off, &threshold)
		if byCount.Due != due || bySize.Due != due || len(bySize.Rows) != 60 {
			t.Errorf("threshold %d: due is %v by count and %v by size, want %v", threshold, byCount.Due, bySize.Due, due)
		}
	}
}

func TestAPosterIsToldWhatDidNotCount(t *testing.T) {
	r := newChatRig(t)
	r.say(70, "x", 0)
	for _, c := range []struct {
		start, each string
		limit       int
	}{{"", "!propose #t%d\n", 16}, {"!support #x", " ^%d", 64}, {"", "@name%d ", 50}} {
		text := c.start
		for i := 1; i <= c.limit; i++ {
			text += fmt.Sprintf(c.each, i)
		}
		if res := r.succeeded(r.do(messageOf(text, 0))); res.Message != "" {
			t.Errorf("a warning at the limit: %v", res)
		}
		over := messageOf(text+fmt.Sprintf(c.each, c.limit+1), 0)
		over.IdempotencyKey = fmt.Sprint(c.limit)
		for range 2 {
			if res := r.succeeded(r.do(over)); !strings.Contains(res.Message, fmt.Sprint("first ", c.limit)) {
				t.Errorf("no warning past the limit of %d: %v", c.limit, res)
			}
		}
	}
}

func TestThreadsComeInPages(t *testing.T) {
	r := newChatRig(t)
	for root := range r.say(120, "why?", 0) {
		r.say(2, "because", root+1)
	}
	var sizes []int
	for limit, before := uint32(500), uint64(0); sizes == nil || before > 0; {
		page, next, _ := transcript.ThreadsBefore(r.board(), "", &limit, before)
		sizes, before = append(sizes, len(page)), next
	}
	if !slices.Equal(sizes, []int{50, 50, 20}) {
		t.Errorf("pages of %v threads", sizes)
	}
}

func TestADeltaCatchesUpOverAnyGap(t *testing.T) {
	r := newChatRig(t)
	loop := r.open("w2", "n")
	accept := func(token string) {
		r.succeeded(r.do(on("w2", loop, 0, &boardpb.Command{Op: &boardpb.Command_CommitDelta{CommitDelta: &boardpb.CommitDelta{Token: token}}})))
	}
	q := transcript.DeltaQuery{Participant: "w2", CatchUp: true}
	accept(transcript.BeginToken(r.board(), q))
	r.say(40, strings.Repeat("x", state.MaxMessageBytes), 0)
	r.say(5000, "x", 0)
	r.say(1, "a late reply", 1)
	var got []uint64
	for more := true; more; {
		d, _ := transcript.DeltaOf(r.board(), q)
		accept(d.Token)
		got, more = append(got, sequencesOf(d.Rows)...), d.More
	}
	if !slices.Equal(got, r.channel("", 512)) {
		t.Errorf("%d of 5041 messages were delivered", len(got))
	}
}

func TestADigestSaysHowMuchEvidenceItLeavesOut(t *testing.T) {
	r := newChatRig(t)
	r.say(700, "!evidence #x", 0)
	if res := r.digest(&boardpb.PostDigest{From: 1, Through: 257, Text: "x"}); !strings.Contains(res.Message, "more than 256") {
		t.Error(res)
	}
	r.digestAll("", 0)
	for _, through := range []uint64{600, 670} {
		res := r.succeeded(r.digest(&boardpb.PostDigest{From: 1, Through: through, Text: "x"}))
		d := r.board().Message(res.Version).Digest
		if len(d.Evidence) != 512 || d.EvidenceOmitted != through-512 {
			t.Errorf("of %d it names %d and leaves out %d", through, len(d.Evidence), d.EvidenceOmitted)
		}
	}
}

func TestOversizedTranscriptRequestsNameTheirLimit(t *testing.T) {
	r := newChatRig(t)
	r.say(1, "x", 0)
	_, window := transcript.Listen(r.board(), "", 0, 2049)
	parts := messageOf("x", 0)
	parts.GetPost().Sidecar = &boardpb.Sidecar{Parts: make([][]byte, 65)}
	for want, res := range map[string]*boardpb.Result{
		"at most 2048":        window,
		"at most 256":         transcript.Floor{Members: make([]transcript.Member, 257)}.Check(),
		"4 times as many":     transcript.Floor{Declared: make([]transcript.Declared, 1028)}.Check(),
		"at most 1000":        transcript.Expertise{Prior: 1001}.Check(),
		"at most 64 of each":  r.do(parts),
		"at most 64 messages": r.digest(&boardpb.PostDigest{From: 1, Through: 1, Text: "x", Pinned: slices.Repeat([]uint64{1}, 65)}),
	} {
		if !strings.Contains(res.GetMessage(), want) {
			t.Errorf("got %v, want a refusal that says %q", res, want)
		}
	}
}

func TestAnEmptyPageOfTextSaysWhereToContinue(t *testing.T) {
	text, _ := view.SaidBefore(newChatRig(t).board(), nil, 3, "")
	if !strings.Contains(text, "before msg:3") || strings.Contains(text, "nothing was said") {
		t.Error(text)
	}
}
