package httpapi

import (
	"time"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/nextstep"
)

func phaseRoutes() group {
	const phase = onBoard + "/phases/{phase}"
	return group{name: "phases", about: "The stages of a long job, each with data, a lock and dependencies.", routes: []route{
		{method: "POST", path: onBoard + "/phases", id: "definePhases", summary: "Define phases (orchestrator)",
			handler: handle(definePhases), answer: "Result"},
		{method: "GET", path: onBoard + "/phases", id: "listPhases", summary: "List phases",
			handler: handle(listPhases), answer: "rev:int phases:[Phase] next?"},
		{method: "GET", path: phase, id: "getPhase", summary: "Read a phase, or wait until it is completed",
			handler: handle(getPhase), answer: "rev:int ...Phase outcome?"},
		{method: "POST", path: phase + "/lock", id: "lockPhase", summary: "Lock a phase and become its owner",
			handler: handle(lockPhase), answer: "Result"},
		{method: "POST", path: phase + "/renew", id: "renewPhase", summary: "Renew the lock of a phase",
			handler: handle(renewPhase), answer: "Result"},
		{method: "POST", path: phase + "/unlock", id: "unlockPhase", summary: "Unlock a phase",
			handler: handle(unlockPhase), answer: "Result"},
		{method: "POST", path: phase + "/write", id: "writePhase", summary: "Change top-level keys of a phase's data",
			handler: handle(writePhase), answer: "Result"},
		{method: "POST", path: phase + "/complete", id: "completePhase", summary: "Complete a phase (its owner)",
			handler: handle(completePhase), answer: "Result"},
		{method: "POST", path: phase + "/reopen", id: "reopenPhase", summary: "Reopen a completed phase (supervisor, or its owner)",
			handler: handle(reopenPhase), answer: "Result"},
	}, shapes: shapes{
		"Phase": `id status version:int name? owner? dependencies?:[string] strict?:bool stale_inputs?:bool execution? locked_by?
			locked_until?:time lock_generation?:int expected_data:[ExpectedKey] inputs:[PhaseInput] time:time data?:{any}`,
		"ExpectedKey": "key type",
		"PhaseInput":  "phase version:int",
	}}
}

type phaseDefinition struct {
	ID           string   `json:"id" required:"true"`
	Name         string   `json:"name"`
	Dependencies []string `json:"dependencies" doc:"The phases that must be completed first."`
	Expected     []struct {
		Key  string `json:"key" required:"true"`
		Type string `json:"type" required:"true" enum:"array string number integer boolean object null"`
	} `json:"expected_data" doc:"The keys that its data needs before it can be completed."`
	Strict bool `json:"strict" doc:"Allow only the expected keys."`
}

func definePhases(q *request, in *struct {
	Phases []phaseDefinition `json:"phases" required:"true" doc:"1 to 64 phases."`
	inLoop
}) (jsonform.Object, error) {
	op := &boardpb.PhaseDefine{}
	for _, p := range in.Phases {
		spec := &boardpb.PhaseSpec{Id: p.ID, Name: p.Name, Dependencies: p.Dependencies, Strict: p.Strict}
		for _, e := range p.Expected {
			spec.Expected = append(spec.Expected, &boardpb.ExpectedKey{Key: e.Key, Type: e.Type})
		}
		op.Phases = append(op.Phases, spec)
	}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: op}}))
}

func listPhases(q *request, in *struct {
	After string `query:"after" doc:"The value of next on the previous page."`
	Limit uint32 `query:"limit" doc:"The default is 200, and the most 1,000."`
	Data  bool   `query:"data" doc:"Include the data that you may read."`
	readingPast
}) (jsonform.Object, error) {
	list := q.board.Phases
	if in.Data {
		list = q.board.PhasesWithData
	}
	got, read, err := list(q.ctx, in.After, in.Limit, q.pastOptions(in.readingPast))
	page := jsonform.Phases(read.Rev, got.GetPhases())
	page.AddSet("next", got.GetNext())
	return page, err
}

