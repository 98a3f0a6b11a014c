package transcript

import (
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	chat  = boardpb.MessageKind_MESSAGE_KIND_CHAT
	event = boardpb.MessageKind_MESSAGE_KIND_EVENT
)

// Apply runs an operation on the transcript; it is nil for any other command.
func Apply(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	switch o := c.Op.(type) {
	case *boardpb.Command_Post:
		return post(x, o.Post)
	case *boardpb.Command_CommitDelta:
		return commitDelta(x, o.CommitDelta)
	case *boardpb.Command_NotePresent:
		return notePresent(x, o.NotePresent)
	case *boardpb.Command_DropConversation:
		return dropConversation(x, o.DropConversation)
	case *boardpb.Command_PostDigest:
		return postDigest(x, o.PostDigest)
	case *boardpb.Command_ArchiveMessages:
		return archiveMessages(x, o.ArchiveMessages)
	case *boardpb.Command_ImportWatermarks:
		return importWatermarks(x, o.ImportWatermarks)
	}
	return nil
}

// post adds a message to a desk (SPEC TR-3).
func post(x *state.Txn, o *boardpb.Post) *boardpb.Result {
	m := &boardpb.Message{Parent: o.GetParent(), Author: authorOf(x.Command().Actor, o), Content: contentOf(x, o), Desk: state.DeskOf(o.Desk),
		Kind: max(o.Kind, chat), Supervises: leads(x.Command().Actor)}
	if m.Parent > 0 {
		parent := x.Message(m.Parent).GetMessage()
		if parent == nil && x.RemovalOf(m.Parent) != nil {
			return board.MissingMessage(x, m.Parent)
		}
		if o.OnParentsDesk {
			m.Desk = parent.GetDesk()
		}
		if parent.GetDesk() != m.Desk || parent.GetKind() != chat {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: board.FieldParent, Got: m.Parent}
		}
	}
	r := address(x, m, o)
	if r != nil {
		return r
	}
	if m.Cites, r = board.ResolveCites(x, o.Cites); r != nil {
		return r
	}
	said := &boardpb.Posted{Message: m, Sidecar: o.Sidecar}
	var uncounted uint64
	if m.Kind == chat {
		said.Sidecar, uncounted = resolve(x, m, o)
	}
	if r := checkRetractions(x, said); r != nil {
		return r
	}
	var found markers
	if m.Kind == chat && !readsOnlyTraces(x) {
		found = readMarkers(x, said)
		found.flags |= uncounted
		if found.spoilsMessage() && !state.PostsUncountedMarkers(x) {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: board.UncountedField(found.inVotes), Got: found.flags}
		}
		if r := found.addCitations(x, m); r != nil {
			return r
		}
	}
	key := state.MessageKey(x.NextSequence())
	if r := board.RoomFor(x, key, state.MessageBytes(said)); r != nil {
		return r
	}
	x.PutMessage(said)
	tell(x, said, key)
	r = &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Version: m.Sequence}
	if found.flags != 0 || len(found.ignored) > 0 {
		r.Field, r.Got = board.UncountedField(found.ignored), found.flags
	}
	return board.Explain(r)
}

// contentOf puts the recipients before a post's text. A vote counts only at the start of a line, so it gets a line of its own.
func contentOf(x *state.Txn, o *boardpb.Post) string {
	content := board.AddressedContent(o)
	recipients, isOnSameLine := strings.CutSuffix(content, " "+o.Content)
	firstLine, _, _ := strings.Cut(o.Content, "\n")
	if isOnSameLine && isMeantAsTrace(firstLine[skipSpace(firstLine):]) && !state.PostsUncountedMarkers(x) {
		return recipients + "\n" + o.Content
	}
	return content
}

// address notes which item a message comes from, and which items it goes to.
func address(x *state.Txn, m *boardpb.Message, o *boardpb.Post) *boardpb.Result {
	if itemsHaveNoMessages(x) || m.Kind != chat {
		return nil
	}
	m.ToAll, m.Loop = o.ToAll, x.Command().Loop
	for _, key := range o.ToItems {
		l := x.Lease(key)
		if !l.GetPosted() {
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Field: board.FieldItem}
		}
		m.ToItems = append(m.ToItems, leaseinfo.RefOfItem(l))
	}
	own := x.Command().UnderItem
	if held := x.HeldItems(m.Loop, 2); own == "" && len(held) == 1 {
		own = held[0]
	}
	if l := x.Lease(own); !o.Person && leaseinfo.OwnerOfAttempt(l, l.GetGeneration()) == board.Caller(x) {
		m.FromItem = leaseinfo.RefOfItem(l)
	}
	if parent := x.Message(m.Parent).GetMessage(); parent.GetFromItem() != nil && state.Reaches(m, parent) {
		m.ToItems = append(m.ToItems, parent.FromItem)
	}
	return nil
}

