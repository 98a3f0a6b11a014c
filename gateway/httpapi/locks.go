package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	wirepb "raftboard/transport/pb"
)

func lockRoutes() group {
	const one = onBoard + "/locks/{lock}"
	return group{name: "locks", about: "Locks on paths, with which agents keep off each other's files.", routes: []route{
		{method: "POST", path: onBoard + "/locks", id: "lockPaths", summary: "Lock paths, all or none",
			handler: handle(lockPaths), answer: "...Result generation:int locks:[PathLock] loop lock warnings?:[string]"},
		{method: "GET", path: onBoard + "/locks", id: "listLocks", summary: "List the locks on paths, and who waits for some",
			handler: handle(listLocks), answer: "rev:int locks:[PathLock] waiting:[PathLock] has_more?:bool next?"},
		{method: "POST", path: onBoard + "/locks/release", id: "unlockPaths", summary: "End your locks on and below some paths",
			handler: handle(unlockPaths), answer: "Unlocked"},
		{method: "POST", path: one + "/heartbeat", id: "renewPathLock", summary: "Renew all paths of a grant",
			handler: handle(renewPathLock), answer: "...Result locks:[PathLock]"},
		{method: "POST", path: one + "/release", id: "releasePathLock", summary: "Give the paths of a grant back",
			handler: handle(releasePathLock), answer: "Unlocked"},
	}, shapes: shapes{
		"Unlocked": "outcome unlocked:int rev:int held_by_others?:int locks?:[PathLock] has_more?:bool replayed?:bool ended?:[Ended]",
	}}
}

// lockOwner is embedded in the input of the routes that take or end locks. It names the loop (an agent's
// session on the board) that owns the locks.
type lockOwner struct {
	inLoop
	BodyLoop string  `json:"loop" doc:"The same as the parameter."`
	Lease    *string `json:"lease" doc:"The handle of a claim of yours, whose loop then acts. A lock is then for that item, and ends with its lease."`
}

// resolve returns the loop and the claim that the request names. Either may be absent. With a claim, the
// request acts in the loop that holds the claim.
func (in lockOwner) resolve(q *request) (inLoop, *lease.Handle, error) {
	if in.Loop != "" && in.BodyLoop != "" {
		return inLoop{}, nil, badRequest("loop", "name it once", "both the URL and the body name a loop")
	}
	loop := inLoop{Loop: cmp.Or(in.Loop, in.BodyLoop)}
	item, err := q.parseLease(in.Lease)
	namesBoth := item != nil && loop.Loop != ""
	if err == nil && namesBoth && loop.Loop != item.Loop {
		err = badRequest("loop", "leave the loop out", "the lease belongs to another loop")
	}
	return loop, item, err
}

func lockPaths(q *request, in *struct {
	lockOwner
	Paths oneOrMore `json:"paths" required:"true" doc:"Up to 256 paths, relative to the repository's top. A directory covers what is below it."`
	TTL   *int64    `json:"ttl_ms" doc:"How long the lock lives after each renewal. The default is 60000. A lock for an item takes none."`
	Wait  int64     `json:"wait_ms" doc:"How long to wait in line, at most 600000."`
}) (jsonform.Object, error) {
	loop, item, err := in.resolve(q)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(in.Paths, func(path string) bool { return strings.Contains(path, "*") }); i >= 0 {
		return nil, badRequest("paths", "lock the directory, which covers all below it", "a path has no wildcards, so %.256q would lock only that very name", in.Paths[i])
	}
	h, res, err := q.loops.Lock(q.ctx, q.who(loop), lease.LockRequest{Paths: in.Paths, TTLMs: in.TTL, WaitMs: in.Wait, For: item})
	if err != nil || h == nil {
		return written(res, err)
	}
	res.Loop = h.Loop
	o := append(jsonform.Result(res), jsonform.Obj("lock", h.String())...)
	o.AddSet("warnings", pathWarnings(in.Paths))
	return o, nil
}

