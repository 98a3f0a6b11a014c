package board

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// landingLines is the path under which `work --git` takes locks in order to merge ("land") one result at a time. Each
// branch has a path there, called its line. Workers that run their checks in parallel lock paths below the line.
const landingLines = ".git/landing/"

// nameWholeLine rewrites the obstacles, which are the locks in a request's way, if the request is for a whole line. It
// reports each lock below the line as a lock on the line itself. This is for workers of release 0.4.0. They take an obstacle
// with any other path for a lock on the whole repository, and would then run their check without waiting.
func nameWholeLine(x *state.Txn, keys []string, obstacles []*boardpb.PathLock) []*boardpb.PathLock {
	if len(keys) != 1 || obstaclesKeepTheirPaths(x) {
		return obstacles
	}
	if line, _ := boardpb.LockPath(keys[0]); strings.HasPrefix(line, landingLines) {
		for _, lock := range obstacles {
			if strings.HasPrefix(lock.Path, line+"/") {
				lock.Path = line
			}
		}
	}
	return obstacles
}
