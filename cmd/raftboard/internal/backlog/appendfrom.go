package backlog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/backlogfile"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// AddAppendFrom adds --from to the command append, which then appends an entry for each row of a file or each
// text file of a folder. common returns the fields that append's other flags set for every row.
func AddAppendFrom(c *cobra.Command, g *cli.Globals, console *cli.Console, remote *cli.Remote, common func() *boardpb.Append) {
	a := &app{g: g, console: console, remote: remote}
	var f fromFlags
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	fs.StringVar(&f.path, "from", "", "append each row of the file, or each text file of the folder, at this `path`; - is standard input")
	fs.BoolVar(&f.post.DryRun, "dry-run", false, "check the input and show what is new, but append nothing")
	fs.BoolVar(&f.read.NoIgnore, "no-ignore", false, "also read the files of a folder that Git ignores")
	f.declareShared(fs)
	fs.Lookup("wait").Usage = "wait this long for room on a full board (default: stop), or for a turn at a busy key (default: 1m)"
	c.Flags().AddFlagSet(fs)
	// If none of these flags is given, the command appends one value, with its original functions.
	checkOne, appendOne := c.Args, c.RunE
	c.Args = func(c *cobra.Command, args []string) error {
		if givenFlag(fs) != "" {
			return nil
		}
		return checkOne(c, args)
	}
	c.RunE = cli.Leaf(cli.Verb{Run: func(ctx context.Context, args []string) error {
		if givenFlag(fs) == "" {
			return appendOne(c, args)
		}
		// People who know post --from write the key as --key. Here that flag names the TLS key file, but without --cert it cannot mean that.
		if len(args) == 0 && g.Typed("key") && g.TLS.Cert == "" {
			args = []string{g.TLS.Key}
			g.TLS.Key = ""
		}
		switch usage := console.Hint("{append-from $key}", "findings/notes"); {
		case f.path == "":
			return exitcode.Usagef(usage, "--%s needs a file or folder in --from", givenFlag(fs))
		case len(args) != 1 || slices.ContainsFunc([]string{"file", "text", "attach", "gen"}, c.Flags().Changed):
			return exitcode.Usagef(usage, "--from needs one KEY, and takes no VALUE, --file, --text, --attach or --gen")
		}
		return a.appendFrom(ctx, args[0], f, common())
	}}).RunE
}

func (a *app) appendFrom(ctx context.Context, key string, f fromFlags, common *boardpb.Append) (err error) {
	f.read.Key, f.read.SharedKeys = backlogfile.OneKey(key), true
	if strings.Contains(key, "{") {
		if f.read.Key, err = backlogfile.ParseTemplate(key); err != nil {
			return exitcode.Usagef(f.reword(backlogfile.KeyHint), "%v", err)
		}
	}
	if strings.Contains(key, "@row") {
		a.console.Warn("note: with {@row} in the key, a row that has moved is appended again")
	}
	name := userfile.Label(f.path) // the source of the entries, unless a flag has set one
	if info, err := os.Stat(f.path); err == nil && f.path != userfile.Standard {
		whole, _ := filepath.Abs(f.path) // gives "." a name
		name = filepath.Base(whole)
		f.isFolder = info.IsDir()
	}
	var folder *folderSource
	if f.isFolder && common.Source == "" {
		if folder, err = newFolderSource(f.path); err != nil {
			return err
		}
		name, _, _ = folder.choose() // provisional: load.prepare chooses again once it has read the board
	}
	common.Key, common.Source = key, cmp.Or(common.Source, name)
	file, err := a.readRows(ctx, f)
	if err != nil {
		return err
	}
	defer file.Close()
	if isNote := !f.isFolder && strings.EqualFold(filepath.Ext(f.path), ".md"); isNote && file.Len() > 1 {
		a.console.Warn("note: each line becomes a value of its own; to store the whole file as one value, give --from its folder, or use --file and --text instead")
	}
	skipped := a.noteSkipped(file.Skipped)
	l := &load{app: a, file: file, flags: f, common: common, folder: folder, progress: a.console.NewProgressLine()}
	if err = l.prepare(ctx); err == nil && !f.post.DryRun {
		err = l.send(ctx)
	}
	a.console.ShowProgress("")
	if warning := l.warning(); warning != "" {
		a.console.Warn("warning: %s", warning)
	}
	if err != nil {
		if l.added > 0 {
			a.console.WarnOfLoss("stopped after %d of %d rows; run the command again to append the rest", l.added+l.existing, file.Len())
		}
		return cli.Refused(err)
	}
	return l.report(skipped)
}

// noteSkipped prints one line for each reason why files of a folder were skipped. It returns the whole list for -o json.
func (a *app) noteSkipped(all []backlogfile.Skipped) (list []render.Object) {
	paths := map[string][]string{} // by reason
	for _, s := range all {
		list = append(list, render.Obj("path", s.Path, "reason", s.Reason))
		paths[s.Reason] = append(paths[s.Reason], render.Safe(s.Path))
	}
	for _, reason := range slices.Sorted(maps.Keys(paths)) {
		a.console.Warn("skipped (%s): %s", reason, firstFew(paths[reason]))
	}
	return list
}

func firstFew(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more, which -o json lists", strings.Join(names[:few], ", "), len(names)-few)
}

// report prints the counts, and in a dry run also the rows that are new.
func (l *load) report(skipped []render.Object) error {
	slices.Sort(l.outdated)
	if len(l.outdated) > 0 {
		l.console.Warn("note: these entries have the same source but are no longer in the input; invalidate those that are wrong: %s", firstFew(l.outdated))
	}
	slices.Sort(l.ofOtherFolder)
	if len(l.ofOtherFolder) > 0 {
		l.console.Warn("note: this folder's source is %s, because these entries seem to come from another folder of its name: %s",
			render.Safe(l.common.Source), firstFew(l.ofOtherFolder))
	}
	added, done := l.file.Len()-l.existing, l.file.Done.Len()
	summary := render.Obj("dry_run", l.flags.post.DryRun, "rows", l.file.Len()+l.file.Repeated+done, "appended", added, "existing", l.existing,
		"invalidated", l.invalidated, "repeated", l.file.Repeated, "done", done, "outdated", l.outdated, "skipped", skipped,
		"other_folder", l.ofOtherFolder)
	summary.AddSet("warning", l.warning())
	text := cli.CountOf(added, "row")
	addCount := func(format string, n int) {
		if n > 0 {
			text += fmt.Sprintf(format, n)
		}
	}
	addCount("; %d already on the board", l.existing)
	addCount(" (%d invalidated)", l.invalidated)
	addCount("; %d repeated in the input", l.file.Repeated)
	addCount("; %d left out as done", done)
	if !l.flags.post.DryRun {
		return l.console.Out.Print(render.View{Text: "appended " + text, Names: l.keys, Object: summary})
	}
	out := spool.NewRows(l.console.Out, "entries", l.console.NoteNoDisk, "SOURCE", "KEY", "VALUE")
	defer out.Close()
	var err error
	for i := 0; i < l.file.Len() && err == nil; i++ {
		var row *boardpb.Append
		if row, err = l.row(i); err == nil && !l.onBoard[i] {
			object := render.Obj("source", row.Source, "key", row.Key, "value", render.Raw(row.Value))
			rowName := row.Key
			err = out.Add(object, rowName, row.Source, row.Key, string(row.Value))
		}
	}
	if err == nil {
		err = out.End(append(summary, render.Field{Name: "entries"}))
	}
	if err == nil {
		l.console.Warn("dry run: would append %s", text)
	}
	return err
}
