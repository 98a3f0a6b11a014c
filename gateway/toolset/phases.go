package toolset

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/fence"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

func phaseTools() []Tool {
	phase := param{"phase", aName, ""}
	generation := param{"generation", aNumber, "of your lock"}
	versionRead := param{"version_read", aNumber, "the version that your data is based on; 0 at first"}
	// The number before each list of params says how many of them, from the first on, are required.
	return []Tool{
		define("phase_read", Reads, "Read a phase, which is one stage of a long job, or list the phases if you name none. "+
			"Another agent's data may be hidden until its phase is completed; give wait to wait for that.",
			0, []param{{"phase", aString, ""}, {"wait", aWait, ""}, {"from_byte", aNumber, "continues long data"}, {"after", aString, "continues the list"}}, readPhase),
		define("phase_define", Replaces, "Define a phase. You need the role orchestrator.",
			1, []param{phase, {"needs", aList, "phases that must be completed first"},
				{"expect", aList, "keys that its data must have, such as sources:array or summary:string"}}, definePhase),
		define("phase_lock", Replaces, "Lock a phase to become its owner; lock it again to extend the lock. Or unlock it, or reopen a completed phase.",
			1, []param{phase, {"action", oneOf("lock", "unlock", "reopen"), "default: lock"}, generation, {"ttl", aTTL, ""}}, lockPhase),
		define("phase_write", Replaces, "Change top-level keys of a phase's data, complete the phase, or both. Others' changes to other keys are kept.",
			2, []param{phase, versionRead, {"data", anObject, ""}, {"delete_keys", aList, ""}, {"complete", aFlag, ""}, generation}, writePhase),
		define("phase_resolve", Replaces, "Resolve a conflict of phase_write: merge if no keys overlap, replace all data with yours (local), "+
			"keep theirs (remote), or ask a supervisor (escalate).",
			5, []param{phase, {"strategy", oneOf("merge", "local", "remote", "escalate"), ""}, {"data", anObject, "yours"}, versionRead,
				{"version_seen", aNumber, "the version that it conflicted with"}, generation}, resolvePhase),
	}
}

// phaseInput has the arguments of all phase tools. Each schema admits only its own.
type phaseInput struct {
	Phase, After, Action, Strategy string
	Needs, Expect                  []string
	Wait, TTL                      seconds
	Data                           *json.RawMessage
	Complete                       bool
	Generation                     float64
	DeleteKeys                     []string `json:"delete_keys"`
	FromByte                       float64  `json:"from_byte"`
	VersionRead                    float64  `json:"version_read"`
	VersionSeen                    float64  `json:"version_seen"`
}

