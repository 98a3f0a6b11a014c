package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
)

// onPhases does something on the default board for somebody with every role of phases.
func (r *rig) onPhases(c *boardpb.Command) *boardpb.Result {
	r.t.Helper()
	c.Board, c.Actor = "default", &boardpb.Actor{Principal: "all", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER,
		boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_SUPERVISOR}}
	got := r.do(c)
	if got.Outcome != boardpb.Outcome_OUTCOME_OK && got.Outcome != boardpb.Outcome_OUTCOME_ESCALATED {
		r.t.Fatal(got)
	}
	return got
}

func (r *rig) definePhases(ids ...string) {
	r.t.Helper()
	o := &boardpb.PhaseDefine{}
	for _, id := range ids {
		o.Phases = append(o.Phases, &boardpb.PhaseSpec{Id: id})
	}
	r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: o}})
}

// F-4: whatever a command names is expired first, if due. A conflict names its phase.
func TestASupervisorFindsADueLockExpiredHoweverMuchElseIsDue(t *testing.T) {
	r := newRig(t)
	zero, second, longer := uint64(0), int64(1000), int64(2000)
	r.definePhases("p")
	r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: &boardpb.PhaseWrite{Phase: "p", Patch: []byte(`{"v":1}`), VersionRead: &zero}}})
	conflict := r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseResolve{PhaseResolve: &boardpb.PhaseResolve{Phase: "p", Local: []byte(`{"v":2}`),
		VersionRead: &zero, VersionSeen: 1, Strategy: boardpb.PhaseStrategy_PHASE_STRATEGY_ESCALATE}}}).Field
	loop := r.do(&boardpb.Command{Board: "default", Actor: worker("w1"), Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: 80_000_000}}}).Loop
	for i := range state.ExpiriesPerEntry + 10 {
		r.do(&boardpb.Command{Board: "default", Actor: worker("w1"), Loop: loop, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{
			Key: fmt.Sprintf("claims/c%d", i), DurationMs: &second}}})
	}
	r.do(&boardpb.Command{Board: "default", Actor: worker("w1"), Loop: loop, Op: &boardpb.Command_PhaseLock{PhaseLock: &boardpb.PhaseLock{
		Phase: "p", DurationMs: &longer}}})
	r.now += 10_000
	r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseSettle{PhaseSettle: &boardpb.PhaseSettle{Conflict: conflict, Data: []byte(`{"v":3}`)}}})
}

// F-32: of the phases that earlier executions left, the board keeps as many as it may have phases.
func TestPhasesOfTheOldestExecutionsMakeRoom(t *testing.T) {
	r := newRig(t)
	const phases = 400
	for from := 0; from < phases; from += 50 {
		var ids []string
		for i := range 50 {
			ids = append(ids, fmt.Sprintf("p%03d", from+i))
		}
		r.definePhases(ids...)
	}
	for _, id := range []string{"e1", "e2", "e3", "e2", "e4"} {
		r.onPhases(&boardpb.Command{Op: &boardpb.Command_ExecutionBegin{ExecutionBegin: &boardpb.ExecutionBegin{Id: id, FreshPhases: true}}})
	}
	left := map[string]int{}
	for _, execution := range []string{"e1", "e2", "e3"} {
		r.fsm.View().Board("default").In(execution).Phases("", func(string, *boardpb.Phase) bool {
			left[execution]++
			return true
		})
	}
	if want := state.MaxPhases - 2*phases; left["e1"] != want || left["e2"] != phases || left["e3"] != phases {
		t.Errorf("kept are %v, want %d of e1 and all %d of e2 and e3", left, want, phases)
	}
}

