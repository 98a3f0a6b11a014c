package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Human is the name under which a message reaches a person, in the dashboard or with "raftboard inbox --questions".
const Human = boardpb.Human

// Letter is a message for somebody's inbox.
type Letter struct {
	To      []string // names, keys of items, or "all"; a reply needs none
	Text    string
	ReplyTo uint64 // the message that it answers, whose author gets it too
	Person  bool   // a person wrote it
	// Item is the item that the sender works on. Later attempts at that item get the replies too. The default is the item that the
	// sender's loop holds, if it holds only one.
	Item string
}

// Send posts a transcript message that mentions its recipients, so it is not private. The Result's Version is
// the number of the message.
func (w writes) Send(ctx context.Context, letter Letter) (*boardpb.Result, error) {
	if len(letter.To) == 0 && letter.ReplyTo == 0 {
		return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "to",
			Message: "to: the message is for nobody", Hint: "name a recipient, or the message that it answers"}}
	}
	post := &boardpb.Post{Content: letter.Text, Person: letter.Person, Under: &boardpb.Post_NoParent{NoParent: true}}
	to := keynames.ParseRecipients(letter.To)
	post.To, post.ToItems, post.ToAll = to.Names, to.Keys, to.All
	if letter.ReplyTo > 0 {
		post.Under = &boardpb.Post_Parent{Parent: letter.ReplyTo}
		post.OnParentsDesk = true
	}
	res, err := w.send(ctx, &boardpb.Command{UnderItem: letter.Item, Op: &boardpb.Command_Post{Post: post}})
	// The board's own message speaks of desks, which the sender of a Letter does not deal with.
	if refused, is := errors.AsType[*Error](err); is && refused.Result.GetField() == "parent" {
		refused.Result.Message = fmt.Sprintf("msg:%d is no message that can be answered", letter.ReplyTo)
		refused.Result.Hint = "give the number of a message in your inbox, or of an open question"
	}
	return res, err
}

// InboxOptions choose the messages of [Board.Inbox]. The zero value chooses the caller's unread messages.
type InboxOptions struct {
	Name string // another name's inbox
	// After is the number of the message after which to read, instead of the stored read position.
	After     *uint64
	ReadAhead *[]uint64     // with After: messages to leave out, as NewsAnswer.ReadAhead lists them
	Limit     uint32        // 0: 20; at most 200
	Wait      time.Duration // how long to wait if there is none
	AnswersTo uint64        // instead: what others have answered to this message; for one to Human, what persons have
	Questions bool          // instead: the messages to Human that no person has answered
	Loop      string        // leave out what this loop sent, and the replies to the name's other live loops

	// Job is the attempt that the caller was started for, as [Lease.Job] gives it. The inbox then has all messages to its
	// item, and those to the name or to all since it began. Mark them with [Board.MarkPageRead].
	Job    *boardpb.AttemptRef
	HeldBy string // a loop: add the messages to the items that it holds, which MarkPageRead marks too
	// AfterHeld is After for the messages that HeldBy adds. It applies only without Job.
	AfterHeld *uint64
}

// Inbox reads the messages that mention the caller or answer its messages, the oldest first. They repeat until you
// give the last one's number to MarkRead, so a crash loses none. A wait goes on across changes of the leader,
// and through an outage if the board has answered this client before.
//
//	inbox, _, err := board.Inbox(ctx, client.InboxOptions{Wait: time.Minute})
//	for _, row := range inbox.GetRows() {
//		handle(row.Message.Content)
//		_, err = board.MarkRead(ctx, row.Message.Sequence, 0)
//	}
func (b *Board) Inbox(ctx context.Context, opts InboxOptions) (*wirepb.InboxAnswer, Read, error) {
	resp, at, err := b.readUntil(ctx, opts.Wait, func(waitMs int64) *wirepb.ReadRequest {
		return &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Inbox{Inbox: &wirepb.InboxQuery{Name: opts.Name, After: opts.After,
			Limit: opts.Limit, WaitMs: waitMs, AnswersTo: opts.AnswersTo, Questions: opts.Questions, Loop: opts.Loop, ReadAhead: listOf(opts.ReadAhead),
			Job: opts.Job, HeldBy: opts.HeldBy, AfterHeld: opts.AfterHeld}}}
	}, func(resp *wirepb.ReadResponse) bool { return len(resp.GetInbox().GetRows()) > 0 })
	return resp.GetInbox(), at, err
}

// listOf returns the list that an option points to, or nil. The options hold a pointer and no slice, so that programs can compare
// them with ==.
func listOf(messages *[]uint64) []uint64 {
	if messages == nil {
		return nil
	}
	return *messages
}

// MarkRead moves the read positions of the caller's name: that of the inbox to a message, and that of the news to
// a rev. Neither moves back, so 0 leaves one as it is.
func (w writes) MarkRead(ctx context.Context, throughMessage, throughRev uint64) (*boardpb.Result, error) {
	op := &boardpb.MarkRead{ThroughMessage: throughMessage, ThroughRev: throughRev}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: op}})
}

