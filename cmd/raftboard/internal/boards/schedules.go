package boards

import (
	"context"

	"raftboard/client"
	"raftboard/client/queuetext"
)

// notePausedSchedules tells the user that a fork or a restore has left the board's schedules paused. It
// ignores errors, because the fork or restore itself has succeeded.
func (a *app) notePausedSchedules(ctx context.Context, board string) {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return
	}
	list, _, _ := c.Board(board).Triggers(ctx, client.ReadOptions{})
	if paused := queuetext.PausedTriggers(list.GetTriggers()); paused != "" {
		a.console.Warn("note: on board %s, %s: %s", board, paused, a.console.Hint("{trigger-resume NAME $board}", board))
	}
}
