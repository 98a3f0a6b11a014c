package work

import (
	"context"
	"io"
	"io/fs"
	"os"
	"time"

	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// "raftboard step" runs a command once, and later attempts skip it. A step may stand in a shell pipeline, so a skipped step
// must consume its standard input if, and only if, the command did. This file finds out whether the command did. It also
// keeps a step from deadlocking with a "step --wait-for" or "--sleep" in the same pipeline.

// usedInputMark ends the stored JSON of a step whose command has read its standard input to the end. Only such a step reads
// its input when it is skipped. Any other step may share the input with a "while read" loop, or have an input that never
// ends. The mark is white space, so the value stays a plain string for every other reader.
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

// passGate registers this step, so that a wait of the job (step --wait-for or --sleep) does not end the job before the
// step has finished. But a step whose pipe is open and empty may stand behind that very wait in a pipeline, and each
// would wait for the other. So such a step lets the wait go first.
func (a *app) passGate(ctx context.Context) (leave func(), err error) {
	dir := job.OwnStepDir()
	if leave, err = dir.PassGate(ctx); err != nil || !a.lacksInput() {
		return leave, err
	}
	ctx, stop := context.WithCancel(ctx)
	// Whenever a wait is under way and the pipe is still empty, unregister the step, and register it again after the wait.
	go func(leave func()) {
		for concurrent.Sleep(ctx, 50*time.Millisecond) == nil {
			if dir.Waits() && a.stillLacksInput() {
				leave()
				leave, _ = dir.PassGate(ctx) // it fails only when the step has ended
			}
		}
		leave()
	}(leave)
	return stop, nil
}

// lacksInput tells whether standard input is a pipe that is open, but empty for now.
func (a *app) lacksInput() bool {
	file, isFile := a.console.Stdin.(*os.File)
	return isFile && a.hasInputLeft() && platform.PipeWouldBlock(file)
}

// stillLacksInput is lacksInput for the time when the command runs. On Windows, a look at a pipe blocks while the
// command is reading from it, so no answer within a second means that the pipe is empty.
func (a *app) stillLacksInput() bool {
	answer := make(chan bool, 1)
	go func() { answer <- a.lacksInput() }()
	select {
	case lacks := <-answer:
		return lacks
	case <-time.After(time.Second):
		return true
	}
}
