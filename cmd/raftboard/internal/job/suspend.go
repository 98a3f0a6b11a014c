package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/platform"
)

// suspendWhileInDoubt keeps the command from running until the board confirms its hold. If the board does not, it ends the command
// and returns the cause. ended is closed when the command's own process has ended.
func (p *Process) suspendWhileInDoubt(ctx context.Context, ended <-chan struct{}) error {
	s, err := p.suspend()
	if err != nil {
		cause := p.Hold.GiveUp()
		s.resume()
		p.stop(ended)
		p.Hold.Warn(fmt.Sprintf("warning: no node has renewed %s in time, and the command cannot be suspended, because %v; "+
			"a longer --ttl lets it run through an outage", p.Hold.Name, err))
		return cause
	}
	defer p.guard.killIfOrphaned(p.tree.leader, s.outsiders)()
	if cause := p.Hold.awaitConfirmation(ctx); cause != nil {
		// It gets no SIGTERM, because it would have to run to act on that, and could overwrite what its successor has done by now.
		p.kill()
		killTrees(p.census, s.nested...)
		return cause
	}
	s.resume()
	return nil
}

// suspension is the processes of a command that do not run for now.
type suspension struct {
	group *platform.Group
	// outsiders are those outside the process group, in the order in which they were suspended.
	outsiders []platform.Process
	// nested are the commands that a raftboard inside this command runs, such as "raftboard lock -- CMD". That raftboard is
	// suspended, so it cannot look after them.
	nested []*tree
}

// suspend suspends all processes of the command. After an error, a part of its work may still run.
func (p *Process) suspend() (*suspension, error) {
	s := &suspension{group: p.group}
	members, err := p.group.Suspend()
	err = errors.Join(err, refuseRemoteWork(members...))
	// A process can start another between the listing and the signal, so this goes on until it finds no new one.
	for seen, before := map[int]bool{}, -1; err == nil && len(seen)+len(s.nested) > before; {
		before = len(seen) + len(s.nested)
		all := p.census.take()
		for _, t := range append([]*tree{&p.tree}, s.nested...) {
			t.find(all)
			for _, member := range t.members {
				if !seen[member.ID] && err == nil {
					seen[member.ID] = true
					err = s.add(member)
				}
			}
		}
		s.findNested(all, seen, p.tree.mark)
	}
	return s, err
}

func (s *suspension) add(member platform.Process) error {
	inGroup := member.Group == s.group.Cmd.Process.Pid
	if member.Suspended && !inGroup { // somebody else has suspended it, and decides when it goes on
		return nil
	}
	if !inGroup {
		s.outsiders = append(s.outsiders, member)
	}
	// The group's signal does not tell whom it has missed, so its members get another.
	if errors.Is(send(member, platform.SIGSTOP), os.ErrPermission) {
		return fmt.Errorf("its process %s belongs to another user", member.Name)
	}
	return refuseRemoteWork(member)
}

// findNested adds the commands whose parents are among the given processes. An empty mark is no command: see markVariable.
func (s *suspension) findNested(all []markedProcess, parents map[int]bool, ownMark string) {
	for _, p := range all {
		isOtherCommand := p.mark != "" && p.mark != ownMark
		isKnown := slices.ContainsFunc(s.nested, func(t *tree) bool { return t.mark == p.mark })
		if isOtherCommand && parents[p.Parent] && !isKnown {
			s.nested = append(s.nested, &tree{leader: p.ID, mark: p.mark})
		}
	}
}

// resume wakes a nested raftboard after its commands, so that it has the last word on whether they run.
func (s *suspension) resume() {
	for _, p := range slices.Backward(s.outsiders) {
		_ = send(p, platform.SIGCONT) // it may have been killed meanwhile
	}
	s.group.Resume()
}

// refuseRemoteWork looks for programs that have a service do their work. That work would go on while they are suspended, whereas they
// pass a SIGTERM on to it.
func refuseRemoteWork(processes ...platform.Process) error {
	for _, p := range processes {
		switch strings.TrimSuffix(p.Name, ".exe") {
		case "docker", "docker-compose", "podman", "nerdctl", "srun":
			return fmt.Errorf("%s runs its work elsewhere", p.Name)
		}
	}
	return nil
}

// killIfOrphaned covers the case that this process and its guard are killed together, as by "pkill -9 raftboard". A running command
// would then come to its end, but a suspended one would stay for ever. So a shell waits for the end of a pipe from this process,
// and then kills it. On Windows, a command ends with this process anyway.
func (g *Guard) killIfOrphaned(group int, others []platform.Process) (cancel func()) {
	if runtime.GOOS == "windows" {
		return func() {}
	}
	cmd := program.Command("sh", "-c", `read -r nothing; kill -s KILL -- "$@"`, "sh", strconv.Itoa(-group))
	for _, p := range others {
		cmd.Args = append(cmd.Args, strconv.Itoa(p.ID))
	}
	cmd.Env = []string{markVariable + "="} // like the guard, it must outlive a stop by an outer worker
	// Without this shell, the guard still covers every other death.
	if _, err := cmd.StdinPipe(); err != nil {
		return func() {}
	}
	shell, err := g.starter.Start(cmd, platform.OwnSession())
	if err != nil {
		return func() {}
	}
	return func() {
		shell.Group.Kill()
		_ = shell.Wait() // it reports the kill
	}
}
