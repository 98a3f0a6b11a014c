package board

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// landingLines is where `work --git` locks the line of each branch. With parallel checks, it locks places below that line.
const landingLines = ".git/landing/"

// nameWholeLine reports such a place as the line itself to a caller who wants all of it. A worker of 0.4.0 takes any
// other path for a lock on the whole repository, and would run its check without waiting.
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
