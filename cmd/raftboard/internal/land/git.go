package land

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/concurrent"
	"raftboard/internal/lazyregexp"
)

// git says where and how to run the git program.
type git struct {
	guard    *job.Guard
	dir      string
	env      []string
	settings []string // NAME=VALUE, above the user's configuration
	input    string
	silence  time.Duration // how long it may print nothing; 0: for ever
}

func (g git) with(settings ...string) git {
	g.settings = slices.Concat(g.settings, settings)
	return g
}

func (g git) reading(input string) git {
	g.input = input
	return g
}

// mechanical returns a git without hooks and recorded conflict resolutions. It is for commands that only move work from
// one base to another, and must not change it.
func (g git) mechanical() git { return g.with("core.hooksPath="+os.DevNull, "rerere.enabled=false") }

// gitError says that git ended with a status other than 0.
type gitError struct {
	command string
	status  int
	said    string
}

func (e *gitError) Error() string {
	if e.said == "" {
		return fmt.Sprintf("git %s ended with %d and printed nothing", e.command, e.status)
	}
	return fmt.Sprintf("git %s ended with %d: %s", e.command, e.status, e.said)
}

// statusOf returns git's exit status, or -1 if err is not a gitError.
func statusOf(err error) int {
	if e, is := errors.AsType[*gitError](err); is {
		return e.status
	}
	return -1
}

// run returns the standard output without its last line end, also after an error.
func (g git) run(ctx context.Context, args ...string) (string, error) {
	for n := 1; ; n++ {
		out, err := g.runOnce(ctx, args)
		raced := statusOf(err) > 0 && metChangingWorkTree(args[0], err)
		if !raced || n == 8 || concurrent.Sleep(ctx, time.Duration(n)*25*time.Millisecond) != nil {
			return out, err
		}
	}
}

// metChangingWorkTree tells whether a command has failed on a work tree that another process is making or removing.
func metChangingWorkTree(command string, err error) bool {
	return (command == "fetch" || command == "worktree") && strings.Contains(err.Error(), "worktrees/")
}

func (g git) do(ctx context.Context, args ...string) error {
	_, err := g.run(ctx, args...)
	return err
}

// paths runs a command that ends each of its fields with a NUL.
func (g git) paths(ctx context.Context, args ...string) ([]string, error) {
	out, err := g.run(ctx, args...)
	return splitAtNUL(out), err
}

func splitAtNUL(out string) []string {
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 })
}

var errNoProgress = errors.New("made no progress")

func (g git) runOnce(ctx context.Context, args []string) (string, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	// The output goes to a file, because ssh and hooks may leave processes behind that would keep a pipe open.
	stdout, err := os.CreateTemp("", "raftboard-git-")
	if err != nil {
		return "", err
	}
	defer func() { _ = stdout.Close() }()
	_ = os.Remove(stdout.Name())
	cmd := program.Command("git")
	for _, setting := range g.settings {
		cmd.Args = append(cmd.Args, "-c", setting)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	stderr := &messages{}
	if g.silence > 0 {
		timer := time.AfterFunc(g.silence, func() { stop(fmt.Errorf("git %s %w for %v", args[0], errNoProgress, g.silence)) })
		defer timer.Stop()
		stderr.heard = func() { timer.Reset(g.silence) }
	}
	cmd.Args, cmd.Dir, cmd.Env = append(cmd.Args, args...), g.dir, slices.Clip(g.env)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, stderr, time.Second
	if g.input != "" {
		cmd.Stdin = strings.NewReader(g.input)
	}
	process, err := g.guard.Start(cmd)
	if err != nil {
		return "", err
	}
	process.Forget() // the guard must not kill git, which would leave its lock files in the user's repository
	err = process.Wait(ctx)
	out, unread := readFromStart(stdout)
	switch exit, failed := errors.AsType[*job.ExitError](err); {
	case failed:
		return out, &gitError{args[0], exit.Status, stderr.String()}
	case err != nil && !errors.Is(err, exec.ErrWaitDelay):
		return out, err
	}
	return out, unread
}

func readFromStart(f *os.File) (string, error) {
	var all bytes.Buffer
	_, err := f.Seek(0, 0)
	if err == nil {
		_, err = all.ReadFrom(f)
	}
	return strings.TrimSuffix(all.String(), "\n"), err
}

// messages keeps the end of what git and its hooks say.
type messages struct {
	end   []byte
	heard func()
}

func (m *messages) Write(p []byte) (int, error) {
	if m.heard != nil {
		m.heard()
	}
	m.end = append(m.end[max(0, len(m.end)-32<<10):], p...)
	return len(p), nil
}

// constant: lines that say nothing about a failure, and the password in a URL.
var (
	chatter     = lazyregexp.New(`^(remote:\s*)?($|hint:|Total \d|Delta compression|[\w ]+: +\d+(% \(|, done))`)
	urlPassword = lazyregexp.New(`://[^/@\s]+@`)
)

func (m *messages) String() string {
	var lines []string
	for line := range strings.FieldsFuncSeq(string(m.end), func(c rune) bool { return c == '\n' || c == '\r' }) {
		if line = strings.TrimSpace(line); !chatter.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return strings.ToValidUTF8(urlPassword.ReplaceAllString(strings.Join(lines, " | "), "://"), "?")
}

// localRefs lists the commits of the refs below a prefix, by the rest of their names.
func (g git) localRefs(ctx context.Context, prefix string) (map[string]string, error) {
	out, err := g.run(ctx, "for-each-ref", "--format=%(objectname)\t%(refname)", prefix)
	return parseRefs(out, prefix), err
}

func parseRefs(lines, prefix string) map[string]string {
	refs := map[string]string{}
	for line := range strings.Lines(lines) {
		if commit, name, found := strings.Cut(strings.TrimSpace(line), "\t"+prefix); found {
			refs[name] = commit
		}
	}
	return refs
}

// deleteRefs removes the clone's refs below a prefix.
func (g git) deleteRefs(ctx context.Context, prefix string) error {
	script, err := g.run(ctx, "for-each-ref", "--format=delete %(refname)", prefix)
	if err != nil || script == "" {
		return err
	}
	return g.reading(script+"\n").do(ctx, "update-ref", "--stdin")
}
