package client

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// majoritySearch ends the retries of an operator's call when the cluster has lost its majority.
// One node's word is not enough for that, because it may be the one that is cut off.
type majoritySearch struct {
	advice  *Error      // the refusal of a node that reaches no majority, which says what to do
	useless []*endpoint // the endpoints that gave that refusal, are no members, or could not be reached
}

// note records a failed try. err is nil if the endpoint was silent.
func (m *majoritySearch) note(ep *endpoint, err *Error) {
	reachesNoMajority := err != nil && err.Result.GetField() == boardpb.FieldMajority
	isNoMember := err != nil && err.Result.GetField() == boardpb.FieldNoCluster
	switch {
	case reachesNoMajority:
		m.advice = err
		m.useless = append(m.useless, ep)
	case isNoMember, !ep.connected():
		m.useless = append(m.useless, ep)
	default: // this node still hopes for a leader
		m.advice = nil
		m.useless = slices.DeleteFunc(m.useless, func(other *endpoint) bool { return other == ep })
	}
}

// exhausted reports whether there is advice, and no endpoint is left that could do better.
func (m *majoritySearch) exhausted(r *router) bool {
	if m.advice == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(r.all, func(ep *endpoint) bool {
		return !slices.Contains(m.useless, ep) && !ep.outOfReach()
	})
}
