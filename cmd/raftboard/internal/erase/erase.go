package erase

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/units"
)

// usualWait is what a bare --wait means. It covers the pause between two scrubs, and a scrub of several gigabytes.
const usualWait = 5 * time.Minute

const effectOfBackups = "--backups deletes the older scheduled backups of all boards, and the attached files that only they need"

type app struct {
	console *cli.Console
	remote  *cli.Remote

	yes, dryRun, backups, scrubOnly bool

	wait  time.Duration
	point uint64
}

// Commands returns the top-level commands of this package.
func Commands(console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{console: console, remote: remote}
	c := cli.Leaf(cli.Verb{Use: "erase PATTERN|REF… | erase --scrub", Short: "Remove records for good, also from the disks of the nodes",
		Long: `Without --yes, erase shows what matches and exits with 7. With it, erase stops the jobs that match, and
removes the keys with their history, results, steps, logs and files. It cannot be undone, and needs the
operator role. Unless each argument matches something, it changes nothing and exits with 3.

A REF is one record: KEY@VERSION, msg:NUMBER, file:PATH or phase:ID. The names of keys stay.

Each node then scrubs its disk, and one that is down does so when it returns. --wait exits with 5 and
names the nodes that have not finished. It also names older backups. docs/erasure.md has the rest.`,
		Example: `raftboard append findings/acme/db 'the password is hunter2' --text
raftboard erase 'findings/acme/**' --dry-run
raftboard erase findings/acme/db@1 --yes --wait`,
		Args: cobra.ArbitraryArgs, Run: a.run})
	flags := c.Flags()
	flags.BoolVar(&a.yes, "yes", false, "erase what matches now")
	flags.BoolVar(&a.dryRun, "dry-run", false, "show what matches, change nothing, and exit with 0")
	flags.DurationVar(&a.wait, "wait", 0, "wait until every node has scrubbed its disk, for 5m or as in --wait=1h")
	flags.Lookup("wait").NoOptDefVal = usualWait.String()
	flags.BoolVar(&a.backups, "backups", false, "have each node replace all its scheduled backups, of all boards, with a new one")
	flags.BoolVar(&a.scrubOnly, "scrub", false, "erase no record, and only scrub what was deleted, purged or refused earlier")
	flags.Uint64Var(&a.point, "scrub-point", 0, "change nothing, and only wait for the scrub with this number, which an earlier erase has printed")
	c.ValidArgsFunction = cli.Completer{Remote: remote}.Keys
	return []*cobra.Command{c}
}

func (a *app) run(ctx context.Context, targets []string) error {
	if at := slices.IndexFunc(targets, isDuration); at >= 0 && a.wait > 0 {
		return exitcode.Usagef("--wait="+targets[at], "the time of --wait needs an equals sign here; a key of that name is kv:%s", targets[at])
	}
	asksForChange := a.scrubOnly || a.backups || len(targets) > 0
	switch {
	case a.point > 0 && asksForChange:
		return exitcode.Usagef("leave out --scrub-point", "--scrub-point only waits, so it takes no pattern, --scrub or --backups")
	case a.point > 0:
		a.wait = cmp.Or(a.wait, usualWait)
		return a.reportScrub(ctx, "waited", a.point)
	case a.scrubOnly && len(targets) > 0:
		return exitcode.Usagef("leave out --scrub", "--scrub takes no pattern, and every erasure scrubs anyway")
	case a.scrubOnly && a.dryRun:
		return exitcode.Usagef("leave out --dry-run", "--scrub erases no record, so there is nothing to show")
	case a.scrubOnly && a.backups && !a.yes:
		return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, "nothing was done, because "+effectOfBackups, "to do that, add --yes")
	case a.scrubOnly:
		return a.scrub(ctx)
	case len(targets) == 0:
		return exitcode.Usagef("name a pattern such as 'findings/acme/**', or give --scrub", "erase needs to know what to erase")
	}
	// With an empty variable, "findings/$id" must not erase all findings.
	if at := slices.IndexFunc(targets, func(t string) bool { return strings.HasSuffix(t, "/") }); at >= 0 {
		return cli.Refusal(boardpb.Code_CODE_BAD_KEY, targets[at]+" ends in /, so nothing was erased",
			a.console.Hint("to see the keys below it: {erase $pattern --dry-run}", cli.AsPattern(targets[at])))
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	if a.dryRun || !a.yes {
		return a.preview(ctx, b, targets)
	}
	return a.erase(ctx, b, targets)
}

