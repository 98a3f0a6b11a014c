package team

import (
	"context"
	"fmt"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	wirepb "raftboard/transport/pb"
)

// ownInbox selects the caller's inbox. Inside a job, it is the job's. Otherwise it has the messages to the
// caller's name, and to the items that the session of --loop holds.
func (a *app) ownInbox() client.InboxOptions {
	opts := client.InboxOptions{Job: cli.InheritedJob()}
	if cli.Getenv("RAFTBOARD_KEY") == "" {
		opts.HeldBy = a.g.Loop
	}
	return opts
}

// quoteQuestions appends the question to each reply that is addressed to an item. The job may not know the
// question, because an earlier attempt may have asked it.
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
