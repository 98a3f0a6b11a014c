package httpapi

import "raftboard/client/jsonform"

func scopeRoutes() group {
	return group{name: "scope", about: "Credentials that confine a job to the keys of its group, and end with its lease.", routes: []route{
		{method: "POST", path: onBoard + "/claims/{lease}/credential", id: "createJobCredential",
			summary: "Make a token for the job of your lease; a repeat makes another, up to 16",
			handler: handle(createJobCredential), answer: "token keys:[string]"},
		{method: "POST", path: onBoard + "/scope/check", id: "checkScope", summary: "Check a worker's scope before its first claim",
			handler: handle(checkScope), answer: "outcome"},
	}}
}

type jobScope struct {
	Pattern string   `json:"pattern" required:"true" doc:"The worker's pattern, such as jobs/*/**. A job's group is its key's segment at the first whole *."`
	Scope   []string `json:"scope" doc:"Up to 16 patterns that a job reaches beside its own group, such as findings/{group}/**."`
}

func createJobCredential(q *request, in *struct {
	onClaim
	jobScope
}) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	q.w.Header().Set("Cache-Control", "no-store")
	made, err := q.board.AttachLoop(h.Loop).JobCredential(q.ctx, h.Ref(), in.Pattern, in.Scope...)
	return jsonform.Obj("token", made.Token, "keys", made.Keys), err
}

func checkScope(q *request, in *struct{ jobScope }) (jsonform.Object, error) {
	return jsonform.Obj("outcome", "ok"), q.board.CheckScope(q.ctx, in.Pattern, in.Scope...)
}
