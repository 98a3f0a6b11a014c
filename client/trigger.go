package client

import (
	"context"

	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// AddTrigger makes the board post one item for each event that matches. Result.Key is the pattern of those items, for
// [Board.Work]. Adding the same trigger again changes nothing, and a different trigger with that name is ErrExists.
// Adding it again with a MaxDepth or StalledForMs other than 0 replaces that setting. [Board.TriggerWarning] finds
// triggers that fire each other in a circle.
//
//	added, err := board.AddTrigger(ctx, &boardpb.TriggerAdd{Name: "verify", On: "findings/**", Post: "claims/verify/"})
//
// With a Schedule in place of On, the board posts one item for each due time. Adding it again changes its times. Its zone,
// its value and a pause stay unless you give them. [Board.Triggers] tells its next times.
//
//	daily := &boardpb.Schedule{Cron: "0 9 * * *", Tz: "Europe/Oslo"}
//	added, err := board.AddTrigger(ctx, &boardpb.TriggerAdd{Name: "report", Post: "claims/report/", Schedule: daily})
//
// The caller must be an orchestrator or an operator.
func (w writes) AddTrigger(ctx context.Context, op *boardpb.TriggerAdd) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: op}})
}

// PauseSchedule stops a schedule from posting. Its items stay.
func (w writes) PauseSchedule(ctx context.Context, name string) (*boardpb.Result, error) {
	return w.AddTrigger(ctx, &boardpb.TriggerAdd{Name: name, Schedule: &boardpb.Schedule{Paused: new(true)}})
}

// ResumeSchedule lets a schedule post again, from its next time on. The schedules of a forked or restored board begin paused.
func (w writes) ResumeSchedule(ctx context.Context, name string) (*boardpb.Result, error) {
	return w.AddTrigger(ctx, &boardpb.TriggerAdd{Name: name, Schedule: &boardpb.Schedule{Paused: new(false)}})
}

// RemoveTrigger ends a trigger. Its items stay.
func (w writes) RemoveTrigger(ctx context.Context, name string) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_TriggerRemove{TriggerRemove: &boardpb.TriggerRemove{Name: name}}})
}

// Triggers lists the triggers by name. If a trigger's Stall has a Cause, the items of the trigger's pattern are stalled.
func (b *Board) Triggers(ctx context.Context, opts ReadOptions) (*wirepb.TriggersAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Triggers{Triggers: &wirepb.TriggersQuery{}}})
	return resp.GetTriggers(), at, err
}

// TriggerWarning returns a warning about a trigger, or "". It warns if the trigger's items fire it again, directly or through other
// triggers, if a queue rule can hold up the items with which it reports stalls, or if it is a paused schedule. It cannot know what
// the jobs of the trigger's items will write.
func (b *Board) TriggerWarning(ctx context.Context, name string) (string, error) {
	list, _, err := b.Triggers(ctx, ReadOptions{})
	return queuetext.TriggerWarning(list.GetTriggers(), name), err
}

// Depth is how many triggers in a row led to the item. It is 0 for ordinary work.
func (l *Lease) Depth() int { return int(l.claimed.GetDepth()) }

// The keys under which a context names an item: underItemKey for UnderItem, and jobKey for InJob.
type (
	underItemKey struct{}
	jobKey       struct{}
)

// underItem is the item that a context names. Without a board, it holds for every board.
type underItem struct {
	key   string
	board *Board
	lease *Lease // if this process holds it
}

// UnderItem says that the writes made with ctx belong to the work on an item, so that a circle of triggers ends. The
// context of a [Lease] says so already.
func UnderItem(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, underItemKey{}, underItem{key: key})
}

// InJob says that the calls made with ctx come from the job of an item. A wait for a queue then does not wait for that item, and
// whoever posted the item may cancel what the job enqueues. The context of a [Lease] says so already.
func InJob(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, jobKey{}, underItem{key: key})
}

// namesItsJob tells whether the board must know which job sends a command. It uses that to note the parent of a
// posted item, to count the rounds of a review, and to leave a job's own writes out of its view.
func namesItsJob(cmd *boardpb.Command) bool {
	switch cmd.Op.(type) {
	case *boardpb.Command_Enqueue, *boardpb.Command_RetryItems, *boardpb.Command_Reopen, *boardpb.Command_Unpark,
		*boardpb.Command_Set, *boardpb.Command_Append, *boardpb.Command_Txn:
		return true
	}
	return false
}

// itemIn is the item of this board that ctx has under jobKey or underItemKey, or "".
func (b *Board) itemIn(ctx context.Context, kind any) string {
	item, _ := ctx.Value(kind).(underItem)
	if item.board == nil || b.isSameBoard(item.board) {
		return item.key
	}
	return ""
}

// isSameBoard compares two handles. While b has had no answer, it has only its name to go by.
func (b *Board) isSameBoard(other *Board) bool {
	return other.name == b.name && (b.Incarnation() == "" || b.Incarnation() == other.Incarnation())
}

// underLeases returns the context of a job that holds these leases. If the job's writes fire a trigger, the new item's depth is counted
// from the lease with the least Depth. The board does the same for a loop (a session) that holds several leases.
func underLeases(ctx context.Context, leases ...*Lease) context.Context {
	shallowest := leases[0]
	for _, l := range leases {
		if l.Depth() < shallowest.Depth() {
			shallowest = l
		}
	}
	// A single lease names the job, unless its version is 0. Such a key has no value, and only serves as a lock.
	if len(leases) == 1 && shallowest.claimed.GetVersion() > 0 {
		ctx = context.WithValue(ctx, jobKey{}, underItem{shallowest.Key(), shallowest.loop.b, shallowest})
	} else if len(leases) > 1 {
		ctx = context.WithValue(ctx, batchKey{}, true)
	}
	if shallowest.Depth() == 0 {
		return ctx
	}
	return context.WithValue(ctx, underItemKey{}, underItem{key: shallowest.Key(), board: shallowest.loop.b})
}

// itemBehind returns the item that ctx carries from UnderItem, if the board needs it to track the depth of triggers. It does for a
// command that can fire a trigger or make an item run, and that carries no lease. Otherwise itemBehind returns "".
func (b *Board) itemBehind(ctx context.Context, cmd *boardpb.Command) string {
	switch cmd.Op.(type) {
	case *boardpb.Command_Set, *boardpb.Command_Append, *boardpb.Command_Txn, *boardpb.Command_Enqueue, *boardpb.Command_Invalidate,
		*boardpb.Command_Post, *boardpb.Command_EditItems, *boardpb.Command_RetryItems, *boardpb.Command_Reopen, *boardpb.Command_Unpark:
		return b.itemIn(ctx, underItemKey{})
	}
	return ""
}