func readPhase(ctx context.Context, a *Agent, in phaseInput) (*client.Observation, error) {
	if in.Phase == "" {
		return listPhases(ctx, a, in.After)
	}
	row, _, err := a.board().Phase(ctx, in.Phase, in.Wait.wait(), client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if row.NotReady {
		return &client.Observation{Outcome: "not_ready", Version: row.Phase.GetVersion(), Text: "not_ready: its data is hidden until it is completed.\n" +
			modeltext.Fence(describePhase(row)) + "\n" + nextstep.Of(nextstep.Call{}, nextstep.HiddenPhase(row.Phase)).Tool(nil)}, nil
	}
	data := cmp.Or(fence.JSON(row.Data.GetData()), "{}")
	from := runeStart(data, int(min(in.FromByte, float64(len(data)))))
	text, _ := modeltext.Fit(pageBytes, pageBytes/8, func(room int) (string, error) {
		to := runeStart(data, from+room)
		about := describePhase(row)
		part := "data:\n" + indent(data[from:to])
		body := about + "\n" + part
		if len(about) > pageBytes { // so long an answer may be cut, so the data comes first
			body = part + "\n" + about
		}
		text := modeltext.Fence(body)
		if to < len(data) {
			text += fmt.Sprintf("\nThe data has %d bytes. For more, call phase_read with from_byte %d", len(data), to)
		}
		return text, nil
	})
	return &client.Observation{Outcome: "ok", Text: text, Version: row.Phase.GetVersion()}, nil
}

func listPhases(ctx context.Context, a *Agent, after string) (*client.Observation, error) {
	return answer(modeltext.Fit(pageRows, 1, func(limit int) (string, error) {
		page, _, err := a.board().Phases(ctx, after, uint32(limit), client.ReadOptions{})
		if len(page.GetPhases()) == 0 {
			return "There are no phases here. To define one, call phase_define.", err
		}
		var rows lines
		for _, row := range page.Phases {
			rows.add("%s", describePhase(row))
		}
		out := lines{modeltext.Fence(rows.String())}
		if page.Next != "" {
			out.add("For more, call phase_read with after %s", page.Next)
		}
		return out.String(), nil
	}))
}

func describePhase(row *wirepb.PhaseAnswer) string {
	p := row.Phase
	var parts, expected lines
	for _, key := range p.Expected {
		expected.add("%s:%s", key.Key, key.Type)
	}
	parts.add("- %s: %s, version %d", p.Id, word(p.Status, "PHASE_STATUS_"), p.Version)
	for _, part := range []struct {
		applies bool
		text    string
	}{
		{p.Name != "", "named " + p.Name},
		{p.Owner != "", "owner " + p.Owner},
		{row.LockedBy != "", fmt.Sprintf("locked by %s (generation %d)", row.LockedBy, row.LockGeneration)},
		{len(p.Dependencies) > 0, "needs " + strings.Join(p.Dependencies, " ")},
		{len(expected) > 0, "expects " + strings.Join(expected, " ")},
		{p.StaleInputs, "built on a phase that was reopened since"},
		{p.Escalated, "a conflict waits for a supervisor"},
	} {
		if part.applies {
			parts = append(parts, part.text)
		}
	}
	return fence.Line(strings.Join(parts, ", "))
}

func definePhase(ctx context.Context, a *Agent, in phaseInput) (*client.Observation, error) {
	spec := &boardpb.PhaseSpec{Id: in.Phase, Dependencies: in.Needs}
	for _, pair := range in.Expect {
		colon := strings.LastIndexByte(pair, ':')
		if colon < 0 {
			return nil, badInput("expect: %.64q is not KEY:TYPE", pair)
		}
		spec.Expected = append(spec.Expected, &boardpb.ExpectedKey{Key: pair[:colon], Type: pair[colon+1:]})
	}
	op := &boardpb.PhaseDefine{Phases: []*boardpb.PhaseSpec{spec}}
	if _, err := a.do(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: op}}); err != nil {
		return nil, err
	}
	return ok("defined phase %s.", in.Phase)
}

func lockPhase(ctx context.Context, a *Agent, in phaseInput) (*client.Observation, error) {
	h := lease.Handle{Key: "phase:" + in.Phase, Generation: uint64(in.Generation)}
	switch in.Action {
	case "reopen":
		if _, err := a.do(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseReopen{PhaseReopen: &boardpb.PhaseReopen{Phase: in.Phase}}}); err != nil {
			return nil, err
		}
		return ok("reopened phase %s.", in.Phase)
	case "unlock":
		if h.Generation == 0 { // models often send 0 for an argument that they mean to leave out
			if err := a.inLoop(ctx, func(loop *client.Loop) (err error) {
				h.Generation, _, err = loop.Generation(ctx, h.Key)
				return err
			}); err != nil {
				return nil, err
			}
		}
		op := &boardpb.PhaseUnlock{Phase: in.Phase, Generation: h.Generation}
		if _, err := a.do(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseUnlock{PhaseUnlock: op}}); err != nil {
			return nil, err
		}
		a.finished(h.Key, h.Generation)
		return ok("unlocked phase %s.", in.Phase)
	}
	var res *boardpb.Result
	err := a.inLoop(ctx, func(loop *client.Loop) (err error) {
		op := &boardpb.PhaseLock{Phase: in.Phase, DurationMs: in.TTL.orDefault()}
		res, err = accepted(loop.Do(client.WithIdempotencyKey(ctx, a.Key), &boardpb.Command{Op: &boardpb.Command_PhaseLock{PhaseLock: op}}))
		h.Incarnation = loop.Board().Incarnation()
		h.Loop = loop.ID()
		h.Generation = res.GetGeneration()
		return err
	})
	if err != nil {
		return nil, err
	}
	lead := "locked"
	if res.Renewed {
		lead = "you already hold this, so the lock was only extended:"
	}
	return ok("%s phase %s (generation %d, %s). Get its version with phase_read, then call phase_write with this generation.",
		lead, in.Phase, h.Generation, a.granted(h, res))
}

