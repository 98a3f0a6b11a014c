package httpapi

import (
	"sync/atomic"

	"raftboard/client"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// maxGrantedStepBytes bounds the steps in one answer, so that they do not hold up the other jobs of a worker on a slow link.
const maxGrantedStepBytes = 256 << 10

// addStoredSteps reads the steps of the granted items that may have some, so that a job that resumes needs no request for each.
// A grant gets all its steps or none. Without them, the worker reads each step when it needs it, and meets any refusal then.
func (q *request) addStoredSteps(parts []syncPart) {
	type place struct {
		part  *syncPart
		grant int
	}
	var wanted []place
	for i := range parts {
		p := &parts[i]
		for n, g := range p.grants {
			if g.Result.NoSteps {
				continue
			}
			if p.steps == nil {
				p.steps = make([]*wirepb.StepsAnswer, len(p.grants))
			}
			wanted = append(wanted, place{p, n})
		}
	}
	var used atomic.Int64
	const atOnce = 32 // so many reads share a round of the leader
	_ = concurrent.Each(len(wanted), atOnce, func(i int) error {
		at := wanted[i]
		h := at.part.grants[at.grant].Handle
		page, _, err := q.board.Steps(inprocess.Patient(q.r.Context()), &wirepb.StepsQuery{Key: h.Key, Generation: h.Generation}, client.ReadOptions{})
		if planted.Bug("M83") && len(page.GetSteps()) > 1 { // the bug: a page passes for all steps
			page.Steps = page.Steps[:1]
		}
		if isWhole := err == nil && page.Next == ""; !isWhole {
			return nil
		}
		if size := stepBytes(page); used.Add(size) <= maxGrantedStepBytes {
			at.part.steps[at.grant] = page
		} else {
			used.Add(-size)
		}
		return nil
	})
}

func stepBytes(page *wirepb.StepsAnswer) (n int64) {
	const perStep = 128 // its other members
	for _, row := range page.Steps {
		n += perStep + int64(len(row.Step.Name)+len(row.Step.Value))
	}
	return n
}
