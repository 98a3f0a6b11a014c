package cli

import (
	"bufio"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
)

// ConfirmFlags belong to every verb that can't be taken back.
type ConfirmFlags struct {
	Yes, DryRun bool
}

func (f *ConfirmFlags) Declare(fs *pflag.FlagSet) {
	fs.BoolVar(&f.Yes, "yes", false, "go ahead without asking; required when there is no terminal")
	fs.BoolVar(&f.DryRun, "dry-run", false, "say what would happen, and change nothing")
}

// Confirm asks on a terminal; elsewhere the verb needs --yes.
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
