package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"raftboard/client/profile"
)

const commandJobs = 4 // how many commands run at once in the workload work-command

// runCommands posts n items, and then times `raftboard work` from its start to its exit.
func (p boardPlace) runCommands(ctx context.Context, n int) (time.Duration, error) {
	backlog := p.Backlog(n)
	if err := backlog.Post(ctx); err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, p.binary, "work", "claims/*", "-j", strconv.Itoa(commandJobs), "--until-empty",
		"--endpoints", strings.Join(p.cluster.Endpoints(0), ","), "--board", p.Name(), "--as", principal, "--", "cat")
	_, took, err := timeCommand(cmd)
	if err != nil {
		return 0, err
	}
	stored, err := backlog.Stored(ctx)
	if err == nil && stored != n {
		err = fmt.Errorf("the board holds %d items of %d with their input and result", stored, n)
	}
	return took, err
}

// xargs is the baseline for `raftboard work`. It runs cat as often but stores nothing, so it shows what starting the commands costs.
// It has no nodes.
type xargs struct{ home string }

type xargsPlace xargs

func (x xargs) open(context.Context, int) (place, error) { return xargsPlace(x), nil }
func (xargs) pids() []int                                { return nil }
func (xargs) close() error                               { return nil }
func (xargsPlace) close(context.Context) error           { return nil }

// runCommands times n runs of cat, each on a file as large as an item.
func (p xargsPlace) runCommands(ctx context.Context, n int) (time.Duration, error) {
	if err := os.WriteFile(filepath.Join(p.home, "item"), bytes.Repeat([]byte("x"), valueSize), 0o600); err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, "xargs", "-P", strconv.Itoa(commandJobs), "-n", "1", "cat")
	cmd.Dir = p.home
	cmd.Stdin = strings.NewReader(strings.Repeat("item\n", n))
	out, took, err := timeCommand(cmd)
	if err == nil && len(out) != n*valueSize {
		err = fmt.Errorf("the commands printed %d bytes of %d", len(out), n*valueSize)
	}
	return took, err
}

func timeCommand(cmd *exec.Cmd) (stdout []byte, took time.Duration, err error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.Env = append(childEnv(), profile.Variable+"="+profile.None)
	began := time.Now()
	stdout, err = cmd.Output()
	took = time.Since(began)
	if err != nil {
		const tail = 1000 // the error shows only this many bytes, because `raftboard work` prints a line for each item
		err = fmt.Errorf("%s: %w\n%s", filepath.Base(cmd.Path), err, stderr.Bytes()[max(0, stderr.Len()-tail):])
	}
	return stdout, took, err
}
