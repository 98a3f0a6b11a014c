package job

import (
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"raftboard/internal/platform"
)

// markVariable is an environment variable with a random value for each command, which is that command's mark. All
// processes that the command starts inherit it. It is all that links a daemon to the command that started it.
// A process with an empty mark belongs to no command.
const markVariable = "RAFTBOARD_JOB"

// tree finds the processes of one command: those with its mark, and those without any mark whose parent or session is
// the command's. A process with another mark has a worker and a guard of its own, or was meant to stay.
type tree struct {
	leader  int // also the id of its session and of its process group
	mark    string
	members []platform.Process // as last found; they stay members when their parents die
}

// find brings the members up to date.
func (t *tree) find(all []markedProcess) {
	beganByID := map[int]uint64{} // the start time tells a member from a new process with the same id
	for _, p := range t.members {
		beganByID[p.ID] = p.Began
	}
	var next []platform.Process           // the members that have yet to be added
	below := map[int][]platform.Process{} // the undecided processes, by the ids of their parent and of their session's leader
	for _, p := range all {
		began, wasMember := beganByID[p.ID]
		switch {
		// The process belongs to another command.
		case p.marked && p.mark != t.mark:
		case p.marked, p.Session == t.leader, wasMember && began == p.Began:
			next = append(next, p.Process)
		// The process is a member only if its parent or its session's leader turns out to be one.
		default:
			below[p.Parent] = append(below[p.Parent], p.Process)
			below[p.Session] = append(below[p.Session], p.Process)
		}
	}
	t.members = nil
	seen := map[int]bool{}
	for len(next) > 0 {
		p := next[0]
		next = next[1:]
		if !seen[p.ID] {
			seen[p.ID] = true
			t.members = append(t.members, p)
			next = append(next, below[p.ID]...)
		}
	}
}

// ended tells that no process is left. It skips the costly search for new members as long as a known one runs.
func (t *tree) ended(c *census) bool {
	if !slices.ContainsFunc(t.members, platform.Process.Runs) {
		t.find(c.take())
	}
	return len(t.members) == 0
}

// terminateOutsiders sends SIGTERM to the members that are outside the command's process group. The others have got the group's signal
// already, and many programs take a second SIGTERM as an order to stop at once.
func (t *tree) terminateOutsiders() {
	for _, p := range t.members {
		if p.Group != t.leader {
			_ = send(p, syscall.SIGTERM) // the next census shows whom it did not reach
		}
	}
}

func send(to platform.Process, s syscall.Signal) error {
	handle, err := os.FindProcess(to.ID)
	if err != nil {
		return err
	}
	defer func() { _ = handle.Release() }()
	// The id may have been given to another process since the processes were listed.
	if !to.Runs() {
		return os.ErrProcessDone
	}
	return handle.Signal(s)
}

// dyingTime is how long a process may outlast SIGKILL before it counts as a survivor.
const dyingTime = 5 * time.Second

// killTrees kills the members of the trees again and again until it finds none, because a process can fork between the listing and the
// signal. The members that remain belong to another user, or hang in the kernel.
func killTrees(c *census, trees ...*tree) {
	await(time.Now().Add(dyingTime), func() bool {
		all, none := c.take(), true
		for _, t := range trees {
			t.find(all)
			for _, p := range t.members {
				_ = send(p, syscall.SIGKILL) // the next census shows whom it did not reach
				none = false
			}
		}
		return none
	})
}

// await polls until done returns true or the deadline passes. Polling is needed because only a parent is told of a process's end.
func await(deadline time.Time, done func() bool) {
	for pause := time.Millisecond; !done() && time.Now().Before(deadline); pause = min(2*pause, 100*time.Millisecond) {
		time.Sleep(pause)
	}
}

type markedProcess struct {
	platform.Process
	mark   string
	marked bool
}

// census lists the processes that are no older than the present process. Commands that are stopped together share a list.
type census struct {
	mu    sync.Mutex
	began time.Time
	all   []markedProcess
}

// take returns a list of processes that is no older than this call. It reuses one that another goroutine began to make meanwhile.
func (c *census) take() []markedProcess {
	asked := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.began.After(asked) {
		return c.all
	}
	c.began, c.all = time.Now(), nil
	self, _ := platform.FindProcess(os.Getpid())
	for _, p := range platform.Processes() {
		if p.Began >= self.Began {
			mark, marked := p.Variable(markVariable)
			c.all = append(c.all, markedProcess{p, mark, marked})
		}
	}
	return c.all
}
