package fsm

import (
	"cmp"
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
)

// transcriptOperation reads the operations on the transcript: "post CONTENT to=3 desk=ops".
func (s *script) transcriptOperation(cmd *boardpb.Command, verb string, c *call) bool {
	switch verb {
	case "post":
	case "commit_delta":
		cmd.Op = &boardpb.Command_CommitDelta{CommitDelta: &boardpb.CommitDelta{Token: c.word("token")}}
		return true
	case "note_present":
		cmd.Op = &boardpb.Command_NotePresent{NotePresent: &boardpb.NotePresent{Desk: c.opt("desk"), Thread: c.number("thread"), Sequence: c.uint(c.word("message"))}}
		return true
	case "drop_conversation":
		cmd.Op = &boardpb.Command_DropConversation{DropConversation: &boardpb.DropConversation{Thread: c.number("thread"), Desk: c.maybe()}}
		return true
	case "post_digest":
		o := &boardpb.PostDigest{Desk: c.opt("desk"), Thread: c.number("thread"), From: c.number("from"), Through: c.number("through")}
		if o.SourceHash = []byte(c.opt("hash")); len(o.SourceHash) == 0 {
			o.SourceHash = s.source(o)
		}
		o.Text = strings.Repeat(c.maybe(), int(max(1, c.number("times"))))
		cmd.Op = &boardpb.Command_PostDigest{PostDigest: o}
		return true
	case "archive_messages": // the first step of the plan
		_, step, _ := transcript.PlanArchive(s.main.View().Board("default"), transcript.ArchiveQuery{Through: c.number("through")})
		step = cmp.Or(step, &boardpb.ArchiveMessages{})
		if hash := c.opt("hash"); hash != "" {
			step.SourceHash = []byte(hash)
		}
		cmd.Op = &boardpb.Command_ArchiveMessages{ArchiveMessages: step}
		return true
	case "import_watermarks":
		cmd.Op = &boardpb.Command_ImportWatermarks{ImportWatermarks: &boardpb.ImportWatermarks{Watermarks: watermarks(c)}}
		return true
	default:
		return false
	}
	o := &boardpb.Post{Person: c.flag("person"), Desk: c.opt("desk"), Label: c.opt("label"), Cites: c.list("cites"), Under: &boardpb.Post_NoParent{NoParent: true}}
	o.To = c.list("names")
	if c.flag("orphan") {
		o.Under = nil
	}
	if c.flag("event") {
		o.Kind = boardpb.MessageKind_MESSAGE_KIND_EVENT
	}
	if to := c.opt("to"); to != "" {
		o.Under = &boardpb.Post_Parent{Parent: c.uint(to)}
	}
	traces, parts := c.list("traces"), c.opt("part")
	if len(traces) > 0 || parts != "" {
		o.Sidecar = &boardpb.Sidecar{}
	}
	for _, text := range traces {
		at, kind, _ := strings.Cut(text, ":")
		o.Sidecar.Traces = append(o.Sidecar.Traces, &boardpb.Trace{Offset: c.uint(at),
			Kind: boardpb.TraceKind(boardpb.TraceKind_value["TRACE_KIND_"+strings.ToUpper(kind)])})
	}
	if parts != "" {
		o.Sidecar.Parts = [][]byte{[]byte(parts)}
	}
	o.Content = c.maybe()
	cmd.Op = &boardpb.Command_Post{Post: o}
	return true
}

// readTranscript answers "? said", a conversation, "? threads" and "? standings".
func (s *script) readTranscript(b *state.Board, verb string, c *call) (lines []string, r *boardpb.Result) {
	switch verb {
	case "standings":
		return readStandings(b, c)
	case "delta":
		return s.readDelta(b, c)
	case "cited":
		n := c.uint(c.word("message"))
		q := transcript.Query{Thread: c.number("thread"), Window: c.small("window"), Desk: c.maybe()}
		found, r := transcript.ResolveCitation(b, q, n)
		return []string{fmt.Sprintf("→ %s by #%d", []string{"message", "outside_window", "digested", "superseded", "event", "other_conversation", "never_existed"}[found.Meaning], found.By)}, r
	case "plan":
		plan, r := transcript.PlanDigest(b, c.maybe(), c.number("thread"), nil, nil)
		line := fmt.Sprintf("→ due=%v, %d messages", plan.Due, len(plan.Rows))
		if len(plan.Rows) > 0 {
			line += fmt.Sprintf(", #%d to #%d", plan.Rows[0].Posted.Message.Sequence, plan.Rows[len(plan.Rows)-1].Posted.Message.Sequence)
		}
		return []string{line}, r
	}
	if verb == "threads" {
		all, refused := transcript.Threads(b, c.maybe(), c.small("most"))
		for _, t := range all {
			lines = append(lines, fmt.Sprintf("→ #%d %q %d replies, the last #%d by %s", t.Root.Sequence, t.Opening, t.Replies, t.Latest.Sequence, t.Latest.Author.Id))
		}
		return append(lines, fmt.Sprintf("→ %d threads", len(all))), refused
	}
	q := transcript.Query{Raw: c.flag("raw"), Thread: c.number("thread"), Before: c.number("before"), Window: c.small("window"), Desk: c.maybe()}
	full := c.opt("sidecar") != ""
	page, refused := transcript.Project(b, q)
	for _, row := range page.Rows {
		lines = append(lines, "→ "+s.said(row))
		if side := row.Posted.Sidecar; full && side != nil {
			lines = append(lines, "  "+s.message(side.ProtoReflect()))
		}
	}
	end := []string{"all", "window", fmt.Sprintf("scan_limit, go on before %d", page.Oldest)}[page.Truncated]
	return append(lines, fmt.Sprintf("→ %d messages, %s", len(page.Rows), end)), refused
}