func isDuration(arg string) bool {
	_, err := units.ParseDuration(arg)
	return err == nil || arg == "forever"
}

func (a *app) preview(ctx context.Context, b *client.Board, targets []string) error {
	found, err := b.Erase(ctx, targets, client.EraseOptions{DryRun: true, Backups: a.backups})
	if err != nil {
		return cli.Refused(err)
	}
	table := &render.Table{Columns: render.Cols("RECORD")}
	for _, match := range found.Matches {
		table.Row(match)
	}
	if err := a.console.Out.Print(render.View{Table: table, Names: found.Matches, Object: render.From(jsonform.Erased(found, true))}); err != nil {
		return err
	}
	if more := found.Records + found.Results - uint64(len(found.Matches)); more > 0 {
		a.console.Warn("and %d more", more)
	}
	a.noteWhatStays(found)
	a.noteGroups(ctx, b, targets)
	if a.backups {
		a.console.WarnOfLoss("note: %s", effectOfBackups)
	}
	if a.dryRun {
		a.console.Warn("would erase %s", summary(found))
		return nil
	}
	a.console.Out.Out = io.Discard // programs expect one document
	return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, "this would erase "+summary(found)+", and nothing was erased", "to erase for good all that matches by then, add --yes")
}

func (a *app) erase(ctx context.Context, b *client.Board, targets []string) error {
	progress := a.console.NewProgressLine()
	total, err := b.Erase(ctx, targets, client.EraseOptions{Backups: a.backups,
		Progress: func(so client.Erased) { progress.Update("erased %s so far", summary(so)) }})
	a.console.ShowProgress("")
	if total.ScrubPoint > 0 { // a second run could no longer list what cites the records that are gone
		a.noteWhatStays(total)
		a.noteGroups(ctx, b, targets)
	}
	if !total.IsComplete {
		if total.ScrubPoint > 0 {
			a.console.WarnOfLoss("erased at least %s; run the command again with the arguments that still match", summary(total))
		}
		return cli.Refused(err)
	}
	text := "erased " + summary(total)
	if err == nil {
		total.Scrubbed, err = a.await(ctx, total.ScrubPoint)
	}
	if err != nil {
		a.console.WarnOfLoss("%s", text)
		return cli.Refused(err)
	}
	return a.report(text, jsonform.Erased(total, false), total.Scrubbed)
}

// noteWhatStays names the places where the text may live on, since only a person can judge them.
func (a *app) noteWhatStays(e client.Erased) {
	for _, pattern := range e.Below {
		a.console.WarnOfLoss("note: deeper keys stay; %s matches them", hint.Quote(pattern))
	}
	if len(e.Citing) > 0 {
		more := ""
		if e.MoreCiting > 0 {
			more = fmt.Sprintf(", and %d more", e.MoreCiting)
		}
		a.console.WarnOfLoss("note: these records stay, and may quote the text: %s%s", strings.Join(e.Citing, ", "), more)
	}
	if len(e.Boards) > 0 {
		a.console.WarnOfLoss("note: these boards have records of the same names; look at them with -b, and erase those that are copies: %s", strings.Join(e.Boards, ", "))
	}
	if e.Limited {
		a.console.WarnOfLoss("note: your token is limited, so copies under other keys or on other boards are not listed; an operator of the whole cluster sees them with --dry-run")
	}
}

func summary(e client.Erased) string {
	text := cli.CountOf(e.Records, "record")
	for _, part := range []struct {
		count uint64
		what  string
	}{{e.Results, "result"}, {e.Copies, "copied input"}, {e.Running, "running job"}} {
		if part.count > 0 {
			text += ", " + cli.CountOf(part.count, part.what)
		}
	}
	return text + " (" + render.Bytes(e.Bytes) + ")"
}
