package toolset

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/modeltext"
	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// checkLocksWithin limits the check for locks before an edit. It is longer than an election takes. It is shorter
// than the time after which Claude Code gives up on the hook, which it does without telling the model.
const checkLocksWithin = 6 * time.Second

// The HTTP hook that runs before an edit sends the header HookHeader with the value BeforeEdit, which is the name of its event.
const (
	HookHeader = "Raftboard-Hook"
	BeforeEdit = "PreToolUse"
)

// HookEvent is what the hook needs of an event of Claude Code. The rest holds the user's prompts and tool results.
type HookEvent struct {
	Name     string
	Top      string // the top of the Git work tree, if the hook's configuration names it
	subagent bool
	dir      string
	file     string // the file that a tool is about to change
}

// ParseHookEvent reads an event of Claude Code. The path of an edit is normally inside tool_input, but a hook of the
// type mcp_tool passes it at the top level. The Name is empty if body is not an event.
func ParseHookEvent(body []byte) HookEvent {
	type paths struct {
		File     string `json:"file_path"`
		Notebook string `json:"notebook_path"`
	}
	var in struct {
		Name     string `json:"hook_event_name"`
		Subagent string `json:"agent_id"`
		Dir      string `json:"cwd"`
		Tool     string `json:"tool_name"`
		Input    paths  `json:"tool_input"`
		paths
	}
	_ = json.Unmarshal(body, &in) // the input of another tool may have fields of other types, which stay empty
	e := HookEvent{Name: in.Name, subagent: in.Subagent != "", dir: in.Dir}
	if in.Name == BeforeEdit && slices.Contains([]string{"Edit", "Write", "MultiEdit", "NotebookEdit"}, in.Tool) {
		e.file = cmp.Or(in.Input.File, in.Input.Notebook, in.File, in.Notebook)
	}
	return e
}

// Edits tells whether a tool is about to change a file.
func (e HookEvent) Edits() bool { return e.file != "" }

// Hook answers an event of Claude Code. Before an edit it checks the locks, and between turns it gives the notice of
// changed files and the line of news. It never approves an edit, so the user's own permissions still apply.
func (a *Agent) Hook(ctx context.Context, e HookEvent) (jsonform.Object, error) {
	if e.Edits() {
		return a.guardEdit(ctx, e), nil
	}
	// The board gives each notice only once, so a notice must not go to an agent that is stopping, or to a subagent.
	if e.subagent || !slices.Contains([]string{"UserPromptSubmit", "PostToolBatch", "PostToolUse"}, e.Name) {
		return jsonform.Object{}, nil
	}
	// Read the news while the notice is fetched. Fetching a notice cannot make the news untrue.
	const mayOutdate = false
	early, stopEarly := a.startNews(ctx, mayOutdate)
	defer stopEarly()
	limited, restartTimeout, stop := timeoutPerCall(ctx)
	defer stop()
	// An agent without a Listener is served inside a node, which limits the time of its calls itself. We add no
	// limit there, because a notice that commits during an election must not be lost.
	if a.Listener == nil {
		limited = ctx
	}
	var notice string
	err := a.inLoop(limited, func(loop *client.Loop) (err error) {
		restartTimeout()
		notice, err = loop.Notice(limited)
		return err
	})
	// It is no failure if the board has no files, or if the credential reaches only keys or only reads.
	hasNoNotices := errors.Is(err, client.ErrWrongMode) || errors.Is(err, client.ErrForbidden)
	if err != nil && !hasNoNotices {
		return nil, err
	}
	text := strings.TrimSpace(notice + "\n" + a.news(ctx, early))
	if text == "" {
		return jsonform.Object{}, nil
	}
	return e.answer("additionalContext", text), nil
}

func (e HookEvent) answer(fields ...any) jsonform.Object {
	return jsonform.Obj("hookSpecificOutput", jsonform.Obj(append([]any{"hookEventName", e.Name}, fields...)...))
}

// guardEdit denies an edit of a file that somebody else has locked. If it cannot find out, it warns the model and the
// user and lets the edit go on, because an outage must not stop all work on local files.
func (a *Agent) guardEdit(ctx context.Context, e HookEvent) jsonform.Object {
	ctx, cancel := context.WithTimeout(ctx, checkLocksWithin)
	defer cancel()
	lock, err := a.lockOfOthers(ctx, a.namesOf(e))
	switch {
	case errors.Is(err, client.ErrNotFound): // a board that does not exist has no locks
	case err != nil:
		return e.Unchecked(HookTrouble(err))
	case lock != nil:
		holder := lock.Holder
		if me, _ := a.principal(ctx); holder == me { // if this lookup fails, the plain name is still true
			holder = "Another session of " + holder
		}
		if lock.Item != "" {
			holder += ", who works on " + lock.Item + ","
		}
		return e.answer("permissionDecision", "deny", "permissionDecisionReason", fmt.Sprintf("%s has locked this file on the board, with this path:\n%s\n"+
			"Do not change it in another way. Do other work first, ask the holder with bb_send, or wait for the file: call bb_lock with its path and wait.",
			holder, modeltext.Fence(indent(a.pathToWaitFor(e, lock.Path)))))
	}
	return jsonform.Object{}
}

