package transcript

import (
	"context"
	"errors"
	"maps"
	"slices"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// inboxPage is the most messages that one read of an inbox gives.
const inboxPage = 200

// plannedMail describes the messages that transcript archive plans to remove. It shows whose inboxes may have
// them, so that the command can warn of those that are unread.
type plannedMail struct {
	authors   map[uint64]string // the author of each planned message, by the message's number
	last      uint64            // the number of the newest planned message
	mentioned map[string]bool   // the names that the planned messages mention
	parents   map[uint64]bool   // the numbers of the messages that the planned messages reply to
}

func newPlannedMail() *plannedMail {
	return &plannedMail{authors: map[uint64]string{}, mentioned: map[string]bool{}, parents: map[uint64]bool{}}
}

func (p *plannedMail) add(row *wirepb.ProjectRow) {
	m := row.GetMessage()
	p.authors[m.GetSequence()] = m.GetAuthor().GetId()
	p.last = max(p.last, m.GetSequence())
	if m.GetParent() > 0 {
		p.parents[m.GetParent()] = true
	}
	for _, mention := range row.GetSidecar().GetMentions() {
		p.mentioned[mention.GetName()] = true
	}
}

// recipients lists the agents that the planned messages mention or reply to. It leaves out "human", because warnOfUnread counts
// the open questions to that name separately.
func (p *plannedMail) recipients(ctx context.Context, b *client.Board) (map[string]bool, error) {
	names := maps.Clone(p.mentioned)
	for parent := range p.parents {
		author, planned := p.authors[parent]
		if !planned {
			got, _, err := b.ResolveCitation(ctx, &wirepb.CitationQuery{Sequence: parent, Raw: true, Window: new(uint32(1))}, client.ReadOptions{})
			if err != nil {
				return nil, err
			}
			author = got.GetRow().GetMessage().GetAuthor().GetId()
		}
		names[author] = true
	}
	delete(names, "")
	delete(names, boardpb.Human)
	return names, nil
}

// collect adds the planned messages of an inbox to a set.
func (p *plannedMail) collect(ctx context.Context, b *client.Board, opts client.InboxOptions, found map[uint64]bool) error {
	for opts.Limit = inboxPage; ; {
		page, _, err := b.Inbox(ctx, opts)
		if err != nil {
			return err
		}
		for _, row := range page.GetRows() {
			opts.After = new(row.GetMessage().GetSequence())
			if _, planned := p.authors[*opts.After]; planned {
				found[*opts.After] = true
			}
		}
		if page.GetMore() == 0 || *opts.After >= p.last {
			return nil
		}
	}
}

// warnOfUnread says how many of the planned messages still wait for a reader or an answer.
func (a *app) warnOfUnread(ctx context.Context, b *client.Board, p *plannedMail) error {
	unread, questions := map[uint64]bool{}, map[uint64]bool{}
	if err := p.collect(ctx, b, client.InboxOptions{Questions: true}, questions); err != nil {
		return cli.Refused(err)
	}
	names, err := p.recipients(ctx, b)
	if err != nil {
		return cli.Refused(err)
	}
	for name := range names {
		// ErrBadRequest means that the name is not valid for an agent, so it has no inbox.
		if err := p.collect(ctx, b, client.InboxOptions{Name: name}, unread); err != nil && !errors.Is(err, client.ErrBadRequest) {
			return cli.Refused(err)
		}
	}
	if all := slices.AppendSeq(slices.Collect(maps.Keys(unread)), maps.Keys(questions)); len(all) > 0 {
		a.console.Warn("warning: archiving takes messages out of the inboxes: %d unread, and %d to human that nobody has answered; the first is message %d",
			len(unread), len(questions), slices.Min(all))
	}
	return nil
}
