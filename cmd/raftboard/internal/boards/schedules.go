package boards

import (
	"context"

	"raftboard/client"
	"raftboard/internal/format/triggertext"
)

// notePausedSchedules follows a fork or a restore. That has succeeded, so an error here would mislead.
func (a *app) notePausedSchedules(ctx context.Context, board string) {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return
	}
	list, _, _ := c.Board(board).Triggers(ctx, client.ReadOptions{})
	if paused := triggertext.Paused(list.GetTriggers()); paused != "" {
		a.console.Warn("note: on board %s, %s: %s", board, paused, a.console.Hint("{trigger-resume NAME $board}", board))
	}
}
