package team

import (
	"context"
	"slices"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/client/readmarks"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// This file finds out what the sender of a message should know about its recipients. These are only remarks, so a failed read is ignored.

// absent returns those of the names that have left, or that the board does not know.
func absent(ctx context.Context, b *client.Board, names []string) []string {
	names = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return name == client.Human })
	if len(names) == 0 {
		return nil
	}
	answer, _, err := b.Who(ctx, mostNames, client.ReadOptions{})
	if err != nil {
		return nil
	}
	mayBePresent := func(name string) bool {
		i := slices.IndexFunc(answer.GetRows(), func(row *wirepb.WhoRow) bool { return row.GetName() == name })
		if i < 0 {
			return answer.GetTotal() > mostNames // the list was cut, so the name may be there all the same
		}
		return answer.Rows[i].GetStatus() != "gone"
	}
	return slices.DeleteFunc(names, mayBePresent)
}

// prepareRemarks returns a function that prints the remarks, to call once the message has been sent. It reads
// the board now, because a reply may close its question, and an asker may leave as soon as it has the answer.
func (a *app) prepareRemarks(ctx context.Context, b *client.Board, letter client.Letter, loop string) func() {
	if a.g.Quiet {
		return func() {}
	}
	question := openQuestion(ctx, b, letter.ReplyTo) // nil unless the letter answers an open question
	recipients := keynames.ParseRecipients(letter.To).Names
	reaches := false // whether the asker gets the reply
	if question != nil {
		me, _ := a.remote.Me(ctx)
		reaches = letter.Person || state.Reaches(&boardpb.Message{Kind: boardpb.MessageKind_MESSAGE_KIND_CHAT, Loop: loop,
			Author: &boardpb.Author{Id: me, Kind: boardpb.AuthorKind_AUTHOR_KIND_AGENT}}, question)
	}
	keys := keynames.ParseRecipients(letter.To).Keys
	// The asker is a recipient too. If a job has asked, the reply goes to the job's item.
	if item := question.GetFromItem(); reaches && item != nil {
		keys = append(keys, item.Key)
	} else if reaches {
		recipients = append(recipients, question.GetAuthor().GetId())
	}
	missing := absent(ctx, b, recipients)
	ended := readmarks.EndedItems(ctx, b, keys)
	return func() {
		for _, key := range ended {
			a.console.Suggest("note: $key has ended, so the message waits until it is retried; see {why $key}", key)
		}
		for _, name := range missing { // the board accepts a mistyped name
			a.console.Suggest("note: nobody called $name is here now, so the message waits in that inbox; {who} lists the names", name)
		}
		// The remaining notes are only for a reply that has left its question open.
		if question == nil || openQuestion(ctx, b, letter.ReplyTo) == nil {
			return
		}
		if !reaches {
			a.console.Warn("note: the question was asked under your own name, so the asker does not get this reply")
		}
		a.console.Suggest("note: question $number stays open until a person answers; if you are one, add --person: {reply $number --person}", letter.ReplyTo)
	}
}

// openQuestion returns the message with this number if it still waits for a person.
func openQuestion(ctx context.Context, b *client.Board, number uint64) *boardpb.Message {
	if number == 0 {
		return nil
	}
	open, _, _ := b.Inbox(ctx, client.InboxOptions{Questions: true, After: new(number - 1), Limit: 1})
	if rows := open.GetRows(); len(rows) > 0 && numberOf(rows[0]) == number {
		return rows[0].GetMessage()
	}
	return nil
}
