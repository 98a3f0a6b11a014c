package jsonform

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Word names an answer as people and scripts read it: "ok", "conflict", "stale_lease".
func Word(r *boardpb.Result) string {
	if r.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		return EnumWord(r.GetCode().String(), "CODE_")
	}
	if r.GetOutcome() == boardpb.Outcome_OUTCOME_OK { // nearly always, and looking an enum's name up is slow
		return "ok"
	}
	return EnumWord(r.GetOutcome().String(), "OUTCOME_")
}

// EnumWord turns a name of the protocol into the word people see: "LEASE_STATE_HELD" is "held".
func EnumWord(name, prefix string) string {
	return strings.ToLower(strings.TrimPrefix(name, prefix))
}

func ModeWord(m boardpb.Mode) string { return EnumWord(m.String(), "MODE_") }

func KindWord(k boardpb.Kind) string { return EnumWord(k.String(), "KIND_") }

// LeaseWord is the state people see: a lease that ran out is "expired", though it is free.
// A cancelled item is "parked" here, and only its Status tells the two apart.
func LeaseWord(l *boardpb.Lease) string {
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_FREE && l.GetEndedBy() == boardpb.EndedBy_ENDED_BY_EXPIRED {
		return "expired"
	}
	return EnumWord(l.GetState().String(), "LEASE_STATE_")
}

// ParseKind reads the kind of an event.
func ParseKind(word string) (boardpb.Kind, bool) {
	return parseEnum[boardpb.Kind](boardpb.Kind_value, "KIND_", word)
}

// ParseRole reads a role.
func ParseRole(word string) (boardpb.Role, bool) {
	return parseEnum[boardpb.Role](boardpb.Role_value, "ROLE_", word)
}

// ParseStrategy reads the way to resolve a conflict.
func ParseStrategy(word string) (boardpb.PhaseStrategy, bool) {
	return parseEnum[boardpb.PhaseStrategy](boardpb.PhaseStrategy_value, "PHASE_STRATEGY_", word)
}

func parseEnum[E ~int32](values map[string]int32, prefix, word string) (E, bool) {
	n := values[prefix+strings.ToUpper(word)]
	return E(n), n != 0
}
