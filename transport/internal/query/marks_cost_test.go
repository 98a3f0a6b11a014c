package query

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// runChain finishes steps of which each needs the one before, and claims one more.
func (r *filesRig) runChain(from, to int) {
	for i := from; i < to; i++ {
		r.write(`enqueue {items {key: "claims/s%d" value: "1" needs: "claims/s%d"}}`, i+1, i)
		r.write(`complete {key: "claims/s%d" generation: 1 result: "2"}`, i)
		r.write(`claim {key: "claims/s%d"}`, i+1)
	}
}

func TestAStepOfALongChainCostsLittleAfterAnInvalidation(t *testing.T) {
	const steps = 3000
	r, worker := newFilesRig(t), &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
	r.apply(`actor {principal: "system" roles: ROLE_OPERATOR} level {level: 5}`)
	r.write(`enqueue {items {key: "claims/s0" value: "1"}}`)
	r.write(`claim {key: "claims/s0"}`)
	r.runChain(0, steps)
	held := steps
	var invalid []string
	for _, ref := range []string{"claims/s0@2", "claims/s7@2"} { // the second lies below what readers have remembered
		r.apply(fmt.Sprintf(`board: "default" actor {principal: "ann" roles: ROLE_OPERATOR} invalidate {ref: %q reason: "no"}`, ref))
		invalid = slices.Insert(invalid, 0, "kv:"+ref)
		for name, read := range map[string]func(afterRev uint64){
			"notes": func(uint64) {
				marks := r.read(worker, fmt.Sprintf(`get {key: "claims/s%d"}`, held)).GetGet().GetInputNotes().GetMarks()
				if len(marks) != 1 || !slices.Equal(marks[0].RestsOn, invalid) || marks[0].More {
					t.Fatalf("step %d has the marks %v", held, marks)
				}
			},
			"news": func(afterRev uint64) {
				told := r.read(worker, fmt.Sprintf(`news {after_rev: %d}`, afterRev)).GetNews().GetInvalidated()
				if len(told) != len(invalid) || told[0].UsedIn != fmt.Sprintf("claims/s%d@2", held-1) {
					t.Errorf("step %d hears %v", held, told)
				}
			},
		} {
			allocations := testing.AllocsPerRun(3, func() {
				before := r.machine.View().Board("default").Rev()
				r.runChain(held, held+1)
				held++
				read(before)
			})
			if allocations > steps {
				t.Errorf("a step with its %s takes %.0f allocations, so it walks the chain", name, allocations)
			}
		}
	}
}
