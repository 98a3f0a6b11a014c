package toolset

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	wirepb "raftboard/transport/pb"
)

func lockTool() Tool {
	const requiredParams = 1
	return define("bb_lock", Adds, "Lock files or directories of the repository before you edit them, so that other agents keep off. "+
		"Name all in one call. A lock ends with your item, or when you unlock it.",
		requiredParams,
		[]param{{"paths", aList, ""}, {"wait", aWait, ""}, {"unlock", aFlag, ""}, {"lease", aString, "of the item that it is for"}}, lockPaths)
}

type lockInput struct {
	Paths  []string
	Wait   seconds
	Unlock bool
	Lease  string
}

func lockPaths(ctx context.Context, a *Agent, in lockInput) (*client.Observation, error) {
	paths, err := a.boardPaths(in)
	if err != nil {
		return nil, err
	}
	item := a.Item
	if in.Lease != "" {
		h, err := lease.Parse(in.Lease)
		if err != nil {
			return nil, badInput("this is not a lease, or it was not copied exactly; bb_claims shows yours")
		}
		item = &h
	}
	if item == nil && !a.hasLoop() {
		return nil, badInput("a lock needs a holder, so give the lease of your item. To lock without an item, your user must name you: " +
			"with the header Raftboard-Agent, or with a loop")
	}
	if in.Unlock {
		if paths, err = a.withoutSharedTargets(ctx, in.Paths, paths, item); err != nil {
			return nil, err
		}
		return unlockPaths(ctx, a, paths, item)
	}
	if item == nil {
		if item, err = a.onlyItem(ctx); err != nil {
			return nil, err
		}
	}
	req := lease.LockRequest{Paths: paths, WaitMs: in.Wait.wait().Milliseconds(), For: item}
	if item == nil && a.Keeper == nil { // the lock is tied to no item, and no Keeper renews it
		req.TTLMs = unattendedTTL.orDefault()
	}
	grant, res, err := a.Loops.Lock(ctx, a.Caller, req)
	if err == nil && grant == nil && len(res.Locks) > 0 {
		res.Reason = describeLocks(res.Locks).String() // the model sees Reason as quoted text in the refusal
	}
	if _, err := accepted(res, err); err != nil {
		return nil, err
	}
	out := lines{"locked " + counted(uint64(len(res.Locks)), "path") + a.keepLocks(grant, res.Locks, item)}
	if again := slices.DeleteFunc(slices.Clone(res.Locks), func(l *boardpb.PathLock) bool { return !l.Renewed }); len(again) > 0 {
		// A subagent shares its parent's session, and so would be granted its parent's lock.
		out.add("You already held %d of them. If you did not lock them yourself, another agent in your session did: leave those files alone.", len(again))
	}
	if !slices.Equal(paths, in.Paths) { // a model in a subdirectory may have meant a path from the top
		const hasMoreRows = false
		out.add("From the repository's top, they are:\n%s", quotedRows(describeLocks(res.Locks), hasMoreRows))
	}
	if a.Dir == "" && slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path, "/") }) {
		out.add("This server takes paths as they are, and other agents name them relative to the repository's top. To keep those off, call bb_lock that way.")
	}
	return ok("%s", out)
}

// boardPaths checks the paths. If the agent's files are on this machine, it rewrites each path to start at
// the repository's top, so that agents in other checkouts lock the same file under the same name.
func (a *Agent) boardPaths(in lockInput) (paths []string, err error) {
	if len(in.Paths) == 0 || slices.Contains(in.Paths, "") {
		return nil, badInput(`paths must name files or directories; "." is the whole working directory`)
	}
	for _, path := range in.Paths {
		if strings.Contains(path, "*") && !in.Unlock && !a.hasFile(path) {
			return nil, badInput("a path takes no wildcards, so name the directory, which covers all below it")
		}
		if a.Dir == "" {
			paths = append(paths, path)
			continue
		}
		if !in.Unlock {
			if err := a.refuseBareName(path); err != nil {
				return nil, err
			}
		}
		paths = append(paths, workpath.Names(a.Dir, path)...)
		// The board's answers show paths from the top. A model may have copied such a path, or may mean a new
		// directory below its working directory. We cannot tell which, so we take both.
		if other, found := workpath.OnlyFromTop(a.Dir, path); found {
			paths = append(paths, workpath.Names(a.Dir, other)...)
		}
	}
	return paths, nil
}

// refuseBareName refuses a path such as "deploy" in a subdirectory that has no such file. An agent elsewhere in the work tree
// would get another lock for the same name.
func (a *Agent) refuseBareName(path string) error {
	slashed, here := filepath.ToSlash(path), workpath.Resolve(a.Dir, ".")
	first, _, _ := strings.Cut(slashed, "/")
	if here == "." || !filepath.IsLocal(path) || a.hasFile(first) {
		return nil
	}
	_, repeatsDir := workpath.RepeatsDir(a.Dir, path)
	if _, fromTop := workpath.OnlyFromTop(a.Dir, path); repeatsDir || fromTop {
		return nil
	}
	return badInput("your working directory has no %.200q; write %.200q for a new file there, or %.200q for a path from the repository's top",
		first, "./"+slashed, strings.Repeat("../", 1+strings.Count(here, "/"))+slashed)
}

