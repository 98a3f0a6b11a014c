package monitor

import (
	"fmt"

	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// surplusNote says that this node makes the cluster larger than its own --bootstrap-expect, or is empty.
func (s *Monitor) surplusNote(own node.Status) string {
	expected := int(s.ExpectedVoters.Load())
	if expected == 0 || own.Suffrage != "voter" || len(own.Voters) <= expected {
		return ""
	}
	return fmt.Sprintf("joined with --bootstrap-expect %d, but is one of %d voters", expected, len(own.Voters))
}

func SurplusHint(name string) string {
	return "if that is a mistake, run `raftboard node remove " + name + "`; otherwise start it without --bootstrap-expect"
}

// voterWarnings reports a number of voters that the operator is unlikely to want.
func voterWarnings(voters int, nodes []*wirepb.NodeState) (warnings []string) {
	if voters == 2 {
		warnings = append(warnings, "the cluster has only 2 voters and stops if either fails: start a third node with --join, or promote a non-voter")
	}
	for _, n := range nodes {
		if n.Condition == surplusVoter {
			warnings = append(warnings, fmt.Sprintf("node %s %s: %s", n.Name, n.Note, SurplusHint(n.Name)))
		}
	}
	return warnings
}
