package job

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"raftboard/cmd/raftboard/internal/program"
)

// A subreaper inherits orphans as the first process of a container does.
func TestOrphansAreReapedAndCommandsKeepTheirStatus(t *testing.T) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	unread, pipe := io.Pipe()
	_ = unread.Close()
	guard := &Guard{pipe: pipe, starter: program.NewStarter()}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var commands sync.WaitGroup
	for range 20 {
		commands.Go(func() {
			// A zombie still takes a signal, so the command ends only once its orphan is reaped.
			process, err := guard.Start(exec.Command("sh", "-c", `orphan=$(sleep 0.05 & echo $!); while kill -0 $orphan; do sleep 0.05; done; exit 7`))
			if err == nil {
				err = process.Wait(ctx)
			}
			if exit, ok := errors.AsType[*ExitError](err); !ok || exit.Status != 7 {
				t.Errorf("the command ended with %v", err)
			}
		})
	}
	commands.Wait()
}
