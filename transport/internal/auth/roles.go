package auth

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/refusal"
)

func roleWord(r boardpb.Role) string { return strings.ToLower(strings.TrimPrefix(r.String(), "ROLE_")) }

// rolesWithoutAuth is what --auth off grants a name. With --roles, "supervisor" and "supervisor-2"
// are supervisors, and a name that begins with no role is a worker.
func (s *Authenticator) rolesWithoutAuth(name string) []boardpb.Role {
	if !s.RolesByName {
		return EveryRole()
	}
	if end := strings.IndexAny(name, "-_0123456789"); end >= 0 {
		name = name[:end]
	}
	for _, r := range EveryRole() {
		if roleWord(r) == name {
			return []boardpb.Role{r}
		}
	}
	return []boardpb.Role{boardpb.Role_ROLE_WORKER}
}

// cutRoles removes the roles from a stated name such as "scout:worker,digester" in md, and returns them. It does not split
// "role:worker", because elsewhere that form means a role. That text is later refused as a malformed name.
func cutRoles(md metadata.MD) []string {
	if stated := md.Get(AsHeader); len(stated) == 1 {
		if name, roles, found := strings.Cut(stated[0], ":"); found && name != "role" {
			md.Set(AsHeader, name)
			return strings.Split(roles, ",")
		}
	}
	return nil
}

// withRoles narrows an actor to the stated roles. It never adds one.
func withRoles(a *boardpb.Actor, stated []string) (*boardpb.Actor, *boardpb.Result) {
	if a.ActingFor != "" {
		return nil, refusal.BadField(AsHeader, "an operator who acts as somebody else cannot state roles", "leave the roles out, or use a token that has only those roles")
	}
	var has []string
	var kept []boardpb.Role
	for _, r := range a.Roles {
		has = append(has, roleWord(r))
		if slices.Contains(stated, roleWord(r)) {
			kept = append(kept, r)
		}
	}
	for _, word := range stated {
		if !slices.Contains(has, word) {
			return nil, refusal.BadField(AsHeader, fmt.Sprintf("%s does not have the role %q", a.Principal, refusal.Clip(word, 64)),
				"after the colon, choose from: "+strings.Join(has, ","))
		}
	}
	a.Roles = kept
	return a, nil
}
