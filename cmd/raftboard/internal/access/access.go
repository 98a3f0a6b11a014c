package access

import (
	"github.com/spf13/cobra"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/internal/cli"
)

type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
	store   profile.Store
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, store: profile.UserStore()}
	return []*cobra.Command{a.inviteCommand(), a.loginCommand(), a.logoutCommand(), a.profileCommand()}
}
