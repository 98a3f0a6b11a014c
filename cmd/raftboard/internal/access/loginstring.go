package access

import (
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/transport/invite"
)

const loginVariable = "RAFTBOARD_LOGIN"

// loginString returns the login string from the argument, --file, RAFTBOARD_LOGIN or the terminal.
func (a *app) loginString(args []string, file string) (string, error) {
	switch {
	case len(args) > 0 && file != "":
		return "", exitcode.Usagef("leave out one of them", "both a string and --file were given")
	case len(args) > 0 || file != "": // ReadInvitation reads it below
	case cli.Getenv(loginVariable) != "":
		return cli.Getenv(loginVariable), nil
	case a.console.StdinTerminal:
		file = userfile.Standard
	default:
		return "", exitcode.Usagef("give it as the argument, with - on standard input, with --file, or in "+loginVariable,
			"the login string is missing; an operator gets one from raftboard invite NAME")
	}
	return a.console.ReadInvitation(invite.Login, args, file, "file")
}
