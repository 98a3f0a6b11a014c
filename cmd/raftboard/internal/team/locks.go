package team

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const (
	pathsPerQuery = workpath.PerQuery / 2 // the client may add a second spelling of each path
	everyLock     = math.MaxInt32
)

type locksFlags struct {
	check, literal, staged bool
	holder                 string
	limit                  uint32
}

func (a *app) locksCommand() *cobra.Command {
	var f locksFlags
	c := cli.Leaf(cli.Verb{Use: "locks [PATH…]", Short: "List the locks on paths, or check that nobody else holds one",
		Long: `With paths, it lists the locks on, above and below them. It also lists who waits in line.

--check lists only the locks of others, and exits with 4 if there is one. It succeeds without
paths, so that a hook accepts an empty commit. With --loop, or under work, run or lock, "others"
are all other loops, and each lock -- CMD that the caller does not run in. Otherwise they are all other names.

--staged adds the files that the next Git commit changes, but not those that a merge brings in
unchanged. With --check, it also exits with 4 if the lease of work or run, the lock of lock or the
loop has ended, because others may have changed those files since. This is a Git pre-commit hook:

  #!/bin/sh
  exec raftboard locks --check --staged`,
		Example: `raftboard lock src/api.go
raftboard locks
raftboard locks --check src/api.go README.md`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			paths, err := a.boardPaths(args, f.literal)
			if err = cmp.Or(err, cli.CheckLimit(f.limit)); err != nil {
				return err
			}
			if f.staged {
				staged, err := stagedPaths(ctx)
				if err == nil && f.check {
					err = a.checkStillHolder(ctx)
				}
				if err != nil {
					return err
				}
				paths = append(paths, staged...)
			}
			if (f.check || f.staged) && len(paths) == 0 {
				return a.printLocks(&wirepb.LocksAnswer{}, 0, "")
			}
			return a.locks(ctx, paths, f)
		}})
	c.Flags().BoolVar(&f.check, "check", false, "exit with 4 if somebody else holds a lock on, above or below a PATH")
	c.Flags().BoolVar(&f.staged, "staged", false, "add the files that the next Git commit changes; with --check, also refuse a caller whose lease has ended")
	c.Flags().StringVar(&f.holder, "holder", "", "list only the locks held under this name")
	a.console.LimitFlag(c, &f.limit, "limit", 1000, "list at most this many locks")
	literalFlag(c, &f.literal)
	cli.CompleteFlag(c, "holder", a.completeNames)
	return cli.TakingAnyBytes(c)
}

func (a *app) locks(ctx context.Context, paths []string, f locksFlags) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	q := &wirepb.LocksQuery{Holder: f.holder}
	empty := "nothing is locked" // what is printed if no lock is found
	if len(paths) > 0 || f.holder != "" {
		empty = "no such locks"
	}
	if f.check {
		empty = ""
		q.ExceptLoop = a.g.Loop
		if a.g.Loop == "" {
			if q.ExceptHolder, err = a.remote.Me(ctx); err != nil {
				return err
			}
		}
	}
	// A file whose name is too long or not UTF-8 cannot be locked, but its directory can. So the name is made valid for the query.
	for i, path := range paths {
		valid := strings.ToValidUTF8(path, "\uFFFD")
		short := valid[:min(len(valid), workpath.LongestPath)]
		paths[i] = strings.ToValidUTF8(short, "") // the cut may have split a character
	}
	answer, rev, err := readLocks(ctx, b, paths, q, a.remote.Reading(), int(min(f.limit, everyLock)))
	if err != nil {
		return cli.Refused(err)
	}
	if f.check { // somebody who only waits holds no lock
		answer.Waiting = nil
	}
	if err := a.printLocks(answer, rev, empty); err != nil || !f.check {
		return err
	}
	if len(answer.Locks) == 0 {
		return a.checkTurns(ctx, paths)
	}
	first := answer.Locks[0]
	hint := a.console.Hint("wait until it is unlocked, or ask for it: {send $holder}", first.GetHolder())
	if a.g.Loop == "" && mayBeOwn(first) {
		hint += a.console.Hint("; if you are $holder, set RAFTBOARD_AS=$holder", first.GetHolder())
	}
	return &exitcode.Error{Status: exitcode.State, Msg: inTheWay(answer.Locks), Hint: hint}
}

// readLocks reads the first locks that a query finds for any number of paths. The answer's Next is set if there are more.
func readLocks(ctx context.Context, b *client.Board, paths []string, filter *wirepb.LocksQuery, opts client.ReadOptions,
	limit int) (all *wirepb.LocksAnswer, rev uint64, err error) {
	parts := slices.Collect(slices.Chunk(paths, pathsPerQuery))
	if len(parts) == 0 {
		parts = [][]string{nil}
	}
	all = &wirepb.LocksAnswer{}
	seen := map[[2]string]bool{} // a directory's lock may be in the answers for several parts
	appendUnseen := func(list, found []*boardpb.PathLock) []*boardpb.PathLock {
		for _, l := range found {
			if id := [2]string{l.GetPath(), l.GetLoop()}; !seen[id] {
				seen[id] = true
				list = append(list, l)
			}
		}
		return list
	}
	for _, part := range parts {
		q := proto.CloneOf(filter)
		q.Paths, q.Limit = part, cli.ListPage
		for found := 0; found <= limit; {
			page, read, err := b.Locks(ctx, q, opts)
			if err != nil {
				return nil, 0, err
			}
			all.Locks = appendUnseen(all.Locks, page.GetLocks())
			all.Waiting = appendUnseen(all.Waiting, page.GetWaiting())
			rev = max(rev, read.Rev)
			found += len(page.GetLocks())
			q.After = page.GetNext()
			if q.After == "" {
				break
			}
		}
	}
	if len(parts) > 1 {
		slices.SortFunc(all.Locks, func(x, y *boardpb.PathLock) int { return cmp.Compare(boardpb.LockKey(x.Path), boardpb.LockKey(y.Path)) })
	}
	if len(all.Locks) > limit {
		all.Next = boardpb.LockKey(all.Locks[limit-1].Path)
		all.Locks = all.Locks[:limit]
	}
	return all, rev, nil
}

// printLocks prints the locks and who waits. If there are none, it prints the text empty, or no table at all if that is "".
func (a *app) printLocks(answer *wirepb.LocksAnswer, rev uint64, empty string) error {
	table := &render.Table{Empty: empty, Columns: render.Cols("PATH", "HOLDER", "STATE", "ITEM", "LEFT", "+SINCE", "+GEN", "+LOOP")}
	view := render.View{Object: render.From(jsonform.Locks(rev, answer)), Lines: []render.Object{}}
	for _, l := range slices.Concat(answer.GetLocks(), answer.GetWaiting()) {
		view.Lines = append(view.Lines, render.From(jsonform.PathLock(l)))
		path, since := render.Safe(l.GetPath()), render.Time(l.GetSinceWallMs())
		if l.GetWaiting() {
			table.Row(path, l.GetHolder(), "waiting", l.GetItem(), "", since, "", l.GetLoop())
			continue
		}
		view.Names = append(view.Names, path)
		table.Row(path, l.GetHolder(), "held", l.GetItem(), render.Duration(max(0, l.GetExpiresInMs())), since, fmt.Sprint(l.GetGeneration()), l.GetLoop())
	}
	if len(table.Rows) > 0 || empty != "" {
		view.Table = table
	}
	if answer.GetNext() != "" {
		defer a.console.Warn("more locks: a larger --limit shows them")
	}
	return a.console.Out.Print(view)
}