func (a *Agent) hasFile(path string) bool {
	if a.Dir == "" {
		return false
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(a.Dir, path)
	}
	_, err := os.Lstat(path)
	return err == nil
}

// onlyItem returns the item that the agent's loop (its session on the board) holds, or nil if it holds none or several.
func (a *Agent) onlyItem(ctx context.Context) (item *lease.Handle, err error) {
	err = a.inLoop(ctx, func(loop *client.Loop) error {
		status, _, err := loop.Board().LoopStatus(ctx, loop.ID(), client.ReadOptions{})
		isPhaseOrLock := func(l *boardpb.Lease) bool { return strings.Contains(l.Key, ":") } // an item's key has no colon
		if items := slices.DeleteFunc(status.GetLeases(), isPhaseOrLock); len(items) == 1 {
			item = new(lease.HandleOf(loop.Board(), items[0]))
		}
		return err
	})
	return item, err
}

// keepLocks returns the words that tell the model when its new locks end. It hands the locks that need
// renewing to the agent's Keeper, if there is one.
func (a *Agent) keepLocks(grant *lease.LockHandle, locks []*boardpb.PathLock, item *lease.Handle) string {
	// A lock that is tied to an item ends with that item and needs no renewing, so only the other locks matter below.
	// There may be some even if this call is for an item. If the agent had locked a path before, for no item or for
	// another, the board now ties that lock to no item, so that it outlasts both uses.
	if locks = slices.DeleteFunc(slices.Clone(locks), func(l *boardpb.PathLock) bool { return l.Item != "" }); len(locks) == 0 {
		return fmt.Sprintf(" until your claim of %s ends. To give them back earlier, call bb_lock with unlock.", item.Key)
	}
	if a.Keeper == nil {
		return " for " + span(locks[0].ExpiresInMs) + "; locking again renews that. When you are done, call bb_lock with unlock."
	}
	for _, l := range locks {
		a.granted(lease.Handle{Incarnation: grant.Incarnation, Loop: l.Loop, Key: boardpb.LockKey(l.Path), Generation: l.Generation},
			&boardpb.Result{DurationMs: l.DurationMs})
	}
	return ", renewed for you while this session lasts. When you are done, call bb_lock with unlock."
}

// withoutSharedTargets takes out of paths the targets to which another link leads that the agent keeps locked. named are the paths as
// the model gave them.
func (a *Agent) withoutSharedTargets(ctx context.Context, named, paths []string, item *lease.Handle) ([]string, error) {
	if a.Dir == "" {
		return paths, nil
	}
	holder := *a
	if item != nil {
		holder.Loop = item.Loop
	}
	shared, err := workpath.SharedTargets(a.Dir, named, func() ([]string, error) { return holder.lockedPaths(ctx) })
	return slices.DeleteFunc(workpath.Composed(paths), func(path string) bool { return slices.Contains(shared, path) }), err
}

// lockedPaths lists the paths that the agent's loop has locked.
func (a *Agent) lockedPaths(ctx context.Context) (paths []string, err error) {
	me, err := a.principal(ctx)
	if err != nil {
		return nil, err
	}
	err = a.inLoop(ctx, func(loop *client.Loop) error {
		for q := (&wirepb.LocksQuery{Holder: me}); ; {
			page, _, err := a.board().Locks(ctx, q, client.ReadOptions{})
			for _, l := range page.GetLocks() {
				if l.Loop == loop.ID() {
					paths = append(paths, l.Path)
				}
			}
			if page.GetNext() == "" {
				return err
			}
			q.After = page.Next
		}
	})
	return paths, err
}

func unlockPaths(ctx context.Context, a *Agent, paths []string, item *lease.Handle) (*client.Observation, error) {
	paths = workpath.Spellings(paths, workpath.PerCommand)
	cmd := &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: &boardpb.UnlockPaths{Paths: paths}}}
	var res *boardpb.Result
	var err error
	if item != nil {
		res, err = accepted(a.Loops.Do(ctx, a.Caller, *item, cmd))
	} else {
		res, err = a.do(ctx, cmd)
	}
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		const anyGeneration = 0
		a.finished(boardpb.LockKey(path), anyGeneration)
	}
	switch n := res.GetTally(); {
	case n.GetChanged() > 0:
		return ok("unlocked %s", counted(n.Changed, "path"))
	case n.GetForbidden() > 0:
		return nil, &client.Error{Result: &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_HELD, Field: "unlock",
			Message: "nothing was unlocked, because the locks there are not yours", Reason: describeLocks(res.Locks).String()}}
	}
	return ok("You held no lock on or below these paths, so nothing was unlocked. To see the locks, call bb_claims.")
}
