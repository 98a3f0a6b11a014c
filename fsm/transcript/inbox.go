package transcript

import (
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	inboxDefault = 20
	inboxMost    = 200       // messages in one read
	inboxBytes   = 256 << 10 // of one read

	// CountedMost is where counts of unread messages and other news stop.
	CountedMost = 1000
)

// InboxQuery chooses the messages to a name, the answers to one message, or the open questions to a person.
type InboxQuery struct {
	Name      string
	After     *uint64   // nil: the name's read position, or the start of the answers or questions
	ReadAhead *[]uint64 // messages beyond After to leave out of an inbox; a pointer keeps the type comparable
	Limit     uint32
	AnswersTo uint64
	Questions bool
	Loop      string // leave out what this loop (a client's session) has sent

	Job       *boardpb.AttemptRef // the attempt that the reader was started for
	HeldBy    string              // also choose the messages to the items that this loop holds
	AfterHeld *uint64             // if Job is nil, the messages to those held items begin after this, and not after After
}

// Check refuses a query that asks for what the board cannot have.
func (q InboxQuery) Check(b *state.Board) *boardpb.Result {
	refuse := func(field, message, hint string) *boardpb.Result {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: field + ": " + message, Hint: hint}
	}
	switch why := state.CheckName(q.Name); {
	case q.AnswersTo > 0 && q.Questions:
		return refuse("questions", "it does not go with answers_to", "ask for one of the two")
	case q.AnswersTo > 0 && b.Message(q.AnswersTo) == nil:
		return board.Explain(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: state.MessageKey(q.AnswersTo)})
	case why != "" && why != "is reserved": // a node's certificate has a reserved name, and may get replies
		return refuse("name", fmt.Sprintf("%.64q: %s", q.Name, why), "give the name of an agent")
	}
	return nil
}

// Each calls each for the chosen messages, the oldest first.
func (q InboxQuery) Each(b *state.Board, each func(*boardpb.Posted) bool) {
	var after uint64
	if q.After != nil {
		after = *q.After
	}
	// others calls each, but skips the messages that q.Loop has sent. Like each, it returns true to go on.
	others := func(p *boardpb.Posted) bool {
		isOwn := q.Loop != "" && p.Message.Loop == q.Loop
		return isOwn || each(p)
	}
	switch {
	case q.Questions:
		b.Questions(after, others)
	case q.AnswersTo > 0:
		asked := b.Message(q.AnswersTo)
		b.RepliesAfter(q.AnswersTo, after, func(p *boardpb.Posted) bool { return !answers(p.Message, asked) || others(p) })
	default:
		NewInboxReader(b, q).Each(each)
	}
}

// answers tells whether a reply answers the message above it. It must go to the asker's inbox. A question to a person takes a
// person's reply, because the asker would take an agent's "yes" for the approval.
func answers(reply *boardpb.Message, asked *boardpb.Posted) bool {
	if !state.Reaches(reply, asked.GetMessage()) {
		return false
	}
	return !state.IsQuestion(asked) || reply.Author.GetKind() == boardpb.AuthorKind_AUTHOR_KIND_PERSON
}

// Inbox returns a page of the chosen messages, and how many more follow that page.
func Inbox(b *state.Board, q InboxQuery) (rows []Row, more uint32) {
	limit, bytes := inboxDefault, 0
	if q.Limit > 0 {
		limit = int(min(q.Limit, inboxMost))
	}
	q.Each(b, func(p *boardpb.Posted) bool {
		if len(rows) < limit && bytes < inboxBytes {
			rows = append(rows, rowOf(b, p))
			bytes += int(state.MessageBytes(p))
		} else {
			more++
		}
		return more < CountedMost
	})
	return rows, more
}

// Unread counts the messages after a name's read position. It leaves out the messages that were sent to everybody. The name may
// be a worker's, and a worker never marks those as read, so its count would never fall.
func Unread(b *state.Board, name string) (n uint32) {
	InboxQuery{Name: name}.Each(b, func(p *boardpb.Posted) bool {
		if !p.Message.ToAll {
			n++
		}
		return n < CountedMost
	})
	return n
}
