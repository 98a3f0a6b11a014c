package job

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/platform"
)

// GuardArg is the only argument of a guard process. A program that gets it must call RunGuard.
const GuardArg = "__guard"

// Guard is a process that kills the running commands and frees their items when this process dies. The kernel's
// parent-death signal is not enough: it exists only on Linux, and it would end a shell script but not
// the program that the script waits for.
type Guard struct {
	cmd     *exec.Cmd
	pipe    io.WriteCloser
	ended   chan struct{}
	starter program.Starter
	census  census
}

// StartGuard starts this program again as a guard. The environment tells it how to reach the board.
func StartGuard(env []string) (*Guard, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, GuardArg)
	cmd.Args[0] = os.Args[0]
	// This worker may itself be a command of an outer worker, which finds that command's processes by markVariable. The guard gets
	// an empty mark, so that it survives when the outer worker stops the command.
	cmd.Env = append(env, markVariable+"=")
	cmd.SysProcAttr = platform.OwnSession() // it must survive a kill of our process group
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	g := &Guard{cmd: cmd, pipe: pipe, ended: make(chan struct{}), starter: program.NewStarter()}
	running, err := g.starter.Start(cmd, nil)
	if err != nil {
		g.starter.Close()
		return nil, err
	}
	go func() {
		defer close(g.ended)
		_ = running.Wait() // Close reports an early end
	}()
	return g, nil
}

// watch registers a command until the returned function is called.
func (g *Guard) watch(t *tree) (forget func()) {
	// Short writes to a pipe are atomic. They fail only if somebody killed the guard, which Close reports.
	_, _ = fmt.Fprintln(g.pipe, t.leader, t.mark)
	return func() { _, _ = fmt.Fprintln(g.pipe, -t.leader) }
}

// WatchLoop registers a loop, the session that holds this process's leases, to be closed if this process dies.
func (g *Guard) WatchLoop(id string) { _, _ = fmt.Fprintln(g.pipe, loopPrefix+id) }

// ForgetLoop undoes WatchLoop.
func (g *Guard) ForgetLoop(id string) { _, _ = fmt.Fprintln(g.pipe, "-"+loopPrefix+id) }

const loopPrefix = "loop "

// Close ends the guard without letting it act. It returns an error if the guard had ended before.
func (g *Guard) Close() error {
	_, err := fmt.Fprintln(g.pipe)
	_ = g.cmd.Process.Kill()
	<-g.ended
	g.starter.Close()
	return err
}

// RunGuard is the guard process. It reads these lines:
//
//	N MARK     registers the command whose process id is N, and whose processes have MARK in markVariable
//	-N         forgets that command
//	loop ID    registers a loop
//	-loop ID   forgets that loop
//
// The kernel closes the input when the worker dies, and RunGuard then kills the commands that are still registered. It returns the
// registered loops, the newest first, for the caller to close.
func RunGuard(input io.Reader) (loops []string) {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP) // a service manager sends these to every process
	return guardCommands(input)
}

func guardCommands(input io.Reader) (loops []string) {
	trees := map[int]*tree{}
	for lines := bufio.NewScanner(&unhurried{input: input}); lines.Scan(); {
		leader, mark, _ := strings.Cut(lines.Text(), " ")
		switch n, err := strconv.ParseInt(leader, 10, 32); {
		case err != nil: // the line does not begin with a process id
			if id, isLoop := strings.CutPrefix(lines.Text(), loopPrefix); isLoop && !slices.Contains(loops, id) {
				loops = slices.Insert(loops, 0, id)
			} else if id, forget := strings.CutPrefix(lines.Text(), "-"+loopPrefix); forget {
				loops = slices.DeleteFunc(loops, func(watched string) bool { return watched == id })
			}
		// The ids 0 and 1 are never registered, because killing group 0 or 1 would hit far more than one command.
		case n > 1:
			trees[int(n)] = &tree{leader: int(n), mark: mark}
		default:
			delete(trees, int(-n))
		}
	}
	var processes census
	// List the processes before any is killed. Once a parent has died, its children may no longer be traceable to the command.
	all := processes.take()
	for _, t := range trees {
		t.find(all)
		platform.KillOrphanedGroup(t.leader)
	}
	killTrees(&processes, slices.Collect(maps.Values(trees))...)
	return loops
}

// guardPause lets the lines of short commands gather in the pipe, so that the guard does not wake for each. The guard
// may learn of the worker's death two pauses late.
const guardPause = 10 * time.Millisecond

// unhurried pauses after each read that has emptied its input.
type unhurried struct {
	input   io.Reader
	emptied bool
}

func (u *unhurried) Read(p []byte) (int, error) {
	if u.emptied {
		time.Sleep(guardPause)
	}
	n, err := u.input.Read(p)
	u.emptied = n < len(p)
	return n, err
}
