package httpapi

import (
	"context"
	"encoding/json"
	"errors"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

func boardAdminRoutes() group {
	limits := ""
	for _, limit := range jsonform.Limits() {
		limits += limit.Name + ":int "
	}
	for _, limit := range jsonform.OptionalLimits() {
		limits += limit.Name + "?:int "
	}
	return group{name: "boards", about: "Boards as a whole. Every change takes the role operator.", routes: []route{
		{method: "GET", path: "/v1/boards", id: "listBoards", summary: "List the boards",
			handler: handle(listBoards), answer: "boards:[BoardRow]"},
		{method: "POST", path: "/v1/boards", id: "createBoard", summary: "Create a board; without namespaces it gets the default ones",
			handler: handle(createBoard), answer: "Result"},
		{method: "GET", path: onBoard, id: "getBoard", summary: "Describe a board",
			handler: handle(getBoard), answer: `board rev:int incarnation bytes:int compacted_rev:int settings_version:int execution?
				execution_rev?:int closed_rev?:int created_at?:time digest? room?:Room disk_room?:DiskRoom backlogs?:[Backlog] ...Settings`},
		{method: "DELETE", path: onBoard, id: "deleteBoard", summary: "Delete a board and all that it holds",
			handler: handle(deleteBoard), answer: "Result"},
		{method: "GET", path: onBoard + "/settings", id: "getSettings", summary: "Get the limits and namespaces, in the form that PUT takes",
			handler: handle(getSettings), answer: "...Settings settings_version:int"},
		{method: "PUT", path: onBoard + "/settings", id: "replaceSettings", summary: "Replace the limits and namespaces; a limit that is left out stays as it is, and 0 is its default",
			handler: handle(replaceSettings), answer: "Result"},
		{method: "POST", path: onBoard + "/namespaces", id: "addNamespace", summary: "Add one namespace, and keep the others",
			handler: handle(addNamespace), answer: "pattern mode added:bool removed?:[string]"},
		{method: "POST", path: onBoard + "/close", id: "closeBoard", summary: "Make a board read-only for good",
			handler: handle(closeBoard), answer: "Result"},
		{method: "POST", path: onBoard + "/compact", id: "compactBoard", summary: "Discard the history and events before a revision",
			handler: handle(compactBoard), answer: "Result"},
		{method: "POST", path: onBoard + "/fork", id: "forkBoard", summary: "Copy a board to a new one",
			handler: handle(forkBoard), answer: "...Result warning?"},
	}, shapes: shapes{
		"Settings": limits + "keep_logs?:bool members?:[string] without?:[string] namespaces:[Namespace]",
		"Namespace": `pattern mode writer? purpose? lease_ms?:int max_value_bytes?:int max_attempts?:int keep_done?:int keep_done_ms?:int
			keep_ms?:int keep_results?:bool unique?:bool one_line?:bool counts?:Counts`,
		"BoardRow": "board rev:int keys:int bytes:int oldest_rev:int oldest_why? incarnation? implicit?:bool closed_rev?:int memory_bytes?:int",
		"Room":     "board_bytes:int budget_bytes?:int item_bytes:int",
		"DiskRoom": "disk_bytes:int memory_bytes:int large_value_bytes:int reference_bytes:int",
		"Backlog":  "id offset:int total:int",
	}}
}

func listBoards(q *request, _ *struct{}) (jsonform.Object, error) {
	got, err := q.caller.Client.Boards(q.ctx)
	return jsonform.Boards(got.GetBoards()), err
}

func parseSettings(schema *jsonform.Schema) (*boardpb.BoardSettings, error) {
	settings, err := schema.Settings()
	if err != nil {
		return nil, badRequest("body", "GET /v1/boards/default/settings shows the form", "%.200v", err)
	}
	return settings, nil
}

func createBoard(q *request, in *struct {
	Board string `json:"board" required:"true" doc:"The name of the new board."`
	jsonform.Schema
}) (jsonform.Object, error) {
	settings, err := parseSettings(&in.Schema)
	if err != nil {
		return nil, err
	}
	return written(q.caller.Client.CreateBoard(q.ctx, in.Board, settings))
}

func getBoard(q *request, in *reading) (jsonform.Object, error) {
	got, _, err := q.board.Describe(q.ctx, q.readOptions(*in))
	if err != nil {
		return nil, err
	}
	return jsonform.Description(q.board.Name(), got), nil
}

func getSettings(q *request, in *reading) (jsonform.Object, error) {
	got, _, err := q.board.Describe(q.ctx, q.readOptions(*in))
	if err != nil {
		return nil, err
	}
	answer := jsonform.Settings(jsonform.EffectiveSettings(got.GetHead().GetSettings()), nil)
	// The default board gets version 1 at its first use. A 0 would make the caller's PUT unconditional.
	answer.Add("settings_version", max(1, got.GetHead().GetSettingsVersion()))
	return answer, nil
}

// administer sends a command about the request's board. Such commands carry no incarnation, so a
// read checks the one that the request demands. It lets a missing board pass, since the request may
// repeat a deletion.
func (q *request) administer(send func(ctx context.Context, board string) (*boardpb.Result, error)) (jsonform.Object, error) {
	if demanded := q.board.Incarnation(); demanded != "" {
		_, _, err := q.caller.Client.BoardOf(q.board.Name(), demanded).Describe(q.ctx, client.ReadOptions{})
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return nil, err
		}
	}
	return written(send(q.ctx, q.board.Name()))
}

