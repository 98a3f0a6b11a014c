package data

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// errEnough ends a stream that has shown what was asked for.
var errEnough = errors.New("enough")

// maxNotedKeys bounds the reads that noteSingleKeys may cost before the first event is printed.
const maxNotedKeys = 3

type watchFlags struct {
	from     string
	kinds    []string
	count    uint64
	exec     string
	to       string
	values   bool
	noFollow bool

	starter program.Starter // for exec
}

func (a *app) watchCommand() *cobra.Command {
	var f watchFlags
	c := cli.Leaf(cli.Verb{Use: "watch [PATTERN…]", Short: "Print every change as it happens, in order and without gaps",
		Long: `watch continues across failovers. Its table leaves out reads unless you give --kinds read.`,
		Example: `raftboard watch 'claims/*' --from 1 --no-follow
raftboard watch --kinds complete,fail --exec 'jq -r .key'`,
		Args: cobra.ArbitraryArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			patterns := cli.AsPatterns(args)
			if len(args) == 0 {
				patterns = []string{"**"}
			}
			if f.exec != "" {
				defer a.remote.ShareNodes(ctx)()
				f.starter = program.NewStarter()
				defer f.starter.Close()
			}
			shown, lastRev := uint64(0), uint64(0)
			err := a.watchLoop(ctx, b, f, patterns, func(m client.Message) error {
				e := m.Event
				hidesReads := len(f.kinds) == 0 && f.exec == "" && !a.console.Out.Machine()
				if hidesReads && jsonform.IsReceipt(e) {
					return nil
				}
				// Only --no-follow gets beyond --count. It reads this one event more to say from which rev to continue.
				if f.count > 0 && shown == f.count {
					a.sayHowToContinueWatch(e, lastRev)
					return errEnough
				}
				lastRev = e.GetRev()
				if err := a.watched(ctx, f, m); err != nil {
					return err
				}
				shown++
				if shown == f.count && !f.noFollow {
					return errEnough
				}
				return nil
			})
			if errors.Is(err, errEnough) {
				return nil
			}
			return a.remote.WithinKeys(ctx, "{watch $pattern}", args, err)
		})})
	c.Flags().StringVar(&f.from, "from", "now", "start at this rev, at now, or with snapshot at the current state")
	c.Flags().StringSliceVar(&f.kinds, "kinds", nil, "print only these kinds of events, such as set,claim,complete")
	c.Flags().Uint64Var(&f.count, "count", 0, "exit after this many events")
	c.Flags().BoolVar(&f.noFollow, "no-follow", false, "print the events since --from, name the next --from on stderr, and exit")
	c.Flags().StringVar(&f.exec, "exec", "", "run this shell command for each event, with the event as JSON on stdin")
	c.Flags().StringVar(&f.to, "to", "", "print only events addressed to this role or name")
	a.g.ExecutionFlag(c)
	c.Flags().BoolVar(&f.values, "values", false, "include the value that each event is about")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// sayHowToContinueWatch tells the user how to see what --count has left out. next is the first event that was not shown, or nil for an
// entry of the snapshot. lastRev is the rev of the last event that was shown.
func (a *app) sayHowToContinueWatch(next *boardpb.Event, lastRev uint64) {
	switch {
	case next == nil:
		a.console.Warn("the snapshot has more entries: a larger --count shows them")
	case next.Rev == lastRev:
		a.console.Warn("--count ended inside one rev; with a larger one, continue with --from %d", next.Rev)
	default:
		a.console.Warn("continue with --from %d", next.Rev)
	}
}

