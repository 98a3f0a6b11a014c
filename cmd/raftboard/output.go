package main

import (
	"fmt"

	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
)

// claimStdout moves the command's answer, a refusal included, to stderr if the data goes to stdout.
func (a *app) claimStdout(path string) {
	if userfile.IsStdout(path) {
		a.out.Out, a.out.Terminal = a.stderr, a.stderrTerminal
	}
}

// save writes a new file, or standard output. The text ifTaken ends the hint for a name that exists.
func (a *app) save(path, ifTaken string, content userfile.Content) error {
	if userfile.IsStdout(path) {
		return userfile.Stream(render.Document(a.stdout, a.stdoutTerminal), content)
	}
	return userfile.Create(path, ifTaken, content)
}

// printSaved reports what save wrote. Beside data on stdout, --quiet silences it.
func (a *app) printSaved(path string, o render.Object, text string) error {
	if userfile.IsStdout(path) && a.g.quiet {
		return nil
	}
	return a.out.Print(render.View{Object: o, Names: []string{path}, Text: text})
}

// showProgress rewrites the last line of a terminal. An empty text erases it.
func (a *app) showProgress(text string) {
	if a.stderrTerminal && !a.g.quiet && (text != "" || a.progressShown) {
		_, _ = fmt.Fprint(a.stderr, "\r\x1b[K"+text) // a broken stderr must not stop the command
		a.progressShown = text != ""
	}
}
