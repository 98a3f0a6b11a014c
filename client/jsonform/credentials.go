package jsonform

import (
	"time"

	boardpb "raftboard/fsm/pb"
)

// Credentials lists credentials with their states. now is the present time on the cluster's own clock, in milliseconds.
func Credentials(all []*boardpb.Credential, now int64) Object {
	return Obj("credentials", Each(all, func(c *boardpb.Credential) Object { return credentialObject(c, now) }))
}

func credentialObject(c *boardpb.Credential, now int64) Object {
	o := Obj("id", c.Id, "principal", c.Principal, "roles", append([]string{}, RolesOf(c)...), "state", CredentialState(c, now))
	o.AddSet("certificate", c.Certificate)
	if c.AdmitsNodes {
		o.Add("admits_nodes", true)
	}
	addScope(&o, c, now)
	o.Add("author", c.Author)
	o.AddSet("time", Time(c.WallMs))
	o.AddSet("revoked_by", c.RevokedBy)
	o.AddSet("revoked_time", Time(c.RevokedWallMs))
	return o
}

// CredentialState is "holds", "expired" or "revoked".
func CredentialState(c *boardpb.Credential, now int64) string {
	switch {
	case c.RevokedBy != "":
		return "revoked"
	case c.ExpiresTMs > 0 && c.ExpiresTMs <= now:
		return "expired"
	}
	return "holds"
}

// addScope adds the boards, the keys and the time to which a credential is limited, if it has such
// limits.
func addScope(o *Object, c *boardpb.Credential, now int64) {
	if len(c.Boards) > 0 {
		o.Add("boards", c.Boards)
	}
	if len(c.Keys) > 0 {
		o.Add("keys", c.Keys)
	}
	if c.ExpiresTMs > 0 {
		o.Add("expires_in_ms", max(0, c.ExpiresTMs-now))
	}
}

// RoleWord is a role as a word.
func RoleWord(role boardpb.Role) string { return EnumWord(role.String(), "ROLE_") }

// RolesOf lists the roles of a credential or a caller as words.
func RolesOf(c interface{ GetRoles() []boardpb.Role }) (words []string) {
	for _, role := range c.GetRoles() {
		words = append(words, RoleWord(role))
	}
	return words
}

// Token is a new credential. The token is empty for a certificate.
func Token(id, principal, token string) Object {
	return Obj("id", id, "principal", principal, "token", token)
}

// Invitation is a new join string (of kind "node") or login string (of kind "login"). A ttl of 0 means no expiry.
func Invitation(id, text, kind, principal string, endpoints []string, ttl time.Duration) Object {
	return Obj("id", id, "string", text, "kind", kind, "principal", principal, "endpoints", endpoints, "ttl_ms", ttl.Milliseconds())
}

// Revoked is the answer to revoking a credential.
func Revoked(id string) Object {
	return Obj("id", id, "state", "revoked")
}

// WhoAmI describes the caller. own is nil if the caller has no stored credential.
func WhoAmI(you *boardpb.Actor, own *boardpb.Credential, now int64) Object {
	o := Obj("principal", you.Principal, "roles", RolesOf(you))
	o.AddSet("acting_for", you.ActingFor)
	o.AddSet("credential", you.Credential)
	if own != nil {
		addScope(&o, own, now)
	}
	return o
}
