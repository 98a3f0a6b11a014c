package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const phaseFormHint = "raftboard phase define --help shows the form"

// definePhases checks a whole document, and then defines its phases, in batches as large as one command allows.
func (a *app) definePhases(ctx context.Context, path string) error {
	file, err := a.readPhases(path)
	if err != nil {
		return err
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	existing, _, err := a.allPhases(ctx, b, 0)
	if err != nil && !errors.Is(err, client.ErrNotFound) { // the first write may create the board
		return cli.Refused(err)
	}
	specs, err := file.Ordered(existing)
	if err != nil {
		return badPhases(path, err)
	}
	var last *boardpb.Result
	defined := 0
	for batch := range slices.Chunk(specs, state.MaxPhaseList) {
		if last, err = a.remote.Apply(ctx, defineCommand(batch...)); err != nil {
			if defined > 0 {
				a.console.Warn("warning: %d of %d phases were defined; it is safe to repeat the command", defined, len(specs))
			}
			return err
		}
		defined += len(batch)
	}
	if file.HasState {
		a.console.Warn("%s: only the definitions were used; data, owners, locks and conflicts are not imported", userfile.Label(path))
	}
	return a.console.PrintResult(last, "defined "+cli.CountOf(defined, "phase"))
}

func (a *app) readPhases(path string) (file planFile, err error) {
	var document yaml.Node
	if err := a.console.In.Decode(path, phaseFormHint, &document); err != nil {
		return file, err
	}
	if file, err = parsePlan(document.Content[0]); err != nil {
		return file, badPhases(path, err)
	}
	for _, spec := range file.Phases {
		cmd := defineCommand(spec)
		cmd.Board, cmd.Actor = state.DefaultBoard, &boardpb.Actor{Principal: "anybody"} // only the shape is checked
		if bad := board.Check(cmd); bad != nil {
			return file, badPhases(path, fmt.Errorf("phase %.80q: %s", spec.Id, strings.ReplaceAll(bad.Message, "phases/0/", "")))
		}
	}
	return file, nil
}

func badPhases(path string, err error) error {
	return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("%s: %v", userfile.Label(path), err), phaseFormHint)
}

func defineCommand(specs ...*boardpb.PhaseSpec) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: &boardpb.PhaseDefine{Phases: specs}}}
}

// phaseDefinitions is the document that definePhases reads.
func (a *app) phaseDefinitions(ctx context.Context, b *client.Board, atRev uint64) (jsonform.Object, uint64, error) {
	phases, rev, err := a.allPhases(ctx, b, atRev)
	return planDocument(phases), rev, err
}

// allPhases reads every page at the rev of the first one.
func (a *app) allPhases(ctx context.Context, b *client.Board, rev uint64) (phases []*boardpb.Phase, _ uint64, _ error) {
	for after := ""; ; {
		page, read, err := b.Phases(ctx, after, 1000, a.remote.ReadingAt(rev))
		if err != nil {
			return nil, 0, err
		}
		for _, row := range page.GetPhases() {
			phases = append(phases, row.GetPhase())
		}
		after, rev = page.GetNext(), read.Rev
		if after == "" {
			return phases, rev, nil
		}
	}
}