// MarkPageRead marks the messages of a page from [Board.Inbox] as read, up to and including the number through. It marks them for
// the name, job or items that the page was read for.
func (b *Board) MarkPageRead(ctx context.Context, page *wirepb.InboxAnswer, through uint64) (*boardpb.Result, error) {
	op := &boardpb.MarkRead{ThroughMessage: through, Job: page.GetJob(), Held: page.GetHeld()}
	return b.send(ctx, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: op}})
}

// Job names this attempt for [InboxOptions] and [NewsOptions].
func (l *Lease) Job() *boardpb.AttemptRef {
	return &boardpb.AttemptRef{Key: l.Key(), Generation: l.Generation()}
}

// NewsOptions are the options of [Board.News].
type NewsOptions struct {
	AfterRev     *uint64             // instead of the read position of the news
	AfterMessage *uint64             // instead of that of the inbox
	ReadAhead    *[]uint64           // with AfterMessage, as in InboxOptions
	Loop         string              // whose lost leases and locks to report
	Wait         time.Duration       // how long to wait for fresh news
	Job          *boardpb.AttemptRef // as in InboxOptions
	HeldBy       string              // likewise
	// OfLoop starts from the read position of Loop, which other loops of the name do not move. Move it with [Board.MarkNewsRead].
	OfLoop bool
}

// News reads what the caller should hear of: unread messages, lost leases, results that were sent back, and changes of the plan.
// Pass the returned Read.Rev to MarkRead, or as the next AfterRev, so that each piece of news counts as fresh only once.
func (b *Board) News(ctx context.Context, opts NewsOptions) (*wirepb.NewsAnswer, Read, error) {
	resp, at, err := b.readUntil(ctx, opts.Wait, func(waitMs int64) *wirepb.ReadRequest {
		return &wirepb.ReadRequest{Query: &wirepb.ReadRequest_News{News: &wirepb.NewsQuery{AfterRev: opts.AfterRev,
			AfterMessage: opts.AfterMessage, ReadAhead: listOf(opts.ReadAhead), Loop: opts.Loop, WaitMs: waitMs, Job: opts.Job, HeldBy: opts.HeldBy,
			OfLoop: opts.OfLoop}}}
	}, func(resp *wirepb.ReadResponse) bool { return resp.GetNews().GetFresh() })
	return resp.GetNews(), at, err
}

// MarkNewsRead marks an answer of [Board.News] as read, up to the rev of its Read. It does so for the caller's name, and for the loop
// that the answer was read for.
func (b *Board) MarkNewsRead(ctx context.Context, news *wirepb.NewsAnswer, throughRev uint64) (*boardpb.Result, error) {
	op := &boardpb.MarkRead{ThroughRev: throughRev, Loop: news.GetLoop()}
	return b.send(ctx, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: op}})
}

// Who reads who is on the board and what each one does. A limit of 0 is 200.
func (b *Board) Who(ctx context.Context, limit uint32, opts ReadOptions) (*wirepb.WhoAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Who{Who: &wirepb.WhoQuery{Limit: limit}}})
	return resp.GetWho(), at, err
}

// waitsOutOutage tells whether a waiting read goes on after err. It goes on only after an outage, and only if the board has answered
// before, because the address may otherwise be wrong. A client inside a node does not wait, because its own caller can turn to
// another node.
func (b *Board) waitsOutOutage(ctx context.Context, err error) bool {
	if !errors.Is(err, ErrUnavailable) && CodeOf(err) != boardpb.Code_CODE_READ_TIMEOUT {
		return false
	}
	return b.c.node == nil && b.Incarnation() != "" && b.c.mayTry(ctx) == nil
}

// readUntil repeats a read that waits at the node for something to report. It ends when enough accepts the answer, or when the wait
// is over.
func (b *Board) readUntil(ctx context.Context, wait time.Duration, request func(waitMs int64) *wirepb.ReadRequest,
	enough func(*wirepb.ReadResponse) bool) (*wirepb.ReadResponse, Read, error) {
	until := time.Now().Add(wait)
	earlyAnswers := 0 // in a row
	for {
		asked := time.Now()
		resp, at, err := b.read(ctx, ReadOptions{}, request(min(max(0, until.Sub(asked)), heldTry).Milliseconds()))
		failed := err != nil && !b.waitsOutOutage(ctx, err)
		if failed || enough(resp) || time.Until(until) < time.Millisecond {
			return resp, at, err
		}
		if time.Since(asked) > time.Second {
			earlyAnswers = 0
			continue
		}
		// The node answered early and with nothing, as one that is stopping does, so pause before asking again. If ctx ends
		// meanwhile, the next read reports that.
		_ = b.c.rest(ctx, min(backoff(earlyAnswers, 50*time.Millisecond, time.Second), time.Until(until)))
		earlyAnswers++
	}
}
