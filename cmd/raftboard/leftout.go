package main

import (
	"context"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// mentionLeftOut says what else the board holds, after a command that shows all of its keys.
// It is only a remark, so it skips whatever the caller cannot read.
func (a *app) mentionLeftOut(ctx context.Context, b *client.Board, pattern string) {
	if pattern != "" && pattern != "**" {
		return
	}
	described, _, err := b.Describe(ctx, a.reading())
	if err != nil {
		return
	}
	head := described.GetHead()
	if n := head.GetFiles().GetCount(); n > 0 {
		a.suggest("shared files are left out (the board has %d): raftboard files view", n)
	}
	if answer, _, _ := b.Phases(ctx, "", 1, a.reading()); len(answer.GetPhases()) > 0 {
		a.suggest("phases are left out: raftboard phase list")
	}
	messages := &wirepb.EventsQuery{Kinds: []boardpb.Kind{boardpb.Kind_KIND_MESSAGE}, Limit: 1,
		AfterRev: max(head.GetTrimmedChangeRev(), head.GetCompactedRev()), AfterWholeRev: true}
	if answer, _, _ := b.Events(ctx, messages, a.reading()); len(answer.GetEvents()) > 0 {
		a.suggest("messages are left out: raftboard transcript show")
	}
}
