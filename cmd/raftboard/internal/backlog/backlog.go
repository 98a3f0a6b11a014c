package backlog

import (
	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
)

type app struct {
	g         *cli.Globals
	console   *cli.Console
	remote    *cli.Remote
	completer cli.Completer

	// While a post runs inside a job, "raftboard step --wait-for" must not suspend that job. beginPost blocks such steps,
	// and endPost lets them go on.
	endPost func()
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, completer: cli.Completer{Remote: remote}, endPost: func() {}}
	return []*cobra.Command{a.postCommand(), a.needsCommand(), remote.NotingNested(a.resultsCommand()), remote.NotingNested(a.purgeCommand())}
}
