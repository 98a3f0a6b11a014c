package job

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"
)

func TestACommandThatClosesItsOutputsIsLoggedWhileItRuns(t *testing.T) {
	unread, pipe := io.Pipe()
	_ = unread.Close()
	runner := &Runner{Argv: []string{"sh", "-c", "echo starting >&2; exec sleep 60 >/dev/null 2>&1"}, Guard: &Guard{pipe: pipe}}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := runner.Run(ctx, nil, nil, Log{Show: func([]byte) { cancel() }}); !errors.Is(err, context.Canceled) {
		t.Errorf("its line was not logged before it ended with %v", err)
	}
}
