package team

import (
	"context"
	"fmt"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	wirepb "raftboard/transport/pb"
)

// ownInbox is that of the job in which the command runs, or else that of its name and of the items in its loop.
func (a *app) ownInbox() client.InboxOptions {
	opts := client.InboxOptions{Job: cli.InheritedJob()}
	if cli.Getenv("RAFTBOARD_KEY") == "" {
		opts.HeldBy = a.g.Loop
	}
	return opts
}

// quoteQuestions shows what the replies to an item answer, because an earlier attempt may have asked.
func quoteQuestions(ctx context.Context, b *client.Board, rows []*wirepb.ProjectRow) error {
	for _, row := range rows {
		if m := row.Message; m.Parent > 0 && len(m.ToItems) > 0 {
			cited, _, err := b.ResolveCitation(ctx, &wirepb.CitationQuery{Sequence: m.Parent, Raw: true}, client.ReadOptions{})
			if err != nil {
				return err
			}
			m.Content += fmt.Sprintf("\n(This answers %.200q.)", cited.GetRow().GetMessage().GetContent())
		}
	}
	return nil
}
