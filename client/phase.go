package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// DefinePhases makes phases, or changes name and expected keys of those that have data
// (orchestrator).
func (w writes) DefinePhases(ctx context.Context, phases ...*boardpb.PhaseSpec) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: &boardpb.PhaseDefine{Phases: phases}}})
}

// BeginExecution begins an execution of the team's work (orchestrator): every record and event
// stores its id from this commit on. Keys stay. With freshPhases the phases start anew, pending,
// without data and owner, and their locks end; else they go on. What they were can be read with
// ReadOptions.Execution. ErrExists says that it runs already.
func (w writes) BeginExecution(ctx context.Context, id string, freshPhases bool) (*boardpb.Result, error) {
	op := &boardpb.ExecutionBegin{Id: id, FreshPhases: freshPhases}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_ExecutionBegin{ExecutionBegin: op}})
}

// Executions lists those that were begun on the board, the oldest first: the newest 1,024.
func (b *Board) Executions(ctx context.Context, opts ReadOptions) ([]*boardpb.Execution, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Executions{Executions: &wirepb.ExecutionsQuery{}}})
	return resp.GetExecutions().GetExecutions(), at, err
}

// maxInputs bounds the versions that one write names.
const maxInputs = 64

// wasShown notes completed phases that the server showed, for the inputs of later writes.
func (b *Board) wasShown(rows ...*wirepb.PhaseAnswer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, row := range rows {
		p := row.GetPhase()
		if p.GetStatus() != boardpb.PhaseStatus_PHASE_STATUS_COMPLETED || row.GetData() == nil {
			continue
		}
		b.phasesRead[p.Id] = p.Version
	}
}

// fillInputs names what this handle read to a write or complete of a phase that names no inputs
// (SPEC PH-11); the server takes those that the phase depends on. A command under a key of the
// caller's stays as it is, because a repeat must have the same body.
func (b *Board) fillInputs(ctx context.Context, cmd *boardpb.Command) (err error) {
	if stringFrom(ctx, identityKey) != "" {
		return nil
	}
	switch op := cmd.Op.(type) {
	case *boardpb.Command_PhaseWrite:
		if len(op.PhaseWrite.Inputs) == 0 {
			op.PhaseWrite = proto.CloneOf(op.PhaseWrite) // the caller may send its own again
			op.PhaseWrite.Inputs, err = b.inputsOf(ctx, op.PhaseWrite.Phase)
		}
	case *boardpb.Command_PhaseComplete:
		if len(op.PhaseComplete.Inputs) == 0 {
			op.PhaseComplete.Inputs, err = b.inputsOf(ctx, op.PhaseComplete.Phase)
		}
	}
	return err
}

// inputsOf lists the phases that this handle read. If a command cannot name so many, it lists only
// the dependencies of the given phase, which always fit.
func (b *Board) inputsOf(ctx context.Context, phase string) (inputs []*boardpb.PhaseInput, err error) {
	b.mu.Lock()
	read := maps.Clone(b.phasesRead)
	b.mu.Unlock()
	ids := slices.Sorted(maps.Keys(read))
	if len(ids) > maxInputs {
		ids, err = b.dependenciesOf(ctx, phase)
	}
	for _, id := range ids {
		if version, ok := read[id]; ok {
			inputs = append(inputs, &boardpb.PhaseInput{Phase: id, Version: version})
		}
	}
	return inputs, err
}

// dependenciesOf uses the list of phases, because a read of the phase itself would leave a receipt.
func (b *Board) dependenciesOf(ctx context.Context, phase string) ([]string, error) {
	for after := ""; ; {
		page, _, err := b.Phases(ctx, after, 0, ReadOptions{})
		for _, row := range page.GetPhases() {
			if row.GetPhase().GetId() == phase {
				return row.Phase.Dependencies, nil
			}
		}
		if after = page.GetNext(); after == "" {
			return nil, err
		}
	}
}

// WritePhase changes top-level keys of a phase's data. VersionRead of the write is mandatory.
// Without a generation the lock is taken for this one commit, unless the loop holds it. The
// outcome is conflict where somebody changed one of the keys since: the Result then carries
// the current data and the keys that overlap.
func (w writes) WritePhase(ctx context.Context, write *boardpb.PhaseWrite) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: write}})
}

