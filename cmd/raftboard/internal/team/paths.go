package team

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func literalFlag(c *cobra.Command, literal *bool) {
	c.Flags().BoolVar(literal, "literal", false, "take each PATH as it is written, and do not look for the Git work tree")
}

// boardPaths turns arguments into the paths that the board knows, each one once.
func (a *app) boardPaths(args []string, literal bool) ([]string, error) {
	paths, seen := make([]string, 0, len(args)), map[string]bool{}
	for _, arg := range args {
		if arg == "" {
			return nil, exitcode.Usagef("name a file or a directory; . is the working directory", "a PATH is empty")
		}
		names := []string{arg}
		if !literal {
			if strings.Contains(arg, "*") && !exists(arg) {
				return nil, exitcode.Usagef("name the directory, which covers everything below it; --literal takes the * as it is",
					"%q names no file, and paths have no wildcards", arg)
			}
			if err := a.refuseAmbiguous(arg); err != nil {
				return nil, err
			}
			names = workpath.Names("", arg)
		}
		for _, name := range workpath.Composed(names) {
			if name = path.Clean(name); !seen[name] {
				seen[name] = true
				paths = append(paths, name)
			}
		}
	}
	return paths, nil
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// mayBeOwn tells whether a hint may suggest acting as a lock's holder. It must not if the lock belongs to a job's item, or if this
// process runs in a job, for one item or a batch. The agents of one worker share a name, and such a hint would show them the way
// around each other's locks.
func mayBeOwn(l *boardpb.PathLock) bool {
	return l.GetItem() == "" && cli.InheritedJob() == nil
}

// somePaths names the first few paths on one line.
func somePaths(paths []string, total int) string {
	shown := paths[:min(len(paths), 3)]
	text := render.Safe(strings.Join(shown, ", "))
	if total > len(shown) {
		text += fmt.Sprintf(" and %d more", total-len(shown))
	}
	return text
}

// inTheWay says who has each of some locks, in one line.
func inTheWay(locks []*boardpb.PathLock) string {
	var parts []string
	for _, l := range locks[:min(len(locks), 3)] {
		text := fmt.Sprintf("%s is locked by %s", render.Safe(l.GetPath()), l.GetHolder())
		switch {
		case l.GetWaiting():
			text = fmt.Sprintf("%s waits for %s", l.GetHolder(), render.Safe(l.GetPath()))
		case l.GetItem() != "":
			text += " for " + l.GetItem()
		default:
			text += " (" + render.Duration(max(0, l.GetExpiresInMs())) + " left)"
		}
		parts = append(parts, text)
	}
	if len(locks) > len(parts) {
		parts = append(parts, "there are more")
	}
	return strings.Join(parts, "; ")
}

// completeLocked offers the locked paths, as they are spelled from the working directory.
func (a *app) completeLocked(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completer.FromBoard(cmd, func(ctx context.Context, b *client.Board) (paths []string, err error) {
		here := "."
		if !cmd.Flags().Changed("literal") {
			here = workpath.Resolve("", ".")
		}
		q := &wirepb.LocksQuery{Limit: cli.MaxCompletions}
		if !cmd.Flags().Changed("force") {
			if q.Holder, err = a.remote.Me(ctx); err != nil {
				return nil, err
			}
		}
		answer, _, err := b.Locks(ctx, q, a.remote.Reading())
		for _, l := range answer.GetLocks() {
			spelled := l.GetPath()
			if rel, err := filepath.Rel(here, spelled); err == nil {
				spelled = filepath.ToSlash(rel)
			}
			// a shell would print control characters in a completion
			if render.Safe(spelled) == spelled && !slices.Contains(args, spelled) {
				paths = append(paths, spelled)
			}
		}
		return paths, err
	})
}
