package toolset

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// Several sessions may share a name, as all agents of one worker do. This file keeps their conversations apart.

// job is the attempt that a worker started the agent for, or nil.
func (a *Agent) job() *boardpb.AttemptRef {
	if a.Item == nil {
		return nil
	}
	return &boardpb.AttemptRef{Key: a.Item.Key, Generation: a.Item.Generation}
}

// withItem adds the agent's item to a question, because the agent's name alone may not tell a
// person who is asking.
func (a *Agent) withItem(text string) string {
	if a.Item == nil {
		return text
	}
	return text + "\n(asked while working on " + a.Item.Key + ")"
}

// quoteForeignParents adds to each reply the start of the message that it answers, unless the agent's own loop (its
// session on the board) sent that message. An inbox also has the replies to ended sessions of the same name, and a
// model must not take a "yes" to one of those for the answer to its own question.
func (a *Agent) quoteForeignParents(ctx context.Context, rows []*wirepb.ProjectRow, loop string) error {
	return concurrent.Each(len(rows), a.atOnce(), func(i int) error {
		row := rows[i]
		if row.Message.Parent == 0 {
			return nil
		}
		cited, _, err := a.board().ResolveCitation(ctx, &wirepb.CitationQuery{Sequence: row.Message.Parent, Raw: true}, client.ReadOptions{})
		if err != nil {
			return err
		}
		parent := cited.GetRow().GetMessage()
		sentByOwnLoop := loop != "" && parent.GetLoop() == loop
		// A worker runs one agent after another in the same loop. So for a worker's agent, a message that was
		// sent during the work on an item may come from an earlier agent.
		mayBeOfEarlierAgent := a.Item != nil && parent.GetFromItem() != nil
		if sentByOwnLoop && !mayBeOfEarlierAgent {
			return nil
		}
		whose := ""
		switch {
		case parent.GetFromItem() != nil:
			whose = ", which was sent during the work on " + parent.FromItem.Key
		case loop != "":
			whose = ", which this session did not send"
		}
		rows[i] = proto.CloneOf(row)
		rows[i].Message.Content = fmt.Sprintf("(This answers %q%s.)\n%s", preview(parent.GetContent()), whose, row.Message.Content)
		return nil
	})
}