// CompletePhase ends a phase (its owner). Inputs are versions of its dependencies that were
// read since its lock was granted; without any they are those that this handle of the board read.
func (w writes) CompletePhase(ctx context.Context, phase string, generation uint64, inputs ...*boardpb.PhaseInput) (*boardpb.Result, error) {
	op := &boardpb.PhaseComplete{Phase: phase, Generation: generation, Inputs: inputs}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseComplete{PhaseComplete: op}})
}

// ReopenPhase takes a completed phase up again (supervisor, or its owner while no phase that
// depends on it is in progress).
func (w writes) ReopenPhase(ctx context.Context, phase string) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseReopen{PhaseReopen: &boardpb.PhaseReopen{Phase: phase}}})
}

// LockPhase takes the lock of a phase for this loop; duration 0 is 30 minutes. Keepalives of
// the loop renew it. The error may be ErrHeld or ErrNotReady.
func (l *Loop) LockPhase(ctx context.Context, phase string, duration time.Duration) (*boardpb.Result, error) {
	leave, err := l.gate.enter(ctx, claiming, "phase:"+phase)
	if err != nil {
		return nil, err
	}
	defer leave()
	op := &boardpb.PhaseLock{Phase: phase, DurationMs: millis(duration)}
	res, err := l.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseLock{PhaseLock: op}})
	if err == nil {
		l.mu.Lock()
		l.locks[phase] = res.Generation
		l.mu.Unlock()
	}
	return res, err
}

// unlockUnawaited gives back a lock whose answer nobody awaited: keepalives of the loop would hold
// it for ever. A caller that asked again has the same lock, and keeps it.
func (l *Loop) unlockUnawaited(op *boardpb.PhaseLock, res *boardpb.Result) {
	if op == nil || res.Outcome != boardpb.Outcome_OUTCOME_OK || res.Renewed {
		return
	}
	leave, err := l.gate.enter(l.c.ctx, givingBack, "phase:"+op.Phase)
	if err != nil {
		return // the client has closed, so nothing renews the lock
	}
	defer leave()
	l.mu.Lock()
	awaited := l.locks[op.Phase] == res.Generation
	l.mu.Unlock()
	if awaited {
		return
	}
	if _, err := l.UnlockPhase(l.c.ctx, op.Phase, res.Generation); err != nil {
		l.addLetGo(&boardpb.LeaseRef{Key: "phase:" + op.Phase, Generation: res.Generation})
	}
}

// RenewPhase extends a lock of this loop; duration 0 is that of the grant.
func (l *Loop) RenewPhase(ctx context.Context, phase string, generation uint64, duration time.Duration) (*boardpb.Result, error) {
	op := &boardpb.PhaseRenew{Phase: phase, Generation: generation, DurationMs: millis(duration)}
	return l.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseRenew{PhaseRenew: op}})
}

// UnlockPhase gives a lock of this loop back.
func (l *Loop) UnlockPhase(ctx context.Context, phase string, generation uint64) (*boardpb.Result, error) {
	op := &boardpb.PhaseUnlock{Phase: phase, Generation: generation}
	return l.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseUnlock{PhaseUnlock: op}})
}

// Phase reads one phase. Before it is completed only its owner, the holder of its lock, an
// orchestrator, a supervisor and the role backup see its data; to others the answer says NotReady, at the
// latest after wait, which is at most a minute. With AtRev nothing is waited for, and who sees the
// data of then is decided by what the phase is today.
func (b *Board) Phase(ctx context.Context, id string, wait time.Duration, opts ReadOptions) (*wirepb.PhaseAnswer, Read, error) {
	for until := time.Now().Add(wait); ; {
		asked := time.Now()
		q := &wirepb.PhaseQuery{Phase: id, WaitMs: max(0, until.Sub(asked).Milliseconds())}
		resp, at, err := b.readPhase(ctx, q, opts)
		got := resp.GetPhase()
		// One attempt waits no longer than a call may take. An answer that came at once is
		// the caller's own phase, for which the server does not wait.
		if err != nil || got.GetPhase().GetStatus() == boardpb.PhaseStatus_PHASE_STATUS_COMPLETED ||
			!time.Now().Before(until) || time.Since(asked) < time.Second/2 {
			if opts.Execution == "" {
				b.wasShown(got)
			}
			return got, at, err
		}
	}
}

