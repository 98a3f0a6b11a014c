package data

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
	described, _, err := b.Describe(ctx, a.remote.Reading())
	if err != nil {
		return
	}
	head := described.GetHead()
	if n := head.GetFiles().GetCount(); n > 0 {
		a.console.Suggest("shared files are left out (the board has $count): {files-view}", n)
	}
	const fromStart, limit = "", 1
	if answer, _, _ := b.Phases(ctx, fromStart, limit, a.remote.Reading()); len(answer.GetPhases()) > 0 {
		a.console.Suggest("phases are left out: {phase-list}")
	}
	// Look for one message among the events that the board still keeps.
	messages := &wirepb.EventsQuery{Kinds: []boardpb.Kind{boardpb.Kind_KIND_MESSAGE}, Limit: 1,
		AfterRev: max(head.GetTrimmedChangeRev(), head.GetCompactedRev()), AfterWholeRev: true}
	if answer, _, _ := b.Events(ctx, messages, a.remote.Reading()); len(answer.GetEvents()) > 0 {
		a.console.Suggest("messages are left out: {transcript-show}")
	}
}