// authorOf is who wrote a message. A caller may say that a person wrote it, which only takes weight
// from what it says.
func authorOf(a *boardpb.Actor, o *boardpb.Post) *boardpb.Author {
	who := &boardpb.Author{Kind: boardpb.AuthorKind_AUTHOR_KIND_AGENT, Id: state.Principal(a), Label: o.Label}
	operates := func(r boardpb.Role) bool { return r == boardpb.Role_ROLE_OPERATOR }
	switch {
	case o.Person:
		who.Kind = boardpb.AuthorKind_AUTHOR_KIND_PERSON
	case a.ActingFor == "" && !slices.ContainsFunc(a.Roles, func(r boardpb.Role) bool { return !operates(r) }):
		who.Kind = boardpb.AuthorKind_AUTHOR_KIND_OPERATOR
	}
	return who
}

// leads tells whether an actor may supersede what others said.
func leads(a *boardpb.Actor) bool {
	return state.HasRole(a, boardpb.Role_ROLE_SUPERVISOR) || state.HasRole(a, boardpb.Role_ROLE_OPERATOR)
}

// resolve finds what a message says to a deliberation, and whom it names. The flags say which limits it exceeds.
func resolve(x *state.Txn, m *boardpb.Message, o *boardpb.Post) (_ *boardpb.Sidecar, uncounted uint64) {
	given, self := o.Sidecar, m.Author.Id
	if slices.Contains(o.To, self) {
		self = "" // several sessions may share the name
	}
	traces := tracesCiting(citeCap+1, m.Content, x.NextSequence())
	if !retractsAllCited(x) {
		traces = retractFirstOnly(traces, m.Content, x.NextSequence())
	}
	mentions, cut := mentionsIn(m.Content, self, func(alias string) string {
		if desk := state.DeskOf(alias); x.HasDesk(desk) {
			return desk
		}
		return ""
	})
	sidecar := Resolve(given, traces, mentions, m.Content)
	if chosen, _ := chooseTraces(given.GetTraces(), traces); len(chosen) > traceCap {
		uncounted |= board.UncountedTraces
	}
	for _, t := range sidecar.GetTraces() {
		if len(t.Cites) > citeCap {
			t.Cites = t.Cites[:citeCap]
			uncounted |= board.UncountedCitations
		}
	}
	if cut && (given == nil || len(given.Mentions) > 0) {
		uncounted |= board.UncountedMentions
	}
	return sidecar, uncounted
}

// tell puts a message into the feed: for everybody, for whom it names, and what it takes back. Who
// is named first is to answer.
func tell(x *state.Txn, said *boardpb.Posted, key string) {
	var named []string
	for _, m := range said.Sidecar.GetMentions() {
		if m.Name != "" && !m.Quiet {
			named = append(named, m.Name)
		}
	}
	first := &boardpb.Event{Kind: boardpb.Kind_KIND_MESSAGE, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Key: key, Reason: said.Message.Desk}
	if len(named) > 0 {
		first.To = named[0]
	}
	x.Emit(first)
	for i := 1; i < len(named); i++ {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_MENTION, Surface: first.Surface, Key: key, Reason: first.Reason, To: named[i]})
	}
	var done, contested []string
	state.EachSuperseded(said, func(n uint64) {
		if state.MaySupersede(said.Message, x.Message(n).GetMessage()) {
			done = append(done, state.MessageKey(n))
		} else {
			contested = append(contested, state.MessageKey(n))
		}
	})
	if len(done) > 0 {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_SUPERSEDE, Surface: first.Surface, Key: key, Reason: listed(done)})
	}
	if len(contested) > 0 {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_CONTESTED_SUPERSEDE, Surface: first.Surface, Key: key, Reason: listed(contested)})
	}
}

// listed names refs in as much text as an event has room for.
func listed(refs []string) string {
	text := ""
	for _, ref := range refs {
		if len(text)+len(ref) > state.MaxText-4 {
			return text + " …"
		}
		text = strings.TrimPrefix(text+" "+ref, " ")
	}
	return text
}
