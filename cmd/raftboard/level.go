package main

import (
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

// levelLine is the line of status that shows the feature level.
func levelLine(s *wirepb.StatusResponse) string {
	line := fmt.Sprintf("FEATURE LEVEL %d", s.GetCluster().GetLevel())
	limited, unreachable := jsonform.LevelHolders(s)
	if len(limited) > 0 {
		line += "   held by " + strings.Join(limited, ", ") + " (an older binary, or --max-feature-level)"
	}
	if len(unreachable) > 0 {
		line += "   waiting for " + strings.Join(unreachable, ", ") + " (unreachable)"
	}
	return line
}

// checkBoardLevel refuses a saved board whose records a cluster at this level cannot store. The nodes
// would refuse it too, but only after the upload, and older ones would call the file damaged.
func checkBoardLevel(b *state.Board, level uint32) error {
	if level >= fsm.MaxLevel {
		return nil
	}
	return b.Export(func(record *boardpb.SnapshotRecord) error {
		needed := state.RecordLevel(record)
		if needed <= level {
			return nil
		}
		return refused(&client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(level), Limit: uint64(needed),
			Message: fmt.Sprintf("board %s was saved at feature level %d, and the cluster is at level %d", b.Name(), needed, level),
			Hint:    "run every node with the new binary and without --max-feature-level, then restore again"}})
	})
}
