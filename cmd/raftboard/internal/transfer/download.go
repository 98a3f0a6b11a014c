package transfer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
)

// DownloadFlag declares --download. It refuses an empty value, so that a script's unset variable does not silently skip
// the download.
func DownloadFlag(flags *pflag.FlagSet, dir *string, usage string) {
	flags.Func("download", usage, func(text string) error {
		*dir = text
		if text == "" {
			return errors.New("name a directory, such as . for the current one")
		}
		return nil
	})
}

// Version is one version of a record. Its files are saved in the folder Key, or else in the folder Ref, such as KEY@3.
type Version struct {
	Key, Ref string
	Files    []*boardpb.Attachment
}

// Downloader writes files to DIR/KEY/NAME, and goes on past those that it cannot get. A nil Downloader does nothing.
type Downloader struct {
	meter
	board    *client.Board
	dir      string
	taken    map[string]occupant // by KEY/NAME in lower case, because many file systems ignore the case
	names    *workpath.NameSet
	failures []string
}

type occupant struct{ key, name, sha256 string }

// NewDownloader makes the directory, so that a bad path fails before the command waits for anything. It returns nil if dir is "".
func NewDownloader(console *cli.Console, b *client.Board, dir string) (*Downloader, error) {
	if dir == "" {
		return nil, nil
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, exitcode.Usagef("--download names a directory that you may write to", "%v", err)
	}
	return &Downloader{meter: meter{console: console, verb: "downloading"}, board: b, dir: dir, taken: map[string]occupant{}, names: workpath.NamesIn(dir)}, nil
}

// Fetch downloads the files of some versions. It fails only if further files would fail too.
func (d *Downloader) Fetch(ctx context.Context, versions ...Version) error {
	if d == nil {
		return nil
	}
	defer d.erase()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	var downloads []func() error
	for _, v := range versions {
		for _, f := range renamedLast(v.Files) {
			if place, wanted := d.place(v, f); wanted {
				d.expect(f.Size)
				downloads = append(downloads, func() error { return d.fetch(ctx, v, f, place) })
			}
		}
	}
	for _, download := range downloads {
		group.Go(download)
	}
	return cli.Refused(group.Wait())
}

// renamedLast moves the files that must be renamed on disk to the end. Otherwise such a file could take the place of a file that really
// has the new name.
func renamedLast(files []*boardpb.Attachment) []*boardpb.Attachment {
	var unchanged, renamed []*boardpb.Attachment
	for _, f := range files {
		if workpath.Allowed(f.Name) == f.Name {
			unchanged = append(unchanged, f)
		} else {
			renamed = append(renamed, f)
		}
	}
	return append(unchanged, renamed...)
}

// place chooses the path of a file below the directory. That is usually KEY/NAME. It is REF/NAME if another file of
// this command has that path, or the disk cannot take it. A name that Windows forbids is changed. wanted is false if
// the file was placed before, or if there is no path for it.
func (d *Downloader) place(v Version, f *boardpb.Attachment) (place string, wanted bool) {
	own := occupant{v.Key, f.Name, f.Sha256}
	// why is the reason for a note if the file gets an unusual path. failure is the reason for the error if it gets no path.
	why := "another file has its place"
	failure := "other names differ from it only in letter case"
	name := workpath.Allowed(f.Name)
	if name != f.Name {
		why = "Windows forbids its name"
		failure = "Windows forbids its name, and other files have the name with underscores"
	}
	for _, below := range []string{v.Key, workpath.Allowed(v.Ref)} {
		place := below + "/" + name
		path := strings.ToLower(place)
		switch other, taken := d.taken[path]; {
		case other == own:
			return "", false
		case taken:
			continue
		}
		if err := d.names.Add(place); err != nil {
			why = err.Error()
			failure = err.Error() + "; download this key alone or on Linux, or save the file from the dashboard"
			if unfit, is := errors.AsType[*workpath.NameError](err); is && unfit.InTheWay() {
				failure = fmt.Sprintf("%v; rename %s, or name another directory", err, filepath.Join(d.dir, unfit.Other))
			}
			continue
		}
		if name != f.Name {
			d.console.Warn("note: %q of %s is saved as %s, because %s", f.Name, v.Ref, filepath.Join(d.dir, place), why)
		} else if below != v.Key {
			d.console.Warn("note: %q of %s goes to %s, because %s", f.Name, v.Ref, filepath.Join(d.dir, below), why)
		}
		d.taken[path] = own
		return place, true
	}
	d.warnOfFailure(v.Ref, f)
	d.failures = append(d.failures, fmt.Sprintf("%s %q: %s", v.Ref, f.Name, failure))
	return "", false
}

func (d *Downloader) fetch(ctx context.Context, v Version, f *boardpb.Attachment, place string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err := d.board.DownloadAll(workpath.WithPlace(ctx, place), v.Ref, []*boardpb.Attachment{f}, d.dir, v.Key, d.options())
	if err == nil {
		return nil
	}
	othersWouldFail := exitcode.From(cli.Refused(err)) == exitcode.Unavailable || platform.IsDiskFull(err)
	if ctx.Err() != nil || othersWouldFail {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.warnOfFailure(v.Ref, f)
	d.failures = append(d.failures, fmt.Sprintf("%s %q: %v", v.Ref, f.Name, cli.Refused(err)))
	return nil
}

// warnOfFailure warns at once and not in Finish, because a command with --follow may never end.
func (d *Downloader) warnOfFailure(ref string, f *boardpb.Attachment) {
	d.console.ShowProgress("")
	d.console.Warn("warning: %q of %s cannot be downloaded", f.Name, ref)
}

// Finish sums up a command that has ended with err, and returns its final error.
func (d *Downloader) Finish(err error) error {
	switch {
	case d == nil:
	case len(d.failures) > 0:
		slices.Sort(d.failures)
		text := cli.CountOf(len(d.failures), "file") + " could not be downloaded:\n  " + strings.Join(d.failures, "\n  ")
		if err == nil {
			return &exitcode.Error{Status: exitcode.Other, Msg: text,
				Hint: "if another file is in the way, move it or name another directory; if the store has lost one, attach the same content to a new key; a second run fetches only these"}
		}
		d.console.WarnOfLoss("warning: %s", text)
	case err == nil && d.files == 0:
		d.console.Suggest("note: there were no files to download; {history KEY} shows those of each version, such as an item's input")
	case err == nil:
		d.console.Warn("downloaded %s to %s, with a folder for each key", d.Sum(), d.dir)
	}
	return err
}
