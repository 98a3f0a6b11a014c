package cli

import (
	"bufio"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
)

// ConfirmFlags are the flags of a command that asks before it does what cannot be undone.
type ConfirmFlags struct {
	Yes, DryRun bool
}

func (f *ConfirmFlags) Declare(fs *pflag.FlagSet) {
	fs.BoolVar(&f.Yes, "yes", false, "go ahead without asking; required when there is no terminal")
	fs.BoolVar(&f.DryRun, "dry-run", false, "say what would happen, and change nothing")
}

// Confirm tells whether the command may go ahead with the action that what describes. On a terminal it asks the user, and elsewhere it
// requires --yes. With --dry-run it prints the action, and returns false without an error.
func (con *Console) Confirm(f ConfirmFlags, what string) (bool, error) {
	switch {
	case f.DryRun:
		_, _ = fmt.Fprintln(con.Stdout, "would "+what)
		return false, nil
	case f.Yes:
		return true, nil
	case !con.StdinTerminal || !con.StderrTerminal:
		return false, exitcode.Usagef("--yes", "this would %s: say so with --yes", what)
	}
	_, _ = fmt.Fprintf(con.SafeErr(), "This will %s. Go on? [y/N] ", what)
	line, err := bufio.NewReader(con.Stdin).ReadString('\n')
	if answer := strings.ToLower(strings.TrimSpace(line)); err == nil && (answer == "y" || answer == "yes") {
		return true, nil
	}
	return false, &exitcode.Error{Status: exitcode.Other, Msg: "nothing was done"}
}