// maxPhaseWaits is how many reads of one client wait for phases at the nodes, where each takes the
// place of a call in flight.
const maxPhaseWaits = 256

// readPhase sends one query. If too many wait already, it waits here for a while instead.
func (b *Board) readPhase(ctx context.Context, q *wirepb.PhaseQuery, opts ReadOptions) (*wirepb.ReadResponse, Read, error) {
	switch {
	case q.WaitMs == 0:
	case b.c.phaseWaits.tryTake():
		defer b.c.phaseWaits.give()
	default:
		_ = b.c.rest(ctx, min(pollEvery, time.Duration(q.WaitMs)*time.Millisecond)) // the read reports a context that ended
		q.WaitMs = 0
	}
	return b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Phase{Phase: q}})
}

// PhasesWithData lists phases with the data that the caller may read. A page ends with the phase
// that fills a MiB. The answer's Next, given as after, continues; Read.Rev tells whether pages
// show one state.
func (b *Board) PhasesWithData(ctx context.Context, after string, limit uint32, opts ReadOptions) (*wirepb.PhasesAnswer, Read, error) {
	q := &wirepb.PhasesQuery{After: after, Limit: limit, Data: true}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Phases{Phases: q}})
	if opts.Execution == "" {
		b.wasShown(resp.GetPhases().GetPhases()...)
	}
	return resp.GetPhases(), at, err
}

// PhaseAudit lists what was done to phases, or tried to, the oldest first: one record for every
// command, refused ones too, and one for what a node saw somebody read within a second. Phase ""
// is all of them; limit 0 is 200, at most 1,000. The answer's Next, given as after, continues; the
// newest ones are kept, as many as the board's setting max_audit says, from the number Oldest on.
func (b *Board) PhaseAudit(ctx context.Context, phase string, after uint64, limit uint32, opts ReadOptions) (*wirepb.AuditAnswer, Read, error) {
	q := &wirepb.AuditQuery{Phase: phase, After: after, Limit: limit}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Audit{Audit: q}})
	return resp.GetAudit(), at, err
}

// Phases lists phases without their data; limit 0 is 200, at most 1,000. The answer's Next,
// given as after, continues.
func (b *Board) Phases(ctx context.Context, after string, limit uint32, opts ReadOptions) (*wirepb.PhasesAnswer, Read, error) {
	q := &wirepb.PhasesQuery{After: after, Limit: limit}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Phases{Phases: q}})
	return resp.GetPhases(), at, err
}

// ResolvePhase says what becomes of data that met a conflict: merge, local, remote or escalate.
// VersionSeen is the version that the conflict was with; if there is another one by now, the
// outcome is a conflict again. With ErrEscalated, a supervisor decides, and until then only
// a supervisor changes the keys that overlap. The Result's Field is the id of the conflict.
func (w writes) ResolvePhase(ctx context.Context, resolve *boardpb.PhaseResolve) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseResolve{PhaseResolve: resolve}})
}

// SettleConflict closes a conflict (supervisor): data, a JSON object, is laid over the phase's
// data; nil keeps what is there. ErrWrongState tells that it was decided already.
func (w writes) SettleConflict(ctx context.Context, id string, data []byte) (*boardpb.Result, error) {
	op := &boardpb.PhaseSettle{Conflict: id, Data: data, KeepCurrent: data == nil}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseSettle{PhaseSettle: op}})
}

// PhaseConflicts lists conflicts that wait for a supervisor, the oldest first. The answer's Next,
// given as after, continues.
func (b *Board) PhaseConflicts(ctx context.Context, q *wirepb.ConflictsQuery, opts ReadOptions) (*wirepb.ConflictsAnswer, Read, error) {
	if q == nil {
		q = &wirepb.ConflictsQuery{}
	}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Conflicts{Conflicts: q}})
	return resp.GetConflicts(), at, err
}

// DetectConflict asks what a write of some keys that was made from a version would meet; without
// keys, of any. It is advice: the write looks again.
func (b *Board) DetectConflict(ctx context.Context, phase string, versionRead uint64, keys []string, opts ReadOptions) (*wirepb.DetectAnswer, Read, error) {
	q := &wirepb.DetectQuery{Phase: phase, VersionRead: versionRead, Keys: keys}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Detect{Detect: q}})
	return resp.GetDetect(), at, err
}
