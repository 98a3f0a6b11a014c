package board

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// landingLines is the path under which `work --git` takes locks in order to merge ("land") one result at a time. Each
// branch has a path there, called its line. Workers that run their checks in parallel lock paths below the line.
const landingLines = ".git/landing/"

// nameWholeLine reports a lock below a line as a lock on the line itself, if the caller asks for the whole line. A worker
// of release 0.4.0 takes any other path for a lock on the whole repository, and would run its check without waiting.
func nameWholeLine(x *state.Txn, keys []string, obstacles []*boardpb.PathLock) []*boardpb.PathLock {
	if len(keys) != 1 || !x.AtLevel(state.Level5) {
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
