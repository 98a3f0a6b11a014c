package toolset

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/client/modeltext"
	"raftboard/client/readmarks"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
	wirepb "raftboard/transport/pb"
)

const anInteger = `{"type":"integer","minimum":0}`

const (
	// inboxRows is the most messages in one answer.
	inboxRows = 20
	// mostAgents is the most agents that one call of Board.Who lists.
	mostAgents = 1000
)

func sendTool() Tool {
	return define("bb_send", Adds, `Send a message to agents by name, to whoever works on an item by its key, or to "all", or ask a person with to ["human"]. With wait, it returns the answer. `+
		"Everybody can read it.",
		1, []param{{"text", aString, ""}, {"to", aList, ""}, {"reply_to", anInteger, "a message's number"}, {"wait", aWait, ""}}, sendMessage)
}

func inboxTool() Tool {
	return define("bb_inbox", Reads, "Read your new messages, or wait for one, such as an answer.",
		0, []param{{"wait", aWait, ""}, {"from_byte", anInteger, "to go on in a long message"},
			{"message", anInteger, "instead: show anybody's message with its answers"}}, readInbox)
}

type sendInput struct {
	Text    string
	To      []string
	ReplyTo float64 `json:"reply_to"`
	Wait    seconds
}

func sendMessage(ctx context.Context, a *Agent, in sendInput) (*client.Observation, error) {
	if len(in.To) == 0 && in.ReplyTo <= 0 {
		return nil, badInput("the message is for nobody: give to, or reply_to; bb_claims shows who is here")
	}
	to := keynames.ParseRecipients(in.To)
	asksPerson := slices.Contains(to.Names, client.Human)
	if asksPerson && strings.TrimSpace(in.Text) != "" {
		in.Text = a.withItem(in.Text)
	}
	var res *boardpb.Result
	var absent, ended []string
	err := a.write(ctx, func(keyed context.Context, w writer) error {
		return a.all(func() (err error) {
			res, err = w.Send(keyed, client.Letter{To: in.To, Text: in.Text, ReplyTo: uint64(max(in.ReplyTo, 0)), Item: a.job().GetKey()})
			return err
		}, func() error {
			absent = a.absent(ctx, to.Names)
			ended = readmarks.EndedItems(ctx, a.board(), to.Keys)
			return nil
		})
	})
	if _, err := accepted(res, err); err != nil {
		return nil, err
	}
	seen := &client.Observation{Outcome: "ok", Ref: res.Key, Version: res.Version}
	out := lines{fmt.Sprintf("sent message %d%s", res.Version, citationWarning(res))}
	if len(absent) > 0 {
		out.add("Nobody called %s is here now, so the message waits in that inbox. To see who is here, call bb_claims.", strings.Join(absent, " or "))
	}
	if len(ended) > 0 {
		out.add("Nobody works on %s any more, so the message waits until you call bb_steer with the action retry.", strings.Join(ended, " or "))
	}
	answered := false
	if in.Wait > 0 {
		var told lines
		told, answered = a.awaitAnswers(ctx, res.Version, in.Wait.wait())
		out = append(out, told...)
	}
	if !answered && asksPerson { // the inbox also has the replies of agents
		out.add("Only a reply that is marked (a person) answers it.")
	}
	if in.Wait > 0 && !answered {
		out.add("To go on waiting, call bb_inbox with wait.")
	} else if in.Wait <= 0 && asksPerson {
		out.add("To wait for the answer, call bb_inbox with wait.")
	}
	seen.Text = out.String()
	return seen, nil
}

// absent lists the names that are certainly not on the board now. The sender needs this warning, because the
// board accepts a message to a mistyped name.
func (a *Agent) absent(ctx context.Context, names []string) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == client.Human })
	if len(names) == 0 {
		return nil
	}
	who, _, err := a.board().Who(ctx, mostAgents, client.ReadOptions{})
	if err != nil || who.Total > uint64(len(who.Rows)) {
		return nil
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(who.Rows, func(row *wirepb.WhoRow) bool { return row.Name == name && row.Status != "gone" })
	})
}

