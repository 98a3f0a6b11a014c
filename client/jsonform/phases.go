package jsonform

import (
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// PhaseStatus is the status of a phase as a word.
func PhaseStatus(p *boardpb.Phase) string {
	return EnumWord(p.GetStatus().String(), "PHASE_STATUS_")
}

func phaseObject(row *wirepb.PhaseAnswer) Object {
	p := row.GetPhase()
	o := Obj("id", p.GetId(), "status", PhaseStatus(p), "version", p.GetVersion())
	o.AddSet("name", p.GetName())
	o.AddSet("owner", p.GetOwner())
	o.AddSet("dependencies", p.GetDependencies())
	o.AddSet("strict", p.GetStrict())
	o.AddSet("stale_inputs", p.GetStaleInputs())
	o.AddSet("execution", p.GetExecution())
	o.AddSet("locked_by", row.GetLockedBy())
	o.AddSet("locked_until", Time(row.GetLockedUntilWallMs()))
	o.AddSet("lock_generation", row.GetLockGeneration())
	expected, inputs := []Object{}, []Object{}
	for _, x := range p.GetExpected() {
		expected = append(expected, Obj("key", x.GetKey(), "type", x.GetType()))
	}
	for _, in := range p.GetInputs() {
		inputs = append(inputs, Obj("phase", in.GetPhase(), "version", in.GetVersion()))
	}
	o = append(o, Obj("expected_data", expected, "inputs", inputs, "time", Time(p.GetWallMs()))...)
	if d := row.GetData(); d != nil {
		o.Add("data", Raw(d.GetData()))
	}
	return o
}

// Phase is one phase, with its data if the caller may read it.
func Phase(rev uint64, got *wirepb.PhaseAnswer) Object {
	return append(Obj("rev", rev), phaseObject(got)...)
}

// Phases lists phases.
func Phases(rev uint64, rows []*wirepb.PhaseAnswer) Object {
	return Obj("rev", rev, "phases", Each(rows, phaseObject))
}

// Detected says whether a write to a phase would conflict.
func Detected(rev uint64, phase string, d *wirepb.DetectAnswer) Object {
	return Obj("rev", rev, "phase", phase,
		"conflict", d.GetConflict(), "version_read", d.GetVersionRead(), "version_current", d.GetVersionCurrent(),
		"modified_by", d.GetModifiedBy(), "theirs", append([]string{}, d.GetTheirs()...), "overlap", append([]string{}, d.GetOverlap()...),
		"mergeable", d.GetMergeable(), "suggested", d.GetSuggested(), "not_ready", d.GetNotReady())
}

// Conflicts is a page of escalated conflicts.
func Conflicts(rev uint64, got *wirepb.ConflictsAnswer) Object {
	o := Obj("rev", rev, "conflicts", Each(got.GetConflicts(), conflictObject))
	o.AddSet("forgotten_rev", got.GetForgottenRev())
	o.AddSet("next", got.GetNext())
	return o
}

func conflictObject(c *boardpb.PhaseConflict) Object {
	o := Obj("id", c.GetId(), "phase", c.GetPhase(), "base_version", c.GetBaseVersion(), "current_version", c.GetCurrentVersion(),
		"overlap", append([]string{}, c.GetOverlap()...))
	if len(c.GetLocal()) > 0 { // absent if the caller may not read the phase
		o.Add("local", Raw(c.GetLocal()))
		o.Add("current", Raw(c.GetCurrent()))
	}
	o.Add("raised_by", c.GetRaisedBy())
	o.Add("time", Time(c.GetWallMs()))
	o.AddSet("resolution", c.GetResolution())
	o.AddSet("resolved_by", c.GetResolvedBy())
	o.AddSet("resolved_version", c.GetResolvedVersion())
	return o
}

func executionObject(v *boardpb.Execution) Object {
	return Obj("execution", v.GetId(), "time", Time(v.GetWallMs()), "rev", v.GetRev(),
		"author", v.GetAuthor(), "fresh_phases", v.GetFreshPhases())
}

// Executions lists the executions that began at or after forgottenRev.
func Executions(rev uint64, rows []*boardpb.Execution, forgottenRev uint64) Object {
	o := Obj("rev", rev, "executions", Each(rows, executionObject))
	o.AddSet("forgotten_rev", forgottenRev)
	return o
}
