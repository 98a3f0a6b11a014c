package data

import (
	"context"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
)

func (a *app) deleteCommand() *cobra.Command {
	var lease cli.LeaseFlags
	var version uint64
	var yes, dryRun bool
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "delete KEY|PATTERN", Short: "Delete a key, or all keys that match a pattern",
		Long: `If the key is written again, its version numbers continue.

A pattern needs --yes. Without it, delete shows what matches and exits
with 7. With it, delete spares and names each key that you may not delete (exit code 6), and each
that is held, is needed, or has changed since the command began (exit code 4). It deletes the others.
If nothing matches, it says so and exits with 0.

Earlier versions stay in the key's history, and erase removes those too. For the items of a queue,
see also cancel and purge.`,
		Example: `raftboard set plan/old 1
raftboard delete plan/old
raftboard delete 'plan/old-*' --yes`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			pattern, hasVersion := cli.AsPattern(args[0]), c.Flags().Changed("if-version")
			switch {
			// Passed on, a version of 0 would make the board delete whichever version the key has.
			case hasVersion && version == 0:
				return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, "--if-version is 0, and a delete cannot demand that the key is absent",
					"name the version that you read, or leave --if-version out")
			case isPattern(pattern) && (hasVersion || lease.Given() != nil):
				return cli.Refusal(boardpb.Code_CODE_BAD_KEY, "--if-version and --gen are for one key, and "+pattern+" is a pattern",
					a.console.Hint("{delete $pattern --dry-run} shows what matches", pattern))
			case dryRun, isPattern(pattern) && !yes:
				return a.previewDelete(ctx, pattern, dryRun)
			// The argument ends in a slash. It is refused, because "cache/$id" with an empty variable must not delete all of cache.
			case pattern != args[0]:
				return cli.Refusal(boardpb.Code_CODE_BAD_KEY, args[0]+" ends in /, so nothing was deleted",
					a.console.Hint("to see the keys below it: {delete $pattern --dry-run}", pattern))
			case isPattern(pattern):
				return a.deleteMatches(ctx, pattern)
			}
			return a.deleteKey(ctx, &boardpb.Delete{Key: args[0], IfVersion: version, Generation: lease.Of(args[0])}, yes)
		}})
	lease.Declare(c.Flags())
	c.Flags().Uint64Var(&version, "if-version", 0, "delete only if the key has this version; shared namespaces need it, or --yes")
	c.Flags().BoolVar(&yes, "yes", false, "delete what matches now, without naming versions")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show what matches, change nothing, and exit with 0")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) deleteKey(ctx context.Context, op *boardpb.Delete, yes bool) error {
	if yes && op.IfVersion == 0 {
		b, err := a.remote.Board(ctx)
		if err != nil {
			return err
		}
		got, _, err := b.Get(ctx, op.Key, a.remote.Reading())
		if err != nil {
			return cli.Refused(err)
		}
		op.IfVersion = got.GetEntry().GetVersion()
	}
	err := a.write(ctx, "deleted", &boardpb.Command{Op: &boardpb.Command_Delete{Delete: op}}, transfer.Attach{})
	if refusalIn(err).GetField() == "if_version" {
		return cli.Hinted(err, "add --if-version, or --yes for whichever version is current")
	}
	return err
}
