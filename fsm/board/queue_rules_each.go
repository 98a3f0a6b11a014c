package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const eachExample = "such as jobs/*/**, where jobs/acme/1 is in the group acme"

func setsGroups(o *boardpb.QueueSet) bool { return o.GetEach() || o.GetGroup() != "" || o.GetInherit() }

// checkEach checks the fields of a QueueSet that are about groups. p is its pattern.
func checkEach(o *boardpb.QueueSet, p state.Pattern) *boardpb.Result {
	switch {
	case !setsGroups(o):
		return nil
	case o.Inherit && o.Group == "":
		return bad("inherit", "it gives one group the default limits again, so name that group")
	case !o.Each:
		return bad("group", "a group has limits only under each, so give that too")
	case o.Paused != nil, o.Open != nil:
		return bad("each", "it takes only limits and budgets; pause or open a group by its own pattern, such as jobs/acme/**")
	case o.Fair != nil:
		return bad("fair", "groups with limits of their own always take turns, so leave it out")
	case o.Group == "":
		return CheckGroupsOf(p)
	}
	return firstBad(CheckGroupsOf(p), CheckGroup(p, o.Group))
}

// CheckGroupsOf refuses a pattern that cannot have limits for each group.
func CheckGroupsOf(p state.Pattern) *boardpb.Result {
	if !p.MayLimitEach() {
		return bad("pattern", "%+q has no groups: its first star must be a whole segment, %s", clip(p.String()), eachExample)
	}
	return nil
}

// CheckGroup refuses a name that no group of a pattern can have.
func CheckGroup(p state.Pattern, name string) *boardpb.Result {
	if why := state.CheckGroup(name); why != "" {
		return bad("group", "%+q %s; give one segment of a key, such as acme", clip(name), why)
	}
	if n := len(p.OfGroup(name).String()); n > state.MaxKeyBytes+len("*") { // a final ** stands for at least one byte
		return bad("group", "its keys would have more than %d bytes", state.MaxKeyBytes)
	}
	return nil
}