func getPhase(q *request, in *struct {
	Phase  string `path:"phase"`
	WaitMs millis `query:"wait_ms" doc:"How long to wait until another's phase is completed; at most 60,000. The outcome is ok or timeout."`
	readingPast
}) (jsonform.Object, error) {
	wait, began := in.WaitMs.duration(), time.Now()
	got, read, err := q.board.Phase(q.ctx, in.Phase, wait, q.pastOptions(in.readingPast))
	if err != nil {
		return nil, err
	}
	// The client rounds the wait down to whole milliseconds.
	waitedOut := wait > 0 && time.Since(began)+time.Millisecond >= wait
	answer, phase := jsonform.Phase(read.Rev, got), got.GetPhase()
	switch {
	case waitedOut && phase.GetStatus() != boardpb.PhaseStatus_PHASE_STATUS_COMPLETED:
		answer.Add("outcome", "timeout")
	case got.GetNotReady():
		return nil, refuse(nextstep.HiddenPhase(phase))
	case wait > 0:
		answer.Add("outcome", "ok")
	}
	return answer, nil
}

// onPhase is embedded in the input of a command on one phase.
type onPhase struct {
	Phase string `path:"phase"`
	inLoop
}

func lockPhase(q *request, in *struct {
	TTLMs *int64 `json:"ttl_ms" doc:"How long the lock lasts. The default is 30 minutes."`
	onPhase
}) (jsonform.Object, error) {
	op := &boardpb.PhaseLock{Phase: in.Phase, DurationMs: in.TTLMs}
	return written(q.doInLoop(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseLock{PhaseLock: op}}))
}

// onLock is embedded in the input of a command on a lock that the caller holds.
type onLock struct {
	Generation uint64 `json:"generation" required:"true" doc:"The generation of your lock."`
	onPhase
}

func renewPhase(q *request, in *struct {
	TTLMs *int64 `json:"ttl_ms" doc:"The default is the lock's own duration."`
	onLock
}) (jsonform.Object, error) {
	op := &boardpb.PhaseRenew{Phase: in.Phase, Generation: in.Generation, DurationMs: in.TTLMs}
	return written(q.doInLoop(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseRenew{PhaseRenew: op}}))
}

func unlockPhase(q *request, in *onLock) (jsonform.Object, error) {
	op := &boardpb.PhaseUnlock{Phase: in.Phase, Generation: in.Generation}
	return written(q.doInLoop(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseUnlock{PhaseUnlock: op}}))
}

// phaseWork says which lock the caller holds and which dependencies it has read. The caller must repeat
// this in each write or completion, because the node remembers nothing of earlier requests.
type phaseWork struct {
	Generation uint64 `json:"generation" doc:"The generation of your lock, if you took one."`
	Inputs     []struct {
		Phase   string `json:"phase" required:"true"`
		Version uint64 `json:"version" required:"true"`
	} `json:"inputs" doc:"The versions of dependencies that you have read since you took the lock."`
}

func (w *phaseWork) inputs() (all []*boardpb.PhaseInput) {
	for _, in := range w.Inputs {
		all = append(all, &boardpb.PhaseInput{Phase: in.Phase, Version: in.Version})
	}
	return all
}

func writePhase(q *request, in *struct {
	Phase       string       `path:"phase"`
	Patch       jsonform.Raw `json:"patch" doc:"An object with the keys to set. It is required unless you delete keys."`
	VersionRead uint64       `json:"version_read" required:"true" doc:"The version that you read; 0 before the first write."`
	DeleteKeys  []string     `json:"delete_keys"`
	Replace     bool         `json:"replace" doc:"The patch replaces all data."`
	Complete    bool         `json:"complete" doc:"Complete the phase in the same commit."`
	phaseWork
	underLease
}) (jsonform.Object, error) {
	op := &boardpb.PhaseWrite{Phase: in.Phase, Patch: in.Patch, VersionRead: &in.VersionRead, DeleteKeys: in.DeleteKeys,
		Replace: in.Replace, Complete: in.Complete, Generation: in.Generation, Inputs: in.inputs()}
	if in.Patch == nil && len(in.DeleteKeys) > 0 {
		op.Patch = []byte("{}")
	}
	held, err := q.parseLease(in.Lease)
	if err != nil {
		return nil, err
	}
	if held != nil {
		op.Fence = held.Ref()
	}
	return written(q.doUnder(held, in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: op}}))
}

func completePhase(q *request, in *struct {
	phaseWork
	onPhase
}) (jsonform.Object, error) {
	op := &boardpb.PhaseComplete{Phase: in.Phase, Generation: in.Generation, Inputs: in.inputs()}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseComplete{PhaseComplete: op}}))
}

func reopenPhase(q *request, in *onPhase) (jsonform.Object, error) {
	op := &boardpb.PhaseReopen{Phase: in.Phase}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseReopen{PhaseReopen: op}}))
}