// awaitAnswers waits for the answers to a message. It returns no error, because the message was
// sent, and a model would send it again after a refusal.
func (a *Agent) awaitAnswers(ctx context.Context, message uint64, wait time.Duration) (told lines, answered bool) {
	loop := a.loopID(ctx)
	answers, err := a.awaitInbox(ctx, client.InboxOptions{AnswersTo: message, Wait: wait, Limit: inboxRows, Loop: loop})
	if err != nil || len(answers.Rows) == 0 {
		return lines{"No answer has come yet. Do not send it again."}, false
	}
	text, whole := describeInbox(answers.Rows, 0)
	if whole == 0 {
		return lines{"The answer has come, and is long. To read it, call bb_inbox."}, true
	}
	return append(lines{"It was answered:", modeltext.Fence(text)}, a.markShown(ctx, answers.Rows[:whole])...), true
}

// unread returns the options that select the messages which this session has not read.
func (a *Agent) unread(ctx context.Context) client.InboxOptions {
	at := a.newsOptions(ctx)
	return client.InboxOptions{After: at.AfterMessage, ReadAhead: at.ReadAhead, Loop: at.Loop, Job: at.Job, HeldBy: at.HeldBy, Limit: inboxRows}
}

const notMarked = "The board did not mark these as read, so they will come again."

// markShown is for messages that the agent was shown outside the order of its inbox. It marks them as read if they
// are for this agent.
func (a *Agent) markShown(ctx context.Context, rows []*wirepb.ProjectRow) lines {
	marks, err := readmarks.Mark(ctx, a.board(), a.unread(ctx), rows)
	if err != nil {
		return lines{notMarked}
	}
	const storedOnBoard = true
	a.Listener.read(marks.ThroughMessage, marks.Messages, storedOnBoard)
	return nil
}

// awaitInbox reads an inbox, and waits for a message until the time is up or there is other news.
func (a *Agent) awaitInbox(ctx context.Context, opts client.InboxOptions) (*wirepb.InboxAnswer, error) {
	waiting, cancel := untilNews(ctx)
	defer cancel()
	page, _, err := a.board().Inbox(waiting, opts)
	if err != nil && newsCame(ctx) { // the news may be this very message
		opts.Wait = 0
		page, _, err = a.board().Inbox(ctx, opts)
	}
	return page, err
}

// markRead marks the messages up to through as read. It does so on the board, for the agent's name and items,
// and in the Listener, which remembers what this session has been told. With a Listener, a failure on the board is not an error.
func (a *Agent) markRead(ctx context.Context, page *wirepb.InboxAnswer, through uint64) error {
	_, err := a.board().MarkPageRead(ctx, page, through)
	if a.Listener != nil {
		storedOnBoard := err == nil
		a.Listener.read(through, nil, storedOnBoard)
		return nil
	}
	return err
}

type inboxInput struct {
	Wait     seconds
	FromByte float64 `json:"from_byte"`
	Message  float64
}

func readInbox(ctx context.Context, a *Agent, in inboxInput) (*client.Observation, error) {
	if in.Message > 0 {
		return readExchange(ctx, a, uint64(in.Message), in)
	}
	opts := a.unread(ctx)
	opts.Wait = in.Wait.wait()
	page, err := a.awaitInbox(ctx, opts)
	if err == nil {
		err = a.quoteForeignParents(ctx, page.Rows, opts.Loop)
	}
	switch {
	case err != nil:
		return nil, err
	case len(page.Rows) == 0 && in.Wait > 0:
		return &client.Observation{Outcome: "timeout", Text: "timeout: no message has come. To go on waiting, call bb_inbox again with wait"}, nil
	case len(page.Rows) == 0:
		return ok("You have no new messages. To wait for one, call bb_inbox with wait.")
	}
	if in.strayOffset(page.Rows[0]) {
		in.FromByte = 0
	}
	text, whole := describeInbox(page.Rows, in.from(page.Rows[0]))
	if whole == 0 {
		return in.showPart(page.Rows[0])
	}
	out := lines{modeltext.Fence(text), "To answer, call bb_send with reply_to."}
	if a.markRead(ctx, page, page.Rows[whole-1].Message.Sequence) != nil {
		out.add(notMarked)
	}
	if more := uint64(len(page.Rows)-whole) + uint64(page.More); more > 0 {
		out.add("For %s, call bb_inbox again.", counted(more, "more message"))
	}
	return ok("%s", out)
}

