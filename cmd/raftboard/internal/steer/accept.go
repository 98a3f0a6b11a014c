package steer

import (
	"context"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
)

func (a *app) acceptCommand() *cobra.Command {
	var reason string
	c := a.itemCommand(cli.Verb{Use: "accept KEY|PATTERN", Short: "Use outdated results as they are, and let items run that lack input",
		Long: `An item is outdated if it was made from a result that has since been sent back or invalidated. accept makes
it count as good without another run, so results prints it and the items behind it can start.
To redo it instead, use retry --outdated.

The board parks an item without a run if one of its inputs is gone or invalidated. accept lets it run
without that input, and its result is then marked as incomplete.

` + whoMay,
		Example: `raftboard post claims/chapter 1
raftboard post claims/index 2 --needs claims/chapter
raftboard work 'claims/*' --until-empty -- cat
raftboard retry claims/chapter --status done --note "mend the typo"
raftboard accept claims/index --reason "a typo does not change the index"`},
		action{verb: "accept", past: "accepted",
			apply: func(ctx context.Context, b *client.Board, items client.Selection) (client.Steered, error) {
				return b.Accept(ctx, items, reason)
			},
			instead: a.seeWhy,
			wanted:  func() string { return "is outdated or lacks input" }}, nil)
	c.Flags().StringVar(&reason, "reason", "", "record this reason in the feed")
	return c
}

// seeWhy is the hint for an item that is not outdated, whatever its status.
func (a *app) seeWhy(key string, _ boardpb.ItemStatus) string {
	return a.console.Hint("{why $key} shows how it stands", key)
}
