package main

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/guess"
	"raftboard/internal/errors/mend"
)

// suggest prints the user's own command line, corrected, after an error. It offers only a line that passes the
// checks of its flags and arguments. It returns false if it had nothing to say.
func (a *app) suggest(ctx context.Context, line *guess.Line, err error) bool {
	refused, byBoard := errors.AsType[*exitcode.Refused](err)
	mendable := byBoard && mend.Applies(refused.Result)
	// An *exitcode.Error is the command's own. The exit status of a child process, which a command may pass on, is not one.
	own, byCommand := errors.AsType[*exitcode.Error](err)
	misused := byCommand && own.Status == exitcode.Usage
	if a.g.Quiet || !mendable && !misused {
		return false
	}
	// line.Changed says that the line has been corrected. Mend asks the board for further corrections.
	if mendable || line.Changed() {
		if trial := preparedFor(ctx, line.Words()); trial != nil {
			line.Mend(ctx, trial.console, trial.remote, err)
		}
	}
	corrected, works := "", false
	if line.Changed() {
		line.Finish()
		works = preparedFor(ctx, line.Words()) != nil
		if works {
			corrected = line.Quoted()
		} else if badValue := badValueIn(line.Words()); badValue != "" {
			line.Notes = append(line.Notes, badValue)
		} else {
			return false
		}
	}
	if len(line.Notes) > 0 {
		a.console.Warn("note: %s", strings.Join(line.Notes, "; "))
	}
	// The corrected line is not printed again if the error's own hint already ends with it.
	if _, advice := exitcode.Explain(err); works && !strings.HasSuffix(advice, corrected) {
		a.console.Warn("try: %s", corrected)
	}
	// Notes alone do not count as an answer if the line still has an unknown flag, which is what Stray holds.
	return works || len(line.Notes) > 0 && line.Stray == ""
}

// badValueIn describes a flag whose value still spoils a corrected line, or returns "".
func badValueIn(words []string) string {
	cmd, rest, err := newApp().root().Find(words)
	if err != nil {
		return ""
	}
	bad, is := errors.AsType[*pflag.InvalidValueError](cmd.ParseFlags(rest))
	if !is {
		return ""
	}
	_, usage := pflag.UnquoteUsage(bad.GetFlag())
	return "correct the value of --" + bad.GetFlag().Name + ": " + usage
}

// preparedFor returns a silent app that has accepted a command line without running it, or nil.
func preparedFor(ctx context.Context, words []string) *app {
	if len(words) == 0 {
		return nil
	}
	a := newApp()
	a.console.Stdout, a.console.Stderr = io.Discard, io.Discard
	cmd, rest, err := a.root().Find(words)
	if err != nil {
		return nil
	}
	cmd.SetContext(ctx)
	cmd.InitDefaultHelpFlag()
	if cmd.ParseFlags(rest) != nil {
		return nil
	}
	args := cmd.Flags().Args()
	fits := cmd.Flags().Changed("help") || cmd.ValidateArgs(args) == nil
	if !fits || a.console.Prepare(cmd, args) != nil {
		return nil
	}
	return a
}