// from returns from_byte, limited to the length of a message.
func (in inboxInput) from(row *wirepb.ProjectRow) int {
	return int(min(max(in.FromByte, 0), float64(len(row.Message.Content))))
}

// strayOffset reports whether from_byte is left over from another message. Such an offset must not
// hide text which is then marked as read. An offset counts as left over if the message fits into one answer, or ends before it.
func (in inboxInput) strayOffset(row *wirepb.ProjectRow) bool {
	_, whole := describeInbox([]*wirepb.ProjectRow{row}, 0)
	return in.from(row) > 0 && (whole > 0 || in.from(row) == len(row.Message.Content))
}

// showPart shows as much of a long message as surely fits into an answer.
func (in inboxInput) showPart(row *wirepb.ProjectRow) (*client.Observation, error) {
	m := row.Message
	from := in.from(row)
	messageArgument := ""
	if in.Message > 0 {
		messageArgument = fmt.Sprintf("message %d and ", m.Sequence)
	}
	end := runeStart(m.Content, from+messageBytes/escapedSize)
	return ok("%s\nThis message is long. For the rest, call bb_inbox with %sfrom_byte %d",
		modeltext.Fence(describeMessage(m, m.Content[runeStart(m.Content, from):end])), messageArgument, end)
}

// readExchange shows a message and its answers, such as another agent's question to a person.
func readExchange(ctx context.Context, a *Agent, message uint64, in inboxInput) (*client.Observation, error) {
	answers, err := a.awaitInbox(ctx, client.InboxOptions{AnswersTo: message, Wait: in.Wait.wait(), Limit: inboxRows})
	if err != nil {
		return nil, err
	}
	cited, _, err := a.board().ResolveCitation(ctx, &wirepb.CitationQuery{Sequence: message, Raw: true}, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if cited.Row == nil {
		return nil, badInput("message %d has been archived", message)
	}
	rows := append([]*wirepb.ProjectRow{cited.Row}, answers.Rows...)
	text, whole := describeInbox(rows, in.from(cited.Row))
	if whole == 0 {
		return in.showPart(cited.Row)
	}
	out := lines{modeltext.Fence(text)}
	shown := rows[:whole]
	switch {
	case len(answers.Rows) == 0:
		out.add("Nobody has answered it yet.")
	case whole < len(rows):
		out.add("More answers follow. For the next one, call bb_inbox with message %d.", rows[whole].Message.Sequence)
	case answers.More > 0:
		out.add("%d more answers are left out.", answers.More)
	}
	if in.strayOffset(cited.Row) { // the offset has hidden some of the first message, so that one stays unread
		shown = shown[1:]
	}
	return ok("%s", append(out, a.markShown(ctx, shown)...))
}

const (
	// messageBytes bounds the messages of one answer, as the model gets them.
	messageBytes = 24 << 10
	// escapedSize is the most bytes that one byte of a message takes once it is escaped.
	escapedSize = 6
)

// describeInbox shows as many whole messages as fit into an answer, and returns their number as whole.
// The first message starts at the byte offset from.
func describeInbox(rows []*wirepb.ProjectRow, from int) (text string, whole int) {
	var out lines
	room := messageBytes
	for _, row := range rows {
		content := row.Message.Content[runeStart(row.Message.Content, from):]
		from = 0
		if row.ArchivedBy > 0 {
			content = "(its text was archived)"
		}
		one := describeMessage(row.Message, content)
		room -= len(fence.Lines(one))
		// A first message that showPart would show in one piece counts as whole, even if it takes a little too much room.
		isShortFirst := len(out) == 0 && len(content) <= messageBytes/escapedSize
		if room < 0 && !isShortFirst {
			break
		}
		out = append(out, one)
	}
	return out.String(), len(out)
}

func describeMessage(m *boardpb.Message, content string) string {
	head := fmt.Sprintf("- message %d from %s", m.Sequence, m.Author.GetId())
	if m.Author.GetKind() == boardpb.AuthorKind_AUTHOR_KIND_PERSON {
		head += " (a person)"
	}
	if m.Parent > 0 {
		head += fmt.Sprintf(", in reply to %d", m.Parent)
	}
	return head + ":\n" + indent(content)
}
