package team

import (
	"bytes"
	"io"
	"os"
	"syscall"
	"time"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/platform"
)

// slowReader bounds the wait for the reader of a pipe, who may be waiting for this process to exit first.
const slowReader = time.Second

// deliver prints messages, and marks them as read only if the output took all of them. A failure to mark them is no error,
// because a script would then discard what it has read. Unmarked messages are merely shown again.
func (a *app) deliver(view render.View, markRead func() error) error {
	var text bytes.Buffer
	printer := *a.console.Out
	printer.Out = &text
	if err := printer.Print(view); err != nil {
		return err
	}
	cli.SurviveClosedOutput()
	switch err := writeToTheEnd(a.console.Out.Out, text.Bytes()); {
	case platform.IsErrno(err, syscall.EPIPE):
		a.console.Warn("note: the output was closed early, so the messages stay unread")
	case err != nil:
		return err
	default:
		if err := markRead(); err != nil {
			a.console.WarnOfLoss("warning: the messages may be shown again, because they could not be marked as read: %v", err)
		}
	}
	return nil
}

// writeToTheEnd fails if the reader of a pipe leaves early. A reader such as head takes a whole buffer and drops most of it,
// so the last byte goes on its own: only a reader that wants everything comes back for that.
func writeToTheEnd(out io.Writer, text []byte) error {
	last := max(len(text)-1, 0)
	for _, part := range [][]byte{text[:last], text[last:]} {
		if _, err := out.Write(part); err != nil {
			return err
		}
		if err := awaitReader(out); err != nil {
			return err
		}
	}
	return nil
}

func awaitReader(out io.Writer) error {
	file, is := out.(*os.File)
	if !is {
		return nil
	}
	if info, err := file.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return err
	}
	drained := make(chan error, 1)
	go func() { drained <- platform.AwaitDrained(file) }() // it ends with the process at the latest
	select {
	case err := <-drained:
		return err
	case <-time.After(slowReader):
		return nil
	}
}