// options turns the flags into those of the client.
func (f *watchFlags) options(patterns []string) (client.WatchOptions, error) {
	o := client.WatchOptions{Patterns: patterns, IncludeValues: f.values, NoFollow: f.noFollow, To: f.to}
	if f.to != "" && !strings.HasPrefix(f.to, "role:") { // the node checks a role
		if why := state.CheckName(f.to); why != "" {
			return o, cmp.Or(userfile.CheckText("--to", f.to), cli.Refusal(boardpb.Code_CODE_BAD_REQUEST,
				fmt.Sprintf("no event is addressed to %q: %s", f.to, why), "give --to a name such as ann, or orchestrator or supervisor"))
		}
	}
	switch f.from {
	case "now":
	case "snapshot":
		o.Snapshot = true
	default:
		rev, err := strconv.ParseUint(f.from, 10, 64)
		if err != nil || rev == 0 {
			return o, exitcode.Usagef("--from 1", "--from %q is neither a rev nor now nor snapshot", f.from)
		}
		o.FromRev = rev
	}
	for _, kind := range f.kinds {
		n, known := jsonform.ParseKind(kind)
		if !known {
			return o, exitcode.Usagef("--kinds set,append,claim,complete", "%q is no kind of event", kind)
		}
		o.Kinds = append(o.Kinds, n)
	}
	return o, nil
}

// watchLoop hands every event, and every entry of a snapshot (with a nil event), to show.
func (a *app) watchLoop(ctx context.Context, b *client.Board, f watchFlags, patterns []string,
	show func(client.Message) error) error {
	opts, err := f.options(patterns)
	if err != nil {
		return err
	}
	opts.Execution = a.g.Execution
	opts.OnState = func(s client.State) {
		if s.Err != nil && ctx.Err() == nil {
			a.console.Warn("%s %s: %v", s.Kind, s.Endpoint, s.Err)
		} else if s.Err == nil && a.g.Verbose {
			a.console.Warn("%s to %s", s.Kind, s.Endpoint)
		}
	}
	w, err := b.Watch(ctx, opts)
	if err != nil {
		return cli.Refused(err)
	}
	defer w.Close()
	for _, pattern := range w.Unmatched() {
		a.console.Warn("warning: no namespace of the board can match %s", pattern)
	}
	if len(patterns) <= maxNotedKeys {
		a.noteSingleKeys(ctx, b, patterns)
	}
	snapshotBegun := false
	var reached uint64 // the rev of the latest bookmark, up to which the node has sent all events
	for {
		m, err := w.Next(ctx)
		if err == io.EOF { // with --no-follow, the watch has caught up
			a.console.Warn("continue with --from %d", reached+1)
			return nil
		}
		if err != nil {
			return cli.Refused(err)
		}
		switch m.Kind {
		case client.MessageEvent, client.MessageEntry:
			a.console.WarnOfMark(m.Mark)
			err = show(m)
		case client.MessageBookmark:
			reached = m.Rev
		case client.MessageSnapshotBegin:
			if snapshotBegun {
				a.console.Warn("-- the snapshot broke off and starts again --")
			}
			snapshotBegun = true
		case client.MessageSnapshotEnd:
			a.console.Warn("-- snapshot of rev %d ends here --", m.Rev)
		}
		if err != nil {
			return err
		}
	}
}

// noteSingleKeys prints a note if the user watches a key that does not exist, such as cache, and probably means the keys below it. It
// runs once the watch is open, so that no change is missed meanwhile.
func (a *app) noteSingleKeys(ctx context.Context, b *client.Board, patterns []string) {
	for _, key := range patterns {
		if isPattern(key) {
			a.noteOneLevel(ctx, b, key)
			continue
		}
		below, _, err := b.List(ctx, key+"/**", 1, "", client.ReadOptions{}) // a board without such keys refuses
		seemsPrefix := len(below.GetItems()) > 0 || !strings.Contains(key, "/")
		if err != nil || !seemsPrefix {
			continue
		}
		if own, _, _ := b.List(ctx, key, 1, "", client.ReadOptions{}); len(own.GetItems()) == 0 {
			a.console.Suggest("note: $key is a single key, which does not exist now; for the keys below it: {watch $pattern}", key, key+"/**")
		}
	}
}

// noteOneLevel prints a note if a pattern such as cache* leaves out existing keys such as cache/a. In Redis and etcd, it would match
// them.
func (a *app) noteOneLevel(ctx context.Context, b *client.Board, pattern string) {
	if strings.Contains(pattern, "/") || pattern == "**" {
		return
	}
	if below, _, _ := b.List(ctx, pattern+"/**", 1, "", client.ReadOptions{}); len(below.GetItems()) > 0 {
		a.console.Suggest("note: * stops at a slash; for keys such as $key: {watch $pattern}", below.Items[0].GetKey(), pattern+"/**")
	}
}

