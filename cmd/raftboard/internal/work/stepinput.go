package work

import (
	"context"
	"io"
	"io/fs"
	"os"
	"time"

	"raftboard/internal/system/platform"
)

// usedInputMark ends the stored JSON of a step whose command has read its standard input to the end. Only such a step reads
// its input when it is skipped: any other may share it with a "while read" loop, or have one that never ends.
// The mark is white space, so the value stays a plain string for every other reader, and for older workers.
const usedInputMark = "\t"

// hasInputLeft tells whether standard input is a pipe or a file that has not come to its end. It reads nothing.
func (a *app) hasInputLeft() bool {
	file, isFile := a.console.Stdin.(*os.File)
	if !isFile {
		return false
	}
	switch info, err := file.Stat(); {
	case err != nil:
		return false
	case info.Mode().IsRegular():
		offset, err := file.Seek(0, io.SeekCurrent)
		return err == nil && offset < info.Size()
	case info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0:
		return !platform.PipeAtEnd(file)
	}
	return false
}

// discardInput stands in for a skipped command, so that the program before it in a pipeline does not die of SIGPIPE.
func (a *app) discardInput(ctx context.Context, name string) error {
	if !a.hasInputLeft() {
		return nil
	}
	notice := time.AfterFunc(10*time.Second, func() {
		a.console.Warn("the step %s waits for the end of its standard input, as its command did; if it needs none, add <%s", name, os.DevNull)
	})
	defer notice.Stop()
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, a.console.Stdin)
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
