package httpapi

import (
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

func triggerRoutes() group {
	return group{name: "triggers", about: "Posting one item for each matching event, or for each time of a schedule.", routes: []route{
		{method: "GET", path: onBoard + "/triggers", id: "listTriggers", summary: "List the triggers",
			handler: handle(listTriggers), answer: "rev:int triggers:[Trigger]"},
		{method: "POST", path: onBoard + "/triggers", id: "addTrigger", summary: "Add a trigger or a schedule",
			handler: handle(addTrigger), answer: "TriggerChange"},
		{method: "DELETE", path: onBoard + "/triggers/{name}", id: "removeTrigger", summary: "Remove a trigger, and keep its items",
			handler: handle(removeTrigger), answer: "TriggerChange"},
		{method: "POST", path: onBoard + "/triggers/{name}/pause", id: "pauseSchedule", summary: "Stop a schedule from posting",
			handler: handle(switchSchedule(true)), answer: "TriggerChange"},
		{method: "POST", path: onBoard + "/triggers/{name}/resume", id: "resumeSchedule", summary: "Let a schedule post again, from its next time on",
			handler: handle(switchSchedule(false)), answer: "TriggerChange"},
	}, shapes: shapes{
		"Trigger": "name on event post items max_depth:int author time:time posted:int waiting:int existing?:bool catching_up?:bool removed?:bool " +
			"stalled_for_ms?:int cause? reason? stalled_since?:time warning? " +
			"cron? tz? every_ms?:int value?:any next?:[string] paused?:bool paused_by? version?:int last_item? held_up? held_up_since?:time",
		"TriggerChange": "outcome rev:int name items changed:bool replayed?:bool next?:[string] paused?:bool paused_by? warning?",
	}}
}

func listTriggers(q *request, in *reading) (jsonform.Object, error) {
	got, read, err := q.board.Triggers(q.ctx, q.readOptions(*in))
	return jsonform.Triggers(read.Rev, got.GetTriggers()), err
}

func addTrigger(q *request, in *struct {
	Name     string `json:"name" required:"true" doc:"Adding the same trigger again changes nothing."`
	On       string `json:"on" doc:"A pattern of keys, which every trigger but a schedule needs. For the event question, it matches the name of the agent that asks."`
	Post     string `json:"post" required:"true" doc:"What the keys of the items begin with, such as claims/verify/."`
	Event    string `json:"event" enum:"write done parked invalidated question stalled schedule" doc:"The default is write, or schedule with cron or every_ms."`
	Existing bool   `json:"existing" doc:"Also post an item for what is there already."`
	MaxDepth uint32 `json:"max_depth" doc:"Park an item that more triggers in a row have led to. The default is 8. Adding a trigger again can change it."`
	Stalled  int64  `json:"stalled_for_ms" doc:"For the event stalled: how long the pattern may have work but no completion. The default is 15 minutes."`

	Cron    string       `json:"cron" doc:"Makes it a schedule: the minute, hour, day, month and weekday, such as 0 22 * * *. Adding it again changes its times, and keeps what you leave out."`
	Tz      string       `json:"tz" doc:"The time zone of cron, such as Europe/Oslo. A new schedule has UTC by default."`
	EveryMs int64        `json:"every_ms" doc:"Makes it a schedule that is due at each multiple of this interval, which must be whole seconds."`
	Value   jsonform.Raw `json:"value" doc:"For a schedule: any JSON value, which each item's input has as value."`
	Paused  *bool        `json:"paused" doc:"For a schedule: post nothing until it is resumed. Without it, a schedule that exists stays paused or running."`
}) (jsonform.Object, error) {
	op := &boardpb.TriggerAdd{Name: in.Name, On: in.On, Post: in.Post, Event: jsonform.TriggerEvent(in.Event),
		Existing: in.Existing, MaxDepth: in.MaxDepth, StalledForMs: in.Stalled}
	// The trigger is a schedule if the request sets any of a schedule's fields.
	if s := (&boardpb.Schedule{Cron: in.Cron, Tz: in.Tz, EveryMs: in.EveryMs, Value: in.Value, Paused: in.Paused}); proto.Size(s) > 0 {
		op.Schedule = s
	}
	res, err := q.board.AddTrigger(q.ctx, op)
	return q.triggerAnswer(in.Name, res, err)
}

// triggerAnswer makes the answer to adding, pausing or resuming a trigger. It reads the triggers to show the new state.
func (q *request) triggerAnswer(name string, res *boardpb.Result, err error) (jsonform.Object, error) {
	if err != nil {
		return nil, err
	}
	list, _, _ := q.board.Triggers(q.ctx, client.ReadOptions{}) // the change is made, so a failed read must not fail the request
	return jsonform.TriggerAdded(name, res, list.GetTriggers()), nil
}

type namedTrigger struct {
	Name string `path:"name"`
}

type scheduleToSwitch struct {
	Name      string  `path:"name"`
	IfVersion *uint64 `json:"if_version" doc:"Change nothing unless the schedule has this version. Posting an item does not change it."`
}

// switchSchedule returns the handler that pauses a schedule, or the one that resumes it.
func switchSchedule(paused bool) func(*request, *scheduleToSwitch) (jsonform.Object, error) {
	return func(q *request, in *scheduleToSwitch) (jsonform.Object, error) {
		res, err := q.board.AddTrigger(q.ctx, &boardpb.TriggerAdd{Name: in.Name, Schedule: &boardpb.Schedule{Paused: &paused}, IfVersion: in.IfVersion})
		return q.triggerAnswer(in.Name, res, err)
	}
}

func removeTrigger(q *request, in *namedTrigger) (jsonform.Object, error) {
	res, err := q.board.RemoveTrigger(q.ctx, in.Name)
	return jsonform.TriggerChanged(in.Name, res), err
}
