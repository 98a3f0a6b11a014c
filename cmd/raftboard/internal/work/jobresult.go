package work

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/worker/attachfile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/fsm/filelist"
	"raftboard/internal/hint"
)

// outputFlags say what the standard output of a job becomes.
type outputFlags struct {
	job.Form
	asFile string
}

func (o *outputFlags) declare(flags *pflag.FlagSet) {
	flags.BoolVar(&o.Text, "text", false, "store stdout as text even if it looks like JSON")
	flags.BoolVar(&o.JSON, "json", false, "store stdout as JSON, and park the item if it is none")
	flags.StringVar(&o.asFile, "as-file", "", "attach stdout to the result as a file of this `name`, for large or binary output")
}

func (o *outputFlags) check(flags *pflag.FlagSet, requireFinish bool) error {
	var given []string
	if o.Text {
		given = append(given, "--text")
	}
	if o.JSON {
		given = append(given, "--json")
	}
	if flags.Changed("as-file") {
		given = append(given, "--as-file")
		isPlainName := filepath.IsLocal(o.asFile) && filepath.Base(o.asFile) == o.asFile && !attachfile.Skip.LeavesOut(o.asFile)
		if !isPlainName || filelist.CheckName(o.asFile) != nil {
			return exitcode.Usagef("--as-file report.txt", "--as-file %q is not the name of a file, or has a directory, or is hidden", o.asFile)
		}
	}
	switch {
	case len(given) == 0:
		return nil
	case len(given) > 1:
		return exitcode.Usagef("leave out one of them", "%s and %s exclude each other", given[0], given[1])
	case requireFinish:
		return exitcode.Usagef("leave out "+given[0], "with --require-finish, the command stores the result itself")
	case flags.Changed("batch"):
		return exitcode.Usagef("leave out "+given[0]+`, and print {"key":…,"result":…}`, "with --batch, each result is the JSON in its line of the output")
	}
	return nil
}

// settle makes a result of done.Draft, which is what the command has printed in this attempt or in one whose output was kept. out is
// the directory of its files. After an error, done is unchanged, and the error parks the item.
func (f jobFiles) settle(_ context.Context, done client.Done, out string) (client.Done, error) {
	printed := done.Draft
	if printed == nil {
		return done, nil
	}
	var result []byte
	var err error
	if f.output.asFile != "" {
		err = writeNew(filepath.Join(out, f.output.asFile), printed)
	} else {
		result, err = f.output.Result(printed)
	}
	if err != nil {
		return done, f.unfit(err)
	}
	done.Result, done.Draft = result, nil
	if result != nil {
		done.Printed = printed
	}
	return done, nil
}

// unfit adds the remedy to the reason why an output makes no result, and makes it park the item.
func (f jobFiles) unfit(cause error) error {
	with := "--as-file NAME"
	switch {
	case errors.Is(cause, job.ErrUnclear):
		with = "--text or --json"
	case errors.Is(cause, job.ErrNotJSON):
		with = "--text"
	case f.inBatch: // without --batch, the command would misread the other items
		with = hint.Quote(f.lease.Key()) + " " + with + ", without --batch"
	}
	return client.Permanent(fmt.Errorf("%w; to store it, retry the item, and run the same command there under work %s", cause, with))
}

// writeNew refuses to replace a file that the job has made.
func writeNew(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return fmt.Errorf("the output could not be written to its file: %w", err)
	}
	_, err = file.Write(data)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// storePrinted is store for a command whose standard output becomes its result.
func (f jobFiles) storePrinted(ctx context.Context, done client.Done, ending error) (client.Done, error) {
	// The output of a command that has ended its attempt itself is ignored. Finding that out costs a read, so it is done only
	// where the output would leave a trace.
	isIgnored := f.output.asFile != "" && endedItself(ctx, f.lease)
	if ending == nil && !isIgnored {
		var unfit error
		if done, unfit = f.settle(ctx, done, f.out); unfit != nil && !endedItself(ctx, f.lease) {
			return done, f.keep(done, unfit)
		}
	}
	return f.store(ctx, done, ending, commandFailed(ending))
}

// keep saves an output of which no result could be made, with its files, for a later attempt on this machine.
func (f jobFiles) keep(done client.Done, cause error) error {
	dir := f.out
	if has, err := job.HasOutputs(dir); err != nil {
		return errors.Join(cause, err)
	} else if !has {
		dir = ""
	}
	return f.lease.Keep(done, dir, f.keepOptions(), cause)
}
