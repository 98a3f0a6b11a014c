package httpapi

import (
	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

const ruleShape = `pattern paused:bool max_running?:int rate?:Rate open:bool running:int recent_grants?:int holds_back? author reason? warning?
	version?:int changed_at?:time counts?:Counts fair?:bool budgets?:[QueueBudget] shared_budgets?:[SharedBudget]
	each?:EachLimits group? each_of? has_budget?:bool own?:[string]`

func listRules(q *request, in *struct {
	reading
	Pattern string `query:"pattern" doc:"Only the rules that overlap this pattern."`
}) (jsonform.Object, error) {
	got, read, err := q.board.Rules(q.ctx, in.Pattern, q.readOptions(in.reading))
	answer := jsonform.Rules(read.Rev, got.GetRules())
	answer.AddSet("versioned", got.GetVersioned())
	return answer, err
}

func listGroups(q *request, in *struct {
	reading
	Pattern string `query:"pattern" required:"true" doc:"The pattern of a rule with limits for each group."`
	Spent   bool   `query:"spent" doc:"Only the groups that have spent a budget."`
	Waiting bool   `query:"waiting" doc:"Only the groups whose ready items wait for a spent budget without a window, or with one of an hour or more. Together with spent, any window counts. total counts those of all pages."`
	After   string `query:"after" doc:"The next of the page before."`
	Limit   uint32 `query:"limit" doc:"At most 1000; 100 by default."`
}) (jsonform.Object, error) {
	query := &wirepb.GroupsQuery{After: in.After, Limit: in.Limit, Spent: in.Spent, Waiting: in.Waiting}
	page, read, err := q.board.GroupsPage(q.ctx, in.Pattern, query, q.readOptions(in.reading))
	return jsonform.Groups(read.Rev, page), err
}

func getGroup(q *request, in *struct {
	reading
	Group   string `path:"group"`
	Pattern string `query:"pattern" required:"true" doc:"The pattern of a rule with limits for each group."`
}) (jsonform.Object, error) {
	row, read, err := q.board.Group(q.ctx, in.Pattern, in.Group, q.readOptions(in.reading))
	return jsonform.Group(read.Rev, row), err
}

func setRule(q *request, in *struct {
	Pattern    string  `json:"pattern" required:"true" doc:"The items of the rule. A member that is absent stays as it is."`
	Paused     *bool   `json:"paused" doc:"Grant nothing. Held items finish."`
	MaxRunning *uint32 `json:"max_running" doc:"How many items may be held at once. 0 removes the limit."`
	Rate       *struct {
		Count uint32 `json:"count" required:"true" doc:"0 removes the limit."`
		Per   int64  `json:"per_ms"`
	} `json:"rate" doc:"At most count grants within any per_ms."`
	Budget *string `json:"budget" doc:"Grant nothing once jobs have reported so much of a count, as in usd=50,tokens=90000/m. Other budgets stay, and usd=none removes one with its sum. usd=none,usd=50/d changes a window and keeps the sum."`
	PerJob *string `json:"per_job" doc:"What one item is expected to cost, as in usd=1. The budgets of that name reserve it for each running item, and charge it for a crash or a time limit without a report. usd=none removes it."`
	Fair   *bool   `json:"fair" doc:"Groups take turns. A group is the first key segment after the pattern's fixed prefix."`
	Open   *bool   `json:"open" doc:"More items are coming, so workers keep waiting. false finishes the queue."`
	Reason string  `json:"reason" doc:"Why the rule is changed."`

	Each    bool    `json:"each" doc:"max_running, rate, budget, per_job and reset are about each group apart, and the groups take turns. A group is the key segment at the pattern's first star, which must be a whole segment."`
	Group   *string `json:"group" doc:"With each: change these settings only for this group. if_version is then the group's."`
	Inherit bool    `json:"inherit" doc:"With group: it has the default limits again, before the other changes."`

	Reset     *string `json:"reset" doc:"The budgets whose sums begin again at 0, by name and window, as in usd,tokens/m. It applies after the other changes."`
	IfVersion *uint64 `json:"if_version" doc:"Change nothing unless the rule has this version, or with 0 unless the pattern has no rule. Grants and spending do not change a version."`
}) (jsonform.Object, error) {
	op := &boardpb.QueueSet{Pattern: in.Pattern, Paused: in.Paused, MaxRunning: in.MaxRunning, Open: in.Open, Fair: in.Fair, Reason: in.Reason,
		IfVersion: in.IfVersion, Each: in.Each, Inherit: in.Inherit}
	if in.Group != nil {
		op.Group = *in.Group
		if op.Group == "" { // it must not stand for all groups
			return nil, badRequest("group", "give the name of a group, such as acme", "the name is empty")
		}
	}
	if in.Budget != nil {
		var err error
		if op.Budgets, err = budgettext.Parse(*in.Budget); err != nil {
			return nil, badRequest("budget", "put commas between several budgets", "%v", err)
		}
	}
	if in.PerJob != nil {
		var err error
		if op.PerJob, err = budgettext.ParsePerJob(*in.PerJob); err != nil {
			return nil, badRequest(budgettext.FieldPerJob, "put commas between several estimates", "%v", err)
		}
	}
	if in.Reset != nil {
		var err error
		if op.ResetBudgets, err = budgettext.ParseResets(*in.Reset); err != nil {
			return nil, badRequest(budgettext.FieldReset, "put commas between several budgets", "%v", err)
		}
	}
	if in.Rate != nil {
		op.Rate = &boardpb.Rate{Count: in.Rate.Count, PerMs: in.Rate.Per}
	}
	res, err := q.board.SetQueue(q.ctx, op)
	if _, err := written(res, err); err != nil {
		return nil, err
	}
	got, _, err := q.board.Rules(inprocess.Patient(q.ctx), op.PatternOfChange(), client.ReadOptions{})
	if err != nil { // only the read failed, and the rule is set, so the answer is still ok
		return jsonform.Obj("outcome", "ok", "changed", res.GetTally().GetChanged()), nil
	}
	return jsonform.QueueSet(res, got.Rules), nil
}
