package access

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/internal/invite"
)

const loginVariable = "RAFTBOARD_LOGIN"

// loginString finds the text of the string. Several arguments are the pieces of one that a mail program has broken.
func (a *app) loginString(ctx context.Context, args []string, file string) (string, error) {
	switch {
	case len(args) > 0 && file != "":
		return "", exitcode.Usagef("leave out one of them", "both a string and --file were given")
	case slices.Equal(args, []string{userfile.Standard}):
		file = userfile.Standard
	case len(args) == 1 && !invite.Looks(args[0]) && isFile(args[0]):
		return "", exitcode.Usagef("raftboard login --file FILE", "%s is a file, not a login string", args[0])
	case len(args) > 0:
		return strings.Join(args, ""), nil
	case file != "":
	case cli.Getenv(loginVariable) != "":
		return cli.Getenv(loginVariable), nil
	case !a.console.StdinTerminal:
		return "", exitcode.Usagef("give it as the argument, with - on standard input, with --file, or in "+loginVariable,
			"the login string is missing; an operator gets one from raftboard invite NAME")
	}
	if a.console.StdinTerminal && (file == "" || file == userfile.Standard) {
		return a.askForString(ctx)
	}
	text, err := a.console.In.Text(file)
	return string(text), err
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// askForString keeps the string off the screen, and out of the shell's history.
func (a *app) askForString(ctx context.Context) (string, error) {
	fd := int(os.Stdin.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	_, _ = fmt.Fprint(a.console.Stderr, "Paste the login string (it is not shown), and press Enter: ")
	defer func() { _, _ = fmt.Fprintln(a.console.Stderr) }()
	var text []byte
	read := make(chan error, 1)
	go func() { // nothing can interrupt the read, so after Ctrl-C it ends with the process
		var err error
		text, err = term.ReadPassword(fd)
		read <- err
	}()
	select {
	case err := <-read:
		return string(text), err
	case <-ctx.Done():
		_ = term.Restore(fd, before) // a terminal that is gone needs no echo
		return "", ctx.Err()
	}
}