// watched prints one event, or runs the command of --exec for it.
func (a *app) watched(ctx context.Context, f watchFlags, m client.Message) error {
	e, entry := m.Event, m.Entry
	o := render.From(jsonform.Watched(e, entry, m.Mark, f.values, m.ValueGone))
	if e == nil {
		e = &boardpb.Event{Rev: entry.GetRev(), WallMs: entry.GetWallMs(), Key: entry.GetKey(), Author: entry.GetAuthor(),
			Version: entry.GetVersion()}
	}
	if f.exec != "" {
		return a.execEvent(ctx, f, o)
	}
	kind := "snapshot"
	if e.GetKind() != boardpb.Kind_KIND_UNSPECIFIED {
		kind = jsonform.KindWord(e.GetKind())
	}
	key := e.GetKey()
	if path, is := boardpb.LockPath(key); is {
		key = boardpb.LockPrefix + path
	}
	row := []render.Cell{{Text: fmt.Sprintf("%-5d", e.GetRev())}, {Text: render.Time(e.GetWallMs())},
		{Text: fmt.Sprintf("%-13s", kind)},
		{Text: fmt.Sprintf("%-20s", key)}, {Text: fmt.Sprintf("%-10s", e.GetAuthor())}, {Text: eventDetail(e)}}
	if f.values && entry != nil {
		row = append(row, render.Cell{Text: string(entry.GetValue())})
	}
	return a.console.Out.Stream(o, e.GetKey(), render.Cols("REV", "TIME", "KIND", "KEY", "AUTHOR", "DETAIL", "VALUE")[:len(row)], row)
}

// eventDetail says what else there is to know, in a few words.
func eventDetail(e *boardpb.Event) string {
	var parts []string
	add := func(format string, n uint64) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf(format, n))
		}
	}
	add("version %d", e.GetVersion())
	add("generation %d", e.GetGeneration())
	add("before %d", e.GetPriorGeneration())
	switch {
	case e.GetHolder() == "":
	case jsonform.IsReceipt(e):
		parts = append(parts, e.GetHolder())
	case e.GetKind() == boardpb.Kind_KIND_READ:
		parts = append(parts, "written by "+e.GetHolder())
	default:
		parts = append(parts, "holder "+e.GetHolder())
	}
	if e.GetCause() != boardpb.EndedBy_ENDED_BY_UNSPECIFIED {
		parts = append(parts, exitcode.EnumWord(e.GetCause().String(), "ENDED_BY_"))
	}
	if e.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		parts = append(parts, exitcode.EnumWord(e.GetCode().String(), "CODE_"))
	}
	if e.GetKind() == boardpb.Kind_KIND_LOCK && e.GetReason() != "" {
		parts = append(parts, "for "+e.GetReason())
	} else if e.GetReason() != "" {
		parts = append(parts, e.GetReason())
	}
	if e.GetNested() {
		parts = append(parts, "nested loop")
	}
	if e.GetTo() != "" {
		parts = append(parts, "to "+e.GetTo())
	}
	return strings.Join(parts, ", ")
}

// execEvent runs the command of --exec; its failure ends the watch.
func (a *app) execEvent(ctx context.Context, f watchFlags, o render.Object) error {
	cmd := program.Command(program.Shell(f.exec)...)
	cmd.Env = a.remote.InheritedEnv(ctx)
	cmd.Stdin = bytes.NewReader(append(render.AppendJSON(nil, o, true), '\n'))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := f.starter.Run(ctx, cmd); err != nil {
		return &exitcode.Error{Status: exitcode.Other, Msg: fmt.Sprintf("--exec failed at rev %v: %v", o.Get("rev"), err),
			Hint: fmt.Sprintf("continue with --from %v", o.Get("rev"))}
	}
	return nil
}
