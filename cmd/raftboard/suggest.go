package main

import (
	"context"
	"errors"
	"io"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/guess"
	"raftboard/cmd/raftboard/internal/work"
	"raftboard/internal/errors/mend"
)

// suggest follows an error with the user's own line, corrected. It returns false if it had nothing to say.
func (a *app) suggest(ctx context.Context, line *guess.Line, err error) bool {
	refused, byBoard := errors.AsType[*exitcode.Refused](err)
	mendable := byBoard && mend.Applies(refused.Result)
	own, byCommand := errors.AsType[*exitcode.Error](err) // and not by a child, whose status a command passes on
	misused := byCommand && own.Status == exitcode.Usage
	if a.g.Quiet || !mendable && !misused {
		return false
	}
	if mendable || line.Changed() {
		if trial := preparedFor(ctx, line.Words()); trial != nil {
			line.Mend(ctx, trial.console, trial.remote, err)
		}
	}
	corrected := ""
	if line.Changed() {
		line.MendChild()
		if preparedFor(ctx, line.Words()) == nil {
			return false
		}
		corrected = line.Quoted()
		if _, advice := exitcode.Explain(err); strings.HasSuffix(advice, corrected) { // the hint has the line already
			corrected = ""
		}
	}
	if len(line.Notes) > 0 {
		a.console.Warn("note: %s", strings.Join(line.Notes, "; "))
	}
	if corrected != "" {
		a.console.Warn("try: %s", corrected)
	}
	return corrected != "" || len(line.Notes) > 0 && line.Stray == ""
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
