package team

import (
	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
)

type app struct {
	g         *cli.Globals
	console   *cli.Console
	remote    *cli.Remote
	completer cli.Completer
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, completer: cli.Completer{Remote: remote}}
	return []*cobra.Command{a.sendCommand(), a.inboxCommand(), a.lockCommand(), a.unlockCommand(), a.locksCommand(), a.whoCommand()}
}
