package httpapi

import (
	"cmp"

	"raftboard/client"
	"raftboard/client/jsonform"
)

type invitationInput struct {
	Principal string `json:"principal" doc:"The name that signs the holder's work. A login string needs it."`
	tokenScope
	Node      bool     `json:"node" doc:"Make a join string, which admits nodes, instead of a login string. It takes no principal, roles, boards or keys."`
	TTLMs     millis   `json:"ttl_ms" doc:"How long it is valid. By default, or with 0, a join string is valid for an hour, and a login string until it is revoked."`
	Addresses []string `json:"addresses" doc:"The gRPC ports by which the holder reaches the nodes, each as HOST:PORT. The default is the nodes' own addresses."`
}

func createInvitation(q *request, in *invitationInput) (jsonform.Object, error) {
	if err := refuseEmptyScope("addresses", in.Addresses); err != nil {
		return nil, err
	}
	if in.Node {
		return inviteNode(q, in)
	}
	if in.Principal == "" {
		return nil, badRequest("principal", `send the holder's name as "principal", or "node":true for a join string`, "principal is missing")
	}
	cred, err := in.credential(in.Principal)
	if err != nil {
		return nil, err
	}
	made, err := q.caller.Client.Invite(q.ctx, cred, in.TTLMs.duration(), in.Addresses...)
	return q.showOnce(jsonform.Invitation(made.ID, made.Text, "login", in.Principal, made.Endpoints, in.TTLMs.duration()), err)
}

// inviteNode makes a join string, with which a new node joins the cluster. It refuses a scope (roles, boards
// or keys), because the sender would expect the scope to limit the string, and a node has no limits.
func inviteNode(q *request, in *invitationInput) (jsonform.Object, error) {
	hasScope := in.Roles != nil || in.Boards != nil || in.Keys != nil
	if in.Principal != "" || hasScope {
		return nil, badRequest("node", `leave out principal, roles, boards and keys; or leave out "node" for a login string`,
			"a join string has no name or scope: a node has full control of the cluster")
	}
	ttl := cmp.Or(in.TTLMs.duration(), client.DefaultJoinTTL)
	made, err := q.caller.Client.InviteNode(q.ctx, ttl, in.Addresses...)
	return q.showOnce(jsonform.Invitation(made.ID, made.Text, "node", "join", made.Endpoints, ttl), err)
}
