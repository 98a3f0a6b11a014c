package boards

import (
	"context"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
)

const settingsTries = 10

// updateSettings applies a change to the board's newest settings. It starts again if they change meanwhile,
// as they do at every first write under dev --any-key.
func (a *app) updateSettings(ctx context.Context, change func(*boardpb.BoardSettings) error) (*boardpb.Result, error) {
	for try := 1; ; try++ {
		answer, err := a.remote.Describe(ctx)
		if err != nil {
			return nil, err
		}
		settings := jsonform.EffectiveSettings(answer.GetHead().GetSettings())
		if err := change(settings); err != nil {
			return nil, err
		}
		r, err := a.sendSettings(ctx, settings, answer.GetHead().GetSettingsVersion())
		if r.GetOutcome() != boardpb.Outcome_OUTCOME_CONFLICT || try == settingsTries {
			return cli.Settled(r, err)
		}
	}
}

func (a *app) sendSettings(ctx context.Context, settings *boardpb.BoardSettings, ifVersion uint64) (*boardpb.Result, error) {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return nil, err
	}
	r, err := c.SetBoard(ctx, a.g.Board, settings, ifVersion)
	if r.GetOutcome() == boardpb.Outcome_OUTCOME_OK {
		a.warnOfRemovedNamespaces(ctx, settings)
	}
	return r, err
}

func (a *app) changeSettings(ctx context.Context, args []string) error {
	var sent *boardpb.BoardSettings
	r, err := a.updateSettings(ctx, func(s *boardpb.BoardSettings) error {
		sent = s
		return ChangeSettings(a.console, s, args)
	})
	if err != nil {
		return err
	}
	a.noteUnchangedTwins(sent, args)
	return a.console.PrintResult(r, "changed the settings of board "+a.g.Board+changedQueues(sent, args))
}

// replaceSettings replaces all settings with those of a file. If somebody else changes them meanwhile, it does not try again, because
// that would undo the other change.
func (a *app) replaceSettings(ctx context.Context, file string) error {
	answer, err := a.remote.Describe(ctx)
	if err != nil {
		return err
	}
	settings, err := a.readSchema(file)
	if err != nil {
		return err
	}
	r, err := cli.Settled(a.sendSettings(ctx, settings, answer.GetHead().GetSettingsVersion()))
	if err != nil {
		return err
	}
	return a.console.PrintResult(r, "changed the settings of board "+a.g.Board)
}
