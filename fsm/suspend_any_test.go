package fsm

import (
	"testing"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

func TestAWaitForAnyItemRestsOnlyOnTheFirst(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.finishAll(r.postMany(2, &boardpb.Item{Key: "claims/c%d"}))
	r.must("enqueue claims/p 1")
	r.wantWait(allParts+" any: true", "c0:done1 c1:done1")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside(sendBack, "claims/c1")
	r.wantStanding("claims/p", lineage.Good)
	r.outside(sendBack, "claims/c0")
	r.wantStanding("claims/p", lineage.Outdated)
}