// Unchecked warns the model and the user of an edit that goes on although the locks could not be read.
func (e HookEvent) Unchecked(cause string) jsonform.Object {
	warning := "raftboard could not check whether somebody has locked this file (" + cause + "), so the edit was not refused."
	return append(e.answer("additionalContext", warning+" Before you edit more, call bb_lock for your files."), jsonform.Obj("systemMessage", warning)...)
}

// HookTrouble names a failure of the hook in one word. That word has no text from an agent, so it is safe to show unquoted.
func HookTrouble(err error) string {
	if refused, is := errors.AsType[*client.Error](err); is {
		return modeltext.Outcome(refused.Result)
	}
	return "unavailable"
}

// namesOf lists the paths under which the file of an event may be locked.
func (a *Agent) namesOf(e HookEvent) []string {
	if a.Dir == "" {
		return []string{e.pathFromTop()}
	}
	return workpath.Names(a.Dir, a.fileOf(e))
}

func (a *Agent) fileOf(e HookEvent) string {
	if filepath.IsAbs(e.file) {
		return e.file
	}
	return filepath.Join(cmp.Or(e.dir, a.Dir), e.file)
}

// pathToWaitFor returns the path that the model should give to bb_lock. That is usually the locked path. But if the agent
// works in a subdirectory, bb_lock could resolve that path to another file, and then the edited file's own path is returned.
func (a *Agent) pathToWaitFor(e HookEvent, locked string) string {
	if a.Dir == "" || slices.Contains(workpath.Names(a.Dir, locked), locked) {
		return locked
	}
	return a.fileOf(e)
}

// pathFromTop returns the file's path from the top of the work tree without looking at the disk,
// because a node cannot see the agent's files. Outside the configured tree, it takes the working
// directory for the top.
func (e HookEvent) pathFromTop() string {
	clean := func(name string) string { return path.Clean(strings.ReplaceAll(name, `\`, "/")) }
	rel, inTree := cutFolder(clean(e.file), clean(e.Top))
	if !inTree {
		rel, _ = cutFolder(rel, clean(e.dir))
		return rel
	}
	if linked, is := strings.CutPrefix(rel, ".claude/worktrees/"); is { // where claude --worktree works
		if _, inside, found := strings.Cut(linked, "/"); found {
			return inside
		}
	}
	return rel
}

// cutFolder ignores letter case on a drive of Windows, where an editor writes c: and a shell writes C:.
func cutFolder(file, folder string) (below string, found bool) {
	folder += "/"
	hasDrive := strings.Index(folder, ":/") == 1
	if hasDrive && len(file) >= len(folder) && strings.EqualFold(file[:len(folder)], folder) {
		return file[len(folder):], true
	}
	return strings.CutPrefix(file, folder)
}

// lockOfOthers finds a lock that covers one of the paths and is held by another loop (another session on the board).
// If the agent has no loop, it looks for a lock that is held under another name.
func (a *Agent) lockOfOthers(ctx context.Context, paths []string) (found *boardpb.PathLock, err error) {
	outsideTree := !slices.ContainsFunc(paths, func(p string) bool { return !path.IsAbs(p) && !filepath.IsAbs(p) })
	look := func(q *wirepb.LocksQuery) error {
		found = nil
		q.Paths = paths
		q.Limit = 2 // one of the two may be the lock on the whole tree, which may not count
		answer, _, err := a.board().Locks(ctx, q, client.ReadOptions{})
		for _, lock := range answer.GetLocks() {
			// The lock on the whole tree must not keep an agent from its scratch files outside the tree.
			isHarmless := lock.Path == "." && outsideTree
			if !isHarmless {
				found = lock
			}
		}
		return err
	}
	if a.hasLoop() {
		opened := false
		err = a.inLoop(ctx, func(loop *client.Loop) error {
			opened = true
			err := look(&wirepb.LocksQuery{ExceptLoop: loop.ID()})
			loopIsCached := a.Loop == "" // the agent gave only its name, for which inLoop has looked up a loop
			if found != nil && loopIsCached {
				// The cached loop may have ended, and the lock may belong to the agent's new loop. Only a write shows that a
				// loop has ended. If this keepalive does, inLoop notices it, and repeats this function with the new loop.
				_, _ = loop.Keepalive(ctx)
			}
			return err
		})
		// Go on without a loop only if none could be opened, because the agent may not have one or the board is closed.
		cannotHaveLoop := !opened && (errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrStopping))
		if !cannotHaveLoop {
			return found, err
		}
	}
	me, err := a.principal(ctx)
	if err == nil {
		err = look(&wirepb.LocksQuery{ExceptHolder: me})
	}
	return found, err
}
