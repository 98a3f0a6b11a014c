package program

import (
	"sync"

	"raftboard/internal/platform"
)

// reaper removes the ended orphans that this process inherits as the first process of a container. They would
// otherwise fill the process table. It leaves this process's own commands to exec.Cmd, which needs their status.
type reaper struct {
	mu      sync.Mutex
	own     map[int]int // the ids of our own commands, with counts, because an id can be used again before it is forgotten
	starts  int         // how many commands this process has started
	changed *sync.Cond  // own has changed
}

// newReaper starts a reaper, which lives as long as the process, or returns nil if no orphans come here.
func newReaper() *reaper {
	if !platform.AdoptsOrphans() {
		return nil
	}
	r := &reaper{own: map[int]int{}}
	r.changed = sync.NewCond(&r.mu)
	go r.run()
	return r
}

// spare calls start, and keeps the reaper away from the new process. The caller must wait for that process, and right afterwards call
// the returned function, waited.
func (r *reaper) spare(start func() (pid int, err error)) (waited func(), err error) {
	if r == nil {
		_, err = start()
		return func() {}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	pid, err := start()
	if err != nil {
		return nil, err
	}
	r.own[pid]++
	r.starts++
	r.changed.Broadcast()
	return sync.OnceFunc(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.own[pid]--
		if r.own[pid] == 0 {
			delete(r.own, pid)
		}
		r.changed.Broadcast()
	}), nil
}

func (r *reaper) run() {
	for seen := 0; ; {
		// EndedChild blocks until a child has ended, and does not reap it. It returns 0 if there are no children.
		pid := platform.EndedChild()
		r.mu.Lock()
		switch {
		// There is nothing to reap yet. Either there is no child, and none was started since the last pass, or the ended child is one of
		// our commands, which exec.Cmd must reap.
		case pid == 0 && r.starts == seen, r.own[pid] > 0:
			r.changed.Wait()
		case pid != 0:
			platform.Reap(pid)
		}
		seen = r.starts
		r.mu.Unlock()
	}
}
