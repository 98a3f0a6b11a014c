package httpapi

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/jsonform"
)

func triggerRoutes() group {
	return group{name: "triggers", about: "Posting one item for each matching event.", routes: []route{
		{method: "GET", path: onBoard + "/triggers", id: "listTriggers", summary: "List the triggers",
			handler: handle(listTriggers), answer: "rev:int triggers:[Trigger]"},
		{method: "POST", path: onBoard + "/triggers", id: "addTrigger", summary: "Add a trigger",
			handler: handle(addTrigger), answer: "TriggerChange"},
		{method: "DELETE", path: onBoard + "/triggers/{name}", id: "removeTrigger", summary: "Remove a trigger, and keep its items",
			handler: handle(removeTrigger), answer: "TriggerChange"},
	}, shapes: shapes{
		"Trigger": "name on event post items max_depth:int author time:time posted:int waiting:int existing?:bool catching_up?:bool removed?:bool " +
			"stalled_for_ms?:int cause? reason? stalled_since?:time warning?",
		"TriggerChange": "outcome rev:int name items changed:bool replayed?:bool warning?",
	}}
}

func listTriggers(q *request, in *reading) (jsonform.Object, error) {
	got, read, err := q.board.Triggers(q.ctx, q.readOptions(*in))
	return jsonform.Triggers(read.Rev, got.GetTriggers()), err
}

func addTrigger(q *request, in *struct {
	Name     string `json:"name" required:"true" doc:"Adding the same trigger again changes nothing."`
	On       string `json:"on" required:"true" doc:"A pattern of keys. For the event question, it matches the name of the agent that asks."`
	Post     string `json:"post" required:"true" doc:"What the keys of the items begin with, such as claims/verify/."`
	Event    string `json:"event" enum:"write done parked invalidated question stalled" doc:"The default is write."`
	Existing bool   `json:"existing" doc:"Also post an item for what is there already."`
	MaxDepth uint32 `json:"max_depth" doc:"Park an item that more triggers in a row have led to. The default is 8. Adding a trigger again can change it."`
	Stalled  int64  `json:"stalled_for_ms" doc:"For the event stalled: how long the pattern may have work but no completion. The default is 15 minutes."`
}) (jsonform.Object, error) {
	res, err := q.board.AddTrigger(q.ctx, &boardpb.TriggerAdd{Name: in.Name, On: in.On, Post: in.Post, Event: jsonform.TriggerEvent(in.Event),
		Existing: in.Existing, MaxDepth: in.MaxDepth, StalledForMs: in.Stalled})
	if err != nil {
		return nil, err
	}
	o := jsonform.TriggerChanged(in.Name, res)
	warning, _ := q.board.TriggerWarning(q.ctx, in.Name) // the trigger is added, so an error would mislead
	o.AddSet("warning", warning)
	return o, nil
}

func removeTrigger(q *request, in *struct {
	Name string `path:"name"`
}) (jsonform.Object, error) {
	res, err := q.board.RemoveTrigger(q.ctx, in.Name)
	return jsonform.TriggerChanged(in.Name, res), err
}
