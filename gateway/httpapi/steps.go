package httpapi

import (
	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	wirepb "raftboard/transport/pb"
)

func stepRoutes() group {
	const page = "key steps:[JobStep] next?"
	return group{name: "steps", about: "The results of a job's steps, from which a later attempt resumes.", routes: []route{
		{method: "GET", path: onBoard + "/claims/{lease}/steps", id: "getClaimSteps", summary: "Read the stored steps of your item; 409 if the lease has ended",
			handler: handle(getClaimSteps), answer: page},
		{method: "POST", path: onBoard + "/claims/{lease}/steps", id: "storeSteps", summary: "Store and forget steps of your item in one commit",
			handler: handle(storeSteps), answer: "Result"},
		{method: "GET", path: onBoard + "/steps/{key...}", id: "getSteps", summary: "Read the stored steps of any item",
			handler: handle(getSteps), answer: page},
	}, shapes: shapes{"JobStep": "name bytes:int generation:int author time:time value?:any"}}
}

type stepSelection struct {
	Names  []string `query:"name" doc:"Only these steps, up to 256. The answer leaves out those that are not stored."`
	Prefix string   `query:"prefix" doc:"Only the steps whose names begin with this."`
	After  string   `query:"after" doc:"The value of next on the previous page. Steps come in the order of their names."`
	Limit  uint32   `query:"limit" doc:"The default and the most is 1,000. A page also ends at 1 MiB."`
	Values *bool    `query:"values" doc:"With false, the steps come without their values."`
}

// read returns a page of an item's steps. Unless generation is 0, the lease of that generation must still be held.
func (in stepSelection) read(q *request, key string, generation uint64) (jsonform.Object, error) {
	page, _, err := q.board.Steps(q.ctx, &wirepb.StepsQuery{Key: key, Generation: generation, Names: in.Names, Prefix: in.Prefix,
		After: in.After, Limit: in.Limit, WithoutValues: isFalse(in.Values)}, client.ReadOptions{})
	return jsonform.Steps(key, page), err
}

func getSteps(q *request, in *struct {
	Key string `path:"key" doc:"The item."`
	stepSelection
}) (jsonform.Object, error) {
	const anyGeneration = 0
	return in.read(q, in.Key, anyGeneration)
}

func getClaimSteps(q *request, in *struct {
	onClaim
	stepSelection
}) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	return in.read(q, h.Key, h.Generation)
}

// stepChanges stores and forgets steps of one item.
type stepChanges struct {
	Steps []struct {
		Name  string       `json:"name" required:"true" doc:"Up to 256 bytes, without control characters."`
		Value jsonform.Raw `json:"value" required:"true" doc:"It replaces an earlier value."`
	} `json:"steps" doc:"Their values may have 1 MiB together."`
	Forget   []string `json:"forget" doc:"The names of steps to drop. A request has at most 256 names in all."`
	Repeated string   `json:"repeated" doc:"The name of a step that the job has used again after it had returned. The item's result then carries a warning. It needs no steps."`

	Counts countsByName `json:"counts" doc:"Totals of this attempt, as in a report. They are stored with the steps, so that no crash keeps a step without its cost."`
	risingNames
}

func (in *stepChanges) op(h lease.Handle) *boardpb.StoreSteps {
	op := &boardpb.StoreSteps{Key: h.Key, Generation: h.Generation, Repeated: in.Repeated}
	for _, step := range in.Steps {
		op.Steps = append(op.Steps, &boardpb.StepValue{Name: step.Name, Value: step.Value})
	}
	// A step without a value tells the board to forget that step.
	for _, name := range in.Forget {
		op.Steps = append(op.Steps, &boardpb.StepValue{Name: name})
	}
	return op
}

func storeSteps(q *request, in *struct {
	onClaim
	stepChanges
}) (jsonform.Object, error) {
	totals, err := parseCounts(in.Counts, in.Rising)
	if err != nil {
		return nil, err
	}
	return in.write(q, nil, func(who lease.Caller, h lease.Handle) (*boardpb.Result, error) {
		return q.loops.Do(q.ctx, who, h, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: in.op(h)}, WithReport: attemptinfo.CountsReport(h.Ref(), totals)})
	})
}