// What a loop holds is listed page by page, also where a page ends with the lock of a phase.
func TestTheLeasesOfALoopAreListedAcrossLocksOfPhases(t *testing.T) {
	r := newRig(t)
	r.definePhases("p1", "p2", "p3")
	loop := r.do(&boardpb.Command{Board: "default", Actor: worker("w1"), Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}).Loop
	for _, id := range []string{"p1", "p2", "p3"} {
		if got := r.do(&boardpb.Command{Board: "default", Actor: worker("w1"), Loop: loop, Op: &boardpb.Command_PhaseLock{PhaseLock: &boardpb.PhaseLock{Phase: id}}}); got.Generation != 1 {
			t.Fatal(got)
		}
	}
	var keys []string
	for after := ""; ; {
		_, leases, next, refused := board.LoopByID(r.fsm.View().Board("default"), loop, 1, after)
		if refused != nil {
			t.Fatal(refused)
		}
		for _, l := range leases {
			keys = append(keys, l.Key)
		}
		if after = next; after == "" {
			break
		}
	}
	if want := []string{"phase:p1", "phase:p2", "phase:p3"}; !slices.Equal(keys, want) {
		t.Errorf("listed are %q, want %q", keys, want)
	}
	// A loop that is continued by another process lets go what it held (SPEC F-13), locks too.
	r.do(&boardpb.Command{Board: "default", Actor: worker("w1"), Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{
		Loops: []*boardpb.LoopRenewal{{Loop: loop, Floor: 1}}, LetGo: []*boardpb.LeaseRef{{Key: "phase:p2", Generation: 1}}}}})
	if l := r.fsm.View().Board("default").Lease("phase:p2"); !l.LetGo {
		t.Errorf("a lock that was let go is renewed with its loop: %v", l)
	}
}

// A page is no larger than one answer may be, however many records were asked for.
func TestPagesOfPhasesAndConflictsFitIntoAnAnswer(t *testing.T) {
	r := newRig(t)
	zero, big := uint64(0), strings.Repeat("x", 60_000)
	for i := range 80 {
		o := &boardpb.PhaseSpec{Id: fmt.Sprintf("p%02d", i)}
		for j := range state.MaxPhaseList {
			o.Expected = append(o.Expected, &boardpb.ExpectedKey{Key: fmt.Sprintf("%02d%s", j, big[:250]), Type: "string"})
		}
		r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: &boardpb.PhaseDefine{Phases: []*boardpb.PhaseSpec{o}}}})
	}
	r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: &boardpb.PhaseWrite{Phase: "p00", Patch: []byte(`{"k":"` + big + `"}`), VersionRead: &zero}}})
	for range 50 {
		r.onPhases(&boardpb.Command{Op: &boardpb.Command_PhaseResolve{PhaseResolve: &boardpb.PhaseResolve{Phase: "p00", Local: []byte(`{"k":"y` + big + `"}`),
			VersionRead: &zero, VersionSeen: 1, Strategy: boardpb.PhaseStrategy_PHASE_STRATEGY_ESCALATE}}})
	}
	b, all := r.fsm.View().Board("default"), &boardpb.Actor{Principal: "all", Roles: []boardpb.Role{boardpb.Role_ROLE_SUPERVISOR}}
	phases, conflicts := 0, 0
	for after := ""; ; {
		rows, next := phase.List(b, nil, after, 1000)
		size := 0
		for _, row := range rows {
			size += proto.Size(row.Phase)
		}
		if phases += len(rows); size > 2<<20 {
			t.Errorf("a page of %d phases has %d bytes", len(rows), size)
		}
		if after = next; after == "" {
			break
		}
	}
	for after := ""; ; {
		rows, next, _ := phase.Conflicts(b, all, phase.ConflictFilter{After: after, Limit: 200})
		size := 0
		for _, row := range rows {
			size += proto.Size(row)
		}
		if conflicts += len(rows); size > 2<<20 {
			t.Errorf("a page of %d conflicts has %d bytes", len(rows), size)
		}
		if after = next; after == "" {
			break
		}
	}
	if phases != 80 || conflicts != 50 {
		t.Errorf("the pages have %d phases and %d conflicts, want 80 and 50", phases, conflicts)
	}
}
