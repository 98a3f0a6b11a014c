package service

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// dropOverlappedDefaults edits a command that sets a board's settings. Since feature level 3, a new board has default namespaces
// for nested keys. Older programs read the settings, add a namespace such as claims/run1/*, and would be refused because it
// overlaps such a default. So this function removes each of those defaults that one of the caller's own namespaces overlaps.
//
// The board still refuses settings that leave existing keys without a namespace. The edit happens before the command enters the
// log, so it needs no feature level.
func dropOverlappedDefaults(c *boardpb.Command) {
	settings := cmp.Or(c.GetBoardSet().GetSettings(), c.GetBoardCreate().GetSettings())
	if settings == nil || len(settings.Namespaces) > state.MaxNamespaces {
		return
	}
	// Level 3 appends the defaults for nested keys to the older defaults.
	nested := state.NewBoardSettings(state.Level3).Namespaces[len(state.DefaultSettings().Namespaces):]
	isDefault := func(ns *boardpb.Namespace) bool {
		return slices.ContainsFunc(nested, func(d *boardpb.Namespace) bool { return d.Pattern == ns.GetPattern() && d.Purpose == ns.GetPurpose() })
	}
	own := slices.DeleteFunc(slices.Clone(settings.Namespaces), isDefault)
	settings.Namespaces = slices.DeleteFunc(slices.Clone(settings.Namespaces), func(ns *boardpb.Namespace) bool {
		return isDefault(ns) && slices.ContainsFunc(own, func(other *boardpb.Namespace) bool { return overlap(ns, other) })
	})
}

func overlap(a, b *boardpb.Namespace) bool {
	p, faultOfA := state.ParsePattern(a.GetPattern())
	q, faultOfB := state.ParsePattern(b.GetPattern())
	return faultOfA == "" && faultOfB == "" && p.Overlaps(q)
}
