package check

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// Figures are what a run of work shows beside its verdict. None of them is right or wrong.
type Figures struct {
	Sets            int     `json:"sets"` // accepted
	Conflicts       int     `json:"conflicts"`
	ConflictRate    float64 `json:"conflict_rate"` // conflicts of all that were decided, 0 to 1
	Posted          int     `json:"posted"`
	Completed       int     `json:"completed"`
	GivenBack       int     `json:"given_back"` // failed or released
	Grants          int     `json:"grants"`
	Reclaims        int     `json:"reclaims"`         // grants that followed an expiry
	FenceRefusals   int     `json:"fence_refusals"`   // writes of holders that were holders no more
	OutsideRefusals int     `json:"outside_refusals"` // the same, by what guards itself outside the cluster
	Crashes         int     `json:"crashes"`          // of workers
	Pauses          int     `json:"pauses"`
}

// FiguresOf counts them in A and in what clients recorded.
func FiguresOf(h *history.History, a *Order) (f Figures) {
	posts := map[string]bool{}
	for _, op := range h.Ops {
		if op.Kind == history.Post {
			posts[op.CallID()] = true
		}
	}
	for i := range a.Records {
		r := &a.Records[i]
		if r.Command.Board != h.Run.Board || r.Result.Replayed {
			continue
		}
		f.count(r)
		if r.OK() && posts[r.Command.CallId] {
			f.Posted++
		}
	}
	for _, g := range a.allServed() {
		f.count(g)
	}
	f.Posted += postedForVerifiers(h, a)
	if h.Run.Load() == "waits" || h.Run.Load() == "rework" { // parents post lists, and post them again in each attempt
		f.Posted = grantedKeys(a)
	}
	if n := f.Sets + f.Conflicts; n > 0 {
		f.ConflictRate = float64(f.Conflicts) / float64(n)
	}
	for _, o := range h.Outside {
		if !o.Accepted {
			f.OutsideRefusals++
		}
	}
	for _, fault := range h.Faults {
		switch {
		case fault.Nemesis != "" || fault.Name == history.NoMajority:
		case fault.Name == "crash":
			f.Crashes++
		case fault.Name == "pause":
			f.Pauses++
		}
	}
	return f
}

func grantedKeys(a *Order) int {
	Leases(a)
	return len(a.leases.top)
}

func (f *Figures) count(r *history.Applied) {
	if lost(r.Result) {
		f.FenceRefusals++
	}
	if r.Result.Outcome == boardpb.Outcome_OUTCOME_CONFLICT {
		f.Conflicts++
	}
	if !r.OK() {
		return
	}
	switch r.Command.Op.(type) {
	case *boardpb.Command_Set:
		f.Sets++
	case *boardpb.Command_Complete:
		f.Completed++
		if next := r.NextClaim(); next != nil {
			f.count(next)
		}
	case *boardpb.Command_RetryItems:
		if slices.Contains(r.Command.GetRetryItems().Items.GetStatuses(), boardpb.ItemStatus_ITEM_STATUS_DONE) {
			f.Completed -= int(r.Result.GetTally().GetChanged()) // they are done no more
		}
	case *boardpb.Command_Fail, *boardpb.Command_Release:
		f.GivenBack++
	case *boardpb.Command_Claim, *boardpb.Command_ClaimNext:
		if keys := r.Result.Results; r.Result.Renewed || len(keys) == 1 && keys[0].Renewed {
			return
		}
		f.Grants++
		if p := r.Result.Previous; len(p) > 0 && p[0].EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED {
			f.Reclaims++
		}
	}
}