func replaceSettings(q *request, in *struct {
	Version uint64 `json:"settings_version" required:"true" doc:"The version that GET gave, or 0 to overwrite any."`
	jsonform.Schema
}) (jsonform.Object, error) {
	settings, err := parseSettings(&in.Schema)
	if err != nil {
		return nil, err
	}
	if err := q.keepOmittedLimits(settings); err != nil {
		return nil, err
	}
	return q.administer(func(ctx context.Context, board string) (*boardpb.Result, error) {
		return q.caller.Client.SetBoard(ctx, board, settings, in.Version)
	})
}

// keepOmittedLimits gives the limits that the request leaves out their present values. A default may be lower, and would drop history.
func (q *request) keepOmittedLimits(settings *boardpb.BoardSettings) error {
	got, _, err := q.board.Describe(inprocess.Patient(q.r.Context()), client.ReadOptions{})
	if err != nil {
		return err
	}
	var sent map[string]json.RawMessage
	if err := json.Unmarshal(q.body, &sent); err != nil {
		return err
	}
	present := jsonform.EffectiveSettings(got.GetHead().GetSettings())
	for _, limit := range jsonform.Limits() {
		isOmitted := sent[limit.Name] == nil || string(sent[limit.Name]) == "null"
		if value := limit.Get(present); isOmitted && value != limit.Default {
			limit.Set(settings, value)
		}
	}
	return nil
}

func closeBoard(q *request, _ *struct{}) (jsonform.Object, error) {
	return q.administer(q.caller.Client.CloseBoard)
}

func deleteBoard(q *request, _ *struct{}) (jsonform.Object, error) {
	return q.administer(q.caller.Client.DeleteBoard)
}

func compactBoard(q *request, in *struct {
	BeforeRev uint64 `json:"before_rev" required:"true" doc:"The oldest revision to keep."`
}) (jsonform.Object, error) {
	return q.administer(func(ctx context.Context, board string) (*boardpb.Result, error) {
		return q.caller.Client.CompactBoard(ctx, board, in.BeforeRev)
	})
}

func forkBoard(q *request, in *struct {
	To    string `json:"to" required:"true" doc:"The name of the new board."`
	AtRev uint64 `json:"at_rev" doc:"Copy the board as it was right after this revision. The default is now."`
}) (jsonform.Object, error) {
	o, err := q.administer(func(ctx context.Context, board string) (*boardpb.Result, error) {
		return q.caller.Client.ForkBoard(ctx, board, in.To, in.AtRev)
	})
	if err == nil {
		list, _, _ := q.caller.Client.BoardOf(in.To, "").Triggers(q.ctx, client.ReadOptions{}) // the fork stands even without an answer
		o.AddSet("warning", queuetext.PausedTriggers(list.GetTriggers()))
	}
	return o, err
}
