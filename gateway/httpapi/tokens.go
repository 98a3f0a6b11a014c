package httpapi

import (
	"cmp"
	"errors"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

func tokenRoutes() group {
	return group{name: "tokens", about: "Credentials, with their roles and scopes.", routes: []route{
		{method: "GET", path: "/v1/whoami", id: "whoAmI", summary: "Show your name, roles and scope",
			handler: handle(whoAmI), answer: "principal roles:[string] acting_for? credential? " + scopeShape},
		{method: "GET", path: "/v1/tokens", id: "listTokens", summary: "List the credentials (operator or backup)",
			handler: handle(listTokens), answer: "credentials:[Credential]"},
		{method: "POST", path: "/v1/tokens", id: "createToken", summary: "Create a token, which is shown only once (operator)",
			handler: handle(createToken), answer: "id principal token"},
		{method: "POST", path: "/v1/invitations", id: "createInvitation",
			summary: "Create a login string or a join string, which is shown only once (operator)",
			handler: handle(createInvitation), answer: "id string kind principal endpoints:[string] ttl_ms:int"},
		{method: "DELETE", path: "/v1/tokens/{id}", id: "revokeToken", summary: "Revoke a credential (operator)",
			handler: handle(revokeToken), answer: "id state"},
	}, shapes: shapes{
		"Credential": "id principal roles:[string] state certificate? admits_nodes?:bool author time?:time revoked_by? revoked_time?:time " +
			scopeShape,
	}}
}

const scopeShape = "boards?:[string] keys?:[string] expires_in_ms?:int"

func whoAmI(q *request, _ *struct{}) (jsonform.Object, error) {
	own, now, err := q.caller.Client.OwnCredential(q.ctx, q.caller.Actor)
	return jsonform.WhoAmI(q.caller.Actor, own, now), err
}

func listTokens(q *request, _ *struct{}) (jsonform.Object, error) {
	all, now, err := q.caller.Client.Credentials(q.ctx)
	return jsonform.Credentials(all, now), err
}

// tokenScope is what a new token may do.
type tokenScope struct {
	Roles  []string `json:"roles" enum:"worker orchestrator supervisor operator digester observer backup" doc:"The default is worker."`
	Boards []string `json:"boards" doc:"The boards that it reaches. The default is all."`
	Keys   []string `json:"keys" doc:"Patterns of the keys that it reaches. The default is everything on its boards."`
}

func (s tokenScope) credential(principal string) (*boardpb.Credential, error) {
	if err := cmp.Or(refuseEmptyScope("roles", s.Roles), refuseEmptyScope("boards", s.Boards), refuseEmptyScope("keys", s.Keys)); err != nil {
		return nil, err
	}
	if s.Roles == nil {
		s.Roles = []string{"worker"}
	}
	cred := &boardpb.Credential{Principal: principal, Boards: s.Boards, Keys: s.Keys}
	for _, word := range s.Roles {
		role, _ := jsonform.ParseRole(word) // the decoder has checked the word
		cred.Roles = append(cred.Roles, role)
	}
	return cred, nil
}

func createToken(q *request, in *struct {
	Principal string `json:"principal" required:"true" doc:"The name that signs the holder's work."`
	tokenScope
	TTLMs       millis `json:"ttl_ms" doc:"How long it is valid. By default, or with 0, it is valid until it is revoked."`
	Certificate string `json:"certificate" doc:"Admit a client certificate with this URI or DNS name, instead of making a token."`
}) (jsonform.Object, error) {
	cred, err := in.credential(in.Principal)
	if err != nil {
		return nil, err
	}
	cred.Certificate = in.Certificate
	id, token, err := q.caller.Client.CreateCredential(q.ctx, cred, in.TTLMs.duration())
	return q.showOnce(jsonform.Token(id, in.Principal, token), err)
}

// showOnce answers with a new secret, which neither a cache nor a repeated request may give out again.
func (q *request) showOnce(answer jsonform.Object, err error) (jsonform.Object, error) {
	if errors.Is(err, client.ErrRequestIDReused) {
		// Each attempt draws a new secret, and the cluster keeps only a hash of the first.
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_REQUEST_ID_REUSED,
			Message: "this Idempotency-Key was used before, and a token cannot be shown twice; " +
				"if its answer was lost, find the credential with GET /v1/tokens and revoke it"})
	}
	q.w.Header().Set("Cache-Control", "no-store")
	return answer, err
}

// refuseEmptyScope refuses a list that was sent but is empty. A program may have filtered the list down to
// nothing, and it must not then get the default, such as all boards.
func refuseEmptyScope(name string, list []string) error {
	if list != nil && len(list) == 0 {
		return badRequest(name, "name at least one, or leave the field out for its default", "%s is empty", name)
	}
	return nil
}

func revokeToken(q *request, in *struct {
	ID string `path:"id"`
}) (jsonform.Object, error) {
	return jsonform.Revoked(in.ID), q.caller.Client.RevokeCredential(q.ctx, in.ID)
}