func writePhase(ctx context.Context, a *Agent, in phaseInput) (*client.Observation, error) {
	op := &boardpb.PhaseWrite{Phase: in.Phase, Patch: []byte("{}"), VersionRead: new(uint64(in.VersionRead)), DeleteKeys: in.DeleteKeys,
		Generation: uint64(in.Generation), Complete: in.Complete}
	cmd := &boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: op}}
	switch {
	case in.Data != nil:
		op.Patch = *in.Data
	case len(in.DeleteKeys) > 0: // the write only deletes keys, so its patch stays empty
	case in.Complete:
		cmd.Op = &boardpb.Command_PhaseComplete{PhaseComplete: &boardpb.PhaseComplete{Phase: in.Phase, Generation: op.Generation, VersionRead: op.VersionRead}}
	default:
		return nil, badInput("give data, delete_keys or complete")
	}
	res, err := a.do(ctx, cmd)
	if res.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT {
		return phaseConflict(res), nil
	}
	if err != nil {
		return nil, err
	}
	seen := &client.Observation{Outcome: "ok", Ref: fmt.Sprintf("phase:%s@%d", in.Phase, res.Version), Version: res.Version}
	seen.Text = "wrote " + seen.Ref
	if in.Complete {
		a.finished("phase:"+in.Phase, 0)
		seen.Text = "completed " + seen.Ref
	}
	if res.Merged {
		seen.Text += ", merged with others' changes to other keys"
	}
	return seen, nil
}

// phaseConflict words a conflict. It includes the phase's current data, because phase_read would hide that
// from a writer who is not the owner.
func phaseConflict(r *boardpb.Result) *client.Observation {
	data := fence.JSON(r.Value)
	if end := runeStart(data, pageBytes); end < len(data) {
		data = fmt.Sprintf("%s\n(the first %d of %d bytes)", data[:end], end, len(data))
	}
	return &client.Observation{Outcome: "version_conflict", Version: r.Version, Text: fmt.Sprintf(
		"version_conflict: nothing was written.\n%s\nMerge and call phase_write with version_read %d, or call phase_resolve with version_seen %[2]d",
		modeltext.Fence(r.Message+"\ndata:\n"+indent(data)), r.Version)}
}

func resolvePhase(ctx context.Context, a *Agent, in phaseInput) (*client.Observation, error) {
	op := &boardpb.PhaseResolve{Phase: in.Phase, Local: *in.Data, VersionRead: new(uint64(in.VersionRead)), VersionSeen: uint64(in.VersionSeen),
		Strategy: boardpb.PhaseStrategy(boardpb.PhaseStrategy_value["PHASE_STRATEGY_"+strings.ToUpper(in.Strategy)]), Generation: uint64(in.Generation)}
	switch res, err := a.do(ctx, &boardpb.Command{Op: &boardpb.Command_PhaseResolve{PhaseResolve: op}}); {
	case in.Strategy == "escalate" && res.GetOutcome() == boardpb.Outcome_OUTCOME_ESCALATED:
		return ok("escalated as conflict %s. Until a supervisor decides, you can change only the other keys.", res.Field)
	case res.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT:
		return phaseConflict(res), nil
	case err != nil:
		return nil, err
	default:
		return ok("resolved: phase %s is at version %d.", in.Phase, res.Version)
	}
}
