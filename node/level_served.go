package node

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// LowestServedLevel is the lowest feature level at which a cluster serves its boards. Below it, a node only replays the log,
// and does what an operator needs to bring the cluster up to that level.
const LowestServedLevel = state.Level6

// CheckServed returns nil if a cluster serves its boards. The record must be current, because the log of an upgraded cluster
// passes through the lower levels at every replay. The error is a *Refused or a *NotDone.
func CheckServed(cluster *boardpb.ClusterRecord) error {
	if cluster.GetLevel() >= LowestServedLevel {
		return nil
	}
	var behind []string
	for _, rec := range cluster.GetNodes() {
		if !rec.Removed && rec.MaxLevel < LowestServedLevel {
			behind = append(behind, rec.Name)
		}
	}
	// Nobody has to be upgraded, so the caller may simply try again.
	if len(behind) == 0 {
		return &NotDone{Why: "the cluster is about to raise its feature level",
			Hint: "repeat it; the level rises as soon as every node is up or removed"}
	}
	slices.Sort(behind)
	return &Refused{Result: hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(cluster.GetLevel()), Limit: LowestServedLevel,
		Message: fmt.Sprintf("the cluster is at feature level %d, and serves no board until it has risen to level %d; it waits for %s",
			cluster.GetLevel(), LowestServedLevel, strings.Join(behind, ", "))},
		hint.New("start every node with this release; if one is lost for good, run `{node-remove $name}`", behind[0]))}
}

// worksUnserved tells whether a command runs below LowestServedLevel too. An operator must be able to give and revoke access.
func worksUnserved(cmd *boardpb.Command) bool {
	isOfNode := cmd.GetActor().GetPrincipal() == board.SystemActor().Principal
	return isOfNode || cmd.GetCredentialPut() != nil || cmd.GetCredentialRevoke() != nil
}
