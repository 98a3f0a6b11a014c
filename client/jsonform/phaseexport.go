package jsonform

import (
	"context"
	"errors"
	"math"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

// AuditFile is where the audit goes unless another name is given.
const AuditFile = "blackboard-audit.jsonl"

// PhaseDocument reads all phases and conflicts at one revision. It passes the last page of conflicts to lastPage,
// because that page says whether older ones are gone.
func PhaseDocument(ctx context.Context, b *client.Board, opts client.ReadOptions, lastPage func(*wirepb.ConflictsAnswer)) (o Object, rev uint64, err error) {
	return PhaseDocumentWithin(ctx, b, opts, math.MaxInt, lastPage)
}

// ErrDocumentTooLarge says that the phases and conflicts exceed the bound of PhaseDocumentWithin.
var ErrDocumentTooLarge = errors.New("the phases and conflicts are too large for one document")

// PhaseDocumentWithin is PhaseDocument that gives up after it has read maxBytes.
func PhaseDocumentWithin(ctx context.Context, b *client.Board, opts client.ReadOptions, maxBytes int, lastPage func(*wirepb.ConflictsAnswer)) (o Object, rev uint64, err error) {
	about, _, err := b.Describe(ctx, client.ReadOptions{Consistency: opts.Consistency, AtLeast: opts.AtLeast, Loop: opts.Loop})
	if err != nil {
		return nil, 0, err
	}
	phases, conflicts := Object{}, []Object{}
	for after := ""; ; {
		got, at, err := b.PhasesWithData(ctx, after, 1000, opts)
		if err != nil {
			return nil, 0, err
		}
		maxBytes -= proto.Size(got)
		if maxBytes < 0 {
			return nil, 0, ErrDocumentTooLarge
		}
		for _, row := range got.GetPhases() {
			phases.Add(row.GetPhase().GetId(), documentPhase(row))
		}
		// Read the next page and the conflicts at the same revision.
		opts.AtRev = at.Rev
		if after = got.GetNext(); after == "" {
			break
		}
	}
	for after := ""; ; {
		got, _, err := b.PhaseConflicts(ctx, &wirepb.ConflictsQuery{Decided: true, Limit: 200, After: after}, opts)
		if err != nil {
			return nil, 0, err
		}
		maxBytes -= proto.Size(got)
		if maxBytes < 0 {
			return nil, 0, ErrDocumentTooLarge
		}
		for _, c := range got.GetConflicts() {
			conflicts = append(conflicts, conflictObject(c))
		}
		if after = got.GetNext(); after == "" {
			lastPage(got)
			break
		}
	}
	execution := opts.Execution
	if execution == "" {
		begun, _, err := b.Executions(ctx, opts)
		if err != nil {
			return nil, 0, err
		}
		// Take the last execution in the list.
		for _, v := range begun {
			execution = v.GetId()
		}
	}
	return Obj("session_id", about.GetHead().GetIncarnation(), "created_at", Time(about.GetHead().GetCreatedWallMs()),
		"board", b.Name(), "execution_id", execution, "rev", opts.AtRev, "phases", phases, "conflicts", conflicts,
		"audit_log", AuditFile), opts.AtRev, nil
}

// documentPhase is a phase in a document. locked_by and locked_until are null if nobody holds the
// lock. data is null if the caller may not read it, and empty at version 0.
func documentPhase(row *wirepb.PhaseAnswer) Object {
	p := row.GetPhase()
	var owner, lockedBy, lockedUntil, data any
	if p.GetOwner() != "" {
		owner = p.GetOwner()
	}
	if row.GetLockedBy() != "" {
		lockedBy, lockedUntil = row.GetLockedBy(), Time(row.GetLockedUntilWallMs())
	}
	switch d := row.GetData(); {
	case d != nil:
		data = Raw(d.GetData())
	case p.GetVersion() == 0:
		data = Object{}
	}
	o := Obj("name", p.GetName(), "status", PhaseStatus(p), "owner", owner, "version", p.GetVersion(), "data", data,
		"locked_by", lockedBy, "locked_until", lockedUntil, "lock_generation", row.GetLockGeneration(),
		"dependencies", append([]string{}, p.GetDependencies()...))
	expected, inputs := Object{}, Object{}
	for _, x := range p.GetExpected() {
		expected.Add(x.GetKey(), x.GetType())
	}
	for _, in := range p.GetInputs() {
		inputs.Add(in.GetPhase(), in.GetVersion())
	}
	return append(o, Obj("expected_data", expected, "strict", p.GetStrict(), "inputs", inputs, "stale_inputs", p.GetStaleInputs())...)
}
