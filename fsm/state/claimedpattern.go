package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// claimedPattern is the pattern of the last claim, which the next one mostly has too.
type claimedPattern struct {
	pattern Pattern
	schema  *Schema // that spaces are of; nil: they are not known
	spaces  []*Space
}

// ClaimPattern is ParsePattern for the pattern of a claim.
func (x *Txn) ClaimPattern(text string) (p Pattern, why string) {
	if last := x.s.claimed.pattern; text == last.text && text != "" {
		return last, ""
	}
	p, why = ParsePattern(text)
	x.s.claimed = claimedPattern{pattern: p}
	return p, why
}

// ClaimedSpaces are the leased namespaces that such a pattern meets. Callers must not change the list.
func (x *Txn) ClaimedSpaces(p Pattern) []*Space {
	last := &x.s.claimed
	if last.pattern.text != p.text || last.schema != x.b.schema {
		spaces := slices.DeleteFunc(x.b.schema.Meets(p), func(s *Space) bool { return s.Mode != boardpb.Mode_MODE_LEASED })
		*last = claimedPattern{p, x.b.schema, spaces}
	}
	return last.spaces
}