func (s *script) said(row transcript.Row) string {
	m := row.Posted.Message
	text := fmt.Sprintf("#%d", m.Sequence)
	if m.Parent > 0 {
		text += fmt.Sprintf(" to #%d", m.Parent)
	}
	text += fmt.Sprintf(" %s %s: %s", strings.ToLower(strings.TrimPrefix(m.Author.Kind.String(), "AUTHOR_KIND_")), m.Author.Id, clipped(fmt.Sprintf("%q", m.Content)))
	if row.Replies > 0 {
		text += fmt.Sprintf(" (%d replies)", row.Replies)
	}
	if row.SupersededBy > 0 {
		text += fmt.Sprintf(" (superseded by #%d)", row.SupersededBy)
	}
	if row.Mark != nil {
		text += " {" + s.message(row.Mark.ProtoReflect()) + "}"
	}
	return text
}

// small is an optional number of 32 bits.
func (c *call) small(name string) *uint32 {
	text := c.opt(name)
	if text == "" {
		return nil
	}
	n := uint32(c.uint(text))
	return &n
}

func readStandings(b *state.Board, c *call) (lines []string, r *boardpb.Result) {
	at, policy := c.number("as_of"), transcript.DefaultQuorum()
	policy.Window = cmp.Or(c.number("window"), policy.Window)
	room, r := transcript.Listen(b, c.maybe(), at, policy.Window)
	if r != nil {
		return nil, r
	}
	all, r := transcript.Standings(room.Said, policy)
	for _, s := range all {
		lines = append(lines, fmt.Sprintf("→ %s by %v, weight %d, refuted by %v, carried %v", s.Topic, s.Supporters, s.Weight, s.RefutedBy, s.Carried))
	}
	return append(lines, fmt.Sprintf("→ %d topics as of #%d", len(all), room.At)), r
}

// watermarks reads "General@5+7+9 ops/3@8": what is known up to 5, and 7 and 9 as well.
func watermarks(c *call) (all []*boardpb.Watermark) {
	for text := c.maybe(); text != ""; text = c.maybe() {
		where, numbers, _ := strings.Cut(text, "@")
		desk, thread, threaded := strings.Cut(where, "/")
		known := strings.Split(numbers, "+")
		w := &boardpb.Watermark{Desk: desk, Sequence: c.uint(known[0])}
		if threaded {
			w.Thread = c.uint(thread)
		}
		for _, n := range known[1:] {
			w.PresentAbove = append(w.PresentAbove, c.uint(n))
		}
		all = append(all, w)
	}
	return all
}

// readDelta answers "? delta WHO DESK".
func (s *script) readDelta(b *state.Board, c *call) (lines []string, r *boardpb.Result) {
	q := transcript.DeltaQuery{Participant: c.word("who"), Thread: c.number("thread"), Before: c.number("before"), Desk: c.maybe()}
	d, r := transcript.DeltaOf(b, q)
	for _, row := range d.Rows {
		lines = append(lines, "→ "+s.said(row))
	}
	if d.Why != transcript.Given {
		return append(lines, "→ reinitialize: "+[]string{"", "conversation_changed", "gap_too_large", "watermark_unavailable"}[d.Why]), r
	}
	return append(lines, fmt.Sprintf("→ %d messages, token %q", len(d.Rows), d.Token)), r
}

// source is the hash of what a digest would be made from now.
func (s *script) source(o *boardpb.PostDigest) []byte {
	b, source, taken := s.main.View().Board("default"), &state.Source{}, uint64(0)
	b.Since(state.DeskOf(o.Desk), o.Thread, o.From-1, func(p *boardpb.Posted) bool {
		if n := p.Message.Sequence; n > taken && n <= o.Through && p.Message.Kind == boardpb.MessageKind_MESSAGE_KIND_CHAT {
			if d := b.SummaryOf(state.DeskOf(o.Desk), o.Thread, n); d != nil {
				p, taken = d, d.Digest.Through
			}
			source.Add(p)
		}
		return true
	})
	return source.Hash()
}

// readInbox answers "? inbox NAME KEY" for the latest attempt at KEY, or with "-" for the name alone.
func (s *script) readInbox(b *state.Board, c *call) []string {
	q := transcript.InboxQuery{Name: c.word("name")}
	if key := c.word("key"); key != "-" {
		q.Job = &boardpb.AttemptRef{Key: key}
	}
	rows, _ := transcript.Inbox(b, q)
	lines := []string{fmt.Sprintf("→ %d unread", len(rows))}
	for _, row := range rows {
		lines = append(lines, s.said(row))
	}
	return lines
}