// pathWarnings names the first absolute path. That is the name of a file outside any repository, but seldom of one within.
func pathWarnings(paths []string) (warnings []string) {
	if i := slices.IndexFunc(paths, func(path string) bool { return strings.HasPrefix(path, "/") }); i >= 0 {
		warnings = append(warnings, fmt.Sprintf("%q is absolute, and others lock the files of a repository by paths from its top: give such a path", paths[i]))
	}
	return warnings
}

func unlockPaths(q *request, in *struct {
	lockOwner
	Paths      oneOrMore `json:"paths" required:"true" doc:"Up to 256 paths; a dot covers all. Without a loop, agent name or lease, this ends the locks of all your loops."`
	Force      bool      `json:"force" doc:"Also end the locks of others. This takes the role orchestrator or operator."`
	Generation uint64    `json:"generation" doc:"End only the locks on exactly these paths, and none that is newer than this."`
}) (jsonform.Object, error) {
	loop, item, err := in.resolve(q)
	if err != nil {
		return nil, err
	}
	op := &boardpb.UnlockPaths{Paths: workpath.Spellings(in.Paths, workpath.PerCommand), Force: in.Force, Generation: in.Generation}
	res, err := q.doUnder(item, loop, &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: op}})
	if tally := res.GetTally(); err == nil && tally.GetChanged() == 0 && tally.GetForbidden() > 0 {
		res.Outcome, res.Field = boardpb.Outcome_OUTCOME_HELD, "unlock"
		res.Message = fmt.Sprintf("nothing was unlocked: the locks there belong to others (%d)", tally.Forbidden)
		if len(res.Locks) > 0 {
			res.Holder, res.HolderLoop = res.Locks[0].Holder, res.Locks[0].Loop
		}
	}
	return unlocked(res, err)
}

func unlocked(res *boardpb.Result, err error) (jsonform.Object, error) {
	if _, err := written(res, err); err != nil {
		return nil, err
	}
	return jsonform.Unlocked(res), nil
}

// onPathLock is embedded in the input of the routes that act on the paths that one POST /locks has locked.
type onPathLock struct {
	Handle string `path:"lock" doc:"The member lock of the answer to POST /locks."`
}

func (in onPathLock) parse(q *request) (lease.LockHandle, error) {
	h, err := lease.ParseLock(in.Handle)
	return h, cmp.Or(err, q.bind(h.Incarnation))
}

func renewPathLock(q *request, in *onPathLock) (jsonform.Object, error) {
	h, err := in.parse(q)
	if err != nil {
		return nil, err
	}
	return written(q.loops.RenewLock(q.r.Context(), q.who(inLoop{Loop: h.Loop}), h))
}

func releasePathLock(q *request, in *struct {
	onPathLock
	Paths oneOrMore `json:"paths" doc:"Only these paths of the grant. The default is all that are left."`
}) (jsonform.Object, error) {
	h, err := in.parse(q)
	if err != nil {
		return nil, err
	}
	return unlocked(q.loops.ReleaseLock(q.r.Context(), q.who(inLoop{Loop: h.Loop}), h, in.Paths))
}

func listLocks(q *request, in *struct {
	itemPage
	Paths  []string `query:"path" doc:"Only the locks on, above or below this path."`
	Holder string   `query:"holder" doc:"Only the locks of this principal."`
	Others bool     `query:"others" doc:"Leave out the locks of your loop, or without a loop or agent name, those of your name."`
	inLoop
}) (_ jsonform.Object, err error) {
	query := &wirepb.LocksQuery{Paths: in.Paths, Holder: in.Holder, Limit: in.Limit, After: in.After}
	if in.Others {
		if query.ExceptLoop, err = q.readersLoop(in.inLoop); err != nil {
			return nil, err
		}
		if query.ExceptLoop == "" {
			query.ExceptHolder = cmp.Or(q.caller.Actor.GetActingFor(), q.caller.Actor.GetPrincipal())
		}
	}
	page, read, err := q.board.Locks(q.ctx, query, q.readOptions(in.reading))
	return jsonform.Locks(read.Rev, page), err
}
