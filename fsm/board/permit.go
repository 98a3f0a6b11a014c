package board

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// SystemActor is the author of what nodes propose by themselves. Its name is reserved,
// so no credential carries it.
func SystemActor() *boardpb.Actor { return &boardpb.Actor{Principal: "system"} }

// role says who may send an operation. What belongs to whom is decided where the record is known.
type role struct {
	name   string // what a refusal says is missing
	allows func(*boardpb.Actor) bool
}

// constant: the roles that several operations share.
var (
	nodesOnly     = role{"system (nodes only)", func(a *boardpb.Actor) bool { return a.GetPrincipal() == SystemActor().Principal }}
	operators     = anyOf(boardpb.Role_ROLE_OPERATOR)
	orchestrators = anyOf(boardpb.Role_ROLE_ORCHESTRATOR)
	queueAdmins   = anyOf(boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_OPERATOR)
	writers       = anyBut(boardpb.Role_ROLE_UNSPECIFIED, boardpb.Role_ROLE_OBSERVER, boardpb.Role_ROLE_BACKUP)
	everyone      = anyBut(boardpb.Role_ROLE_UNSPECIFIED)
)

// anyOf allows each of the roles. A refusal names the first.
func anyOf(roles ...boardpb.Role) role {
	return role{strings.ToLower(strings.TrimPrefix(roles[0].String(), "ROLE_")), func(a *boardpb.Actor) bool {
		return slices.ContainsFunc(a.GetRoles(), func(r boardpb.Role) bool { return slices.Contains(roles, r) })
	}}
}

func anyBut(roles ...boardpb.Role) role {
	return role{"worker", func(a *boardpb.Actor) bool {
		// A job's worker had such a role, although the job does not get it.
		return a.GetJob() != nil || slices.ContainsFunc(a.GetRoles(), func(r boardpb.Role) bool { return !slices.Contains(roles, r) })
	}}
}

func orchestrates(a *boardpb.Actor) bool { return state.HasRole(a, boardpb.Role_ROLE_ORCHESTRATOR) }

// Permit refuses a command whose author lacks the role that it needs, or that a member of its txn needs. Otherwise it answers nil.
func Permit(c *boardpb.Command) *boardpb.Result {
	r := permit(c.Actor, c.Op)
	for _, member := range c.GetTxn().GetOps() {
		r = cmp.Or(r, permit(c.Actor, member.GetOp()))
	}
	return r
}

func permit(a *boardpb.Actor, arm any) *boardpb.Result {
	if op, _ := operationOf(arm); !op.role.allows(a) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: op.role.name}
	}
	return nil
}

// MayAct refuses whose credential ended or does not reach so far, and who acts for somebody else without
// being an operator, or answers nil. It comes before everything: until then nothing may count for the
// one who was named.
func MayAct(cluster *boardpb.ClusterRecord, c *boardpb.Command) *boardpb.Result {
	if r := confineJob(c); r != nil {
		return r
	}
	onlyScrubs := c.GetScrub() != nil && !c.GetScrub().Backups // as any erasure does, however little its credential reaches
	if c.GetForgetLanes() != nil || onlyScrubs {
		if r := Holds(cluster, c.Actor); r != nil {
			return r
		}
	} else if IsChecked(c.Actor) {
		want := reachOf(c)
		if o := c.GetInvalidate(); o != nil && !invalidatingNeedsWholeBoard(cluster) {
			if ref, why := state.ParseRef(o.Ref); why == "" && ref.Kind == state.RefKey {
				want.Whole, want.Keys = false, []string{ref.Key}
			}
		}
		if r := Admit(cluster, c.Actor, want); r != nil {
			return r
		}
	}
	// A job keeps both names of an operator who acted as its worker, but not the role.
	if c.Actor.GetActingFor() != "" && c.Actor.Job == nil && !state.HasRole(c.Actor, boardpb.Role_ROLE_OPERATOR) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "operator"}
	}
	return nil
}
