package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// levelSteps returns the commands that raise the feature level, one level each. No level may be skipped: an old binary that is
// started on this log must stop at the first level that it does not know, and that of level 2 would merely refuse a larger step.
func levelSteps(from, to uint32) (commands []*boardpb.Command) {
	for level := max(from, 1) + 1; level <= to; level++ {
		commands = append(commands, levelCommand(level))
	}
	return commands
}

func levelCommand(level uint32) *boardpb.Command {
	return &boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: level}}}
}

// foundingLevel is the feature level that a new cluster starts at: the highest that all founders
// allow. It is 0 once the cluster has run a command, because the members may have changed since.
func (n *Node) foundingLevel() uint32 {
	if n.fsm.View().Cluster().GetLeaderTerm() != 0 || !n.logIsUnused() {
		return 0
	}
	return min(n.cfg.MaxLevel, commonLevel(&boardpb.ClusterRecord{Nodes: n.cfg.Founders}, n.servers()))
}

// logIsUnused tells whether the log is complete and holds no command that will run. An empty state
// does not prove that, because a restarted node can be elected before it has replayed its log.
func (n *Node) logIsUnused() bool {
	for index := uint64(1); index <= n.raft.LastIndex(); index++ {
		var entry raft.Log
		if n.stores.Log.GetLog(index, &entry) != nil {
			return false
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		// The state machine skips a batch that was stamped in another term.
		var batch boardpb.Batch
		if proto.Unmarshal(entry.Data, &batch) != nil || len(batch.Commands) > 0 && batch.GetStamp().GetTerm() == entry.Term {
			return false
		}
	}
	return true
}

// raiseLevel raises the feature level if every member allows a higher one. The step cannot be undone
// and a record can be out of date, so every member must also confirm the level now.
func (n *Node) raiseLevel(ctx context.Context, servers []raft.Server) (raised bool, err error) {
	cluster := n.fsm.View().Cluster()
	level := min(n.cfg.MaxLevel, commonLevel(cluster, servers))
	if level <= cluster.GetLevel() {
		return false, nil
	}
	for _, s := range servers {
		if err := n.confirmLevel(ctx, s.ID, level); err != nil {
			return false, fmt.Errorf("node %s does not confirm feature level %d: %w", s.ID, level, err)
		}
	}
	unlock, err := n.lockLevel(ctx)
	if err != nil {
		return false, err
	}
	defer unlock()
	// The members or their records may have changed before the lock was taken.
	if !slices.Equal(servers, n.servers()) || commonLevel(n.fsm.View().Cluster(), servers) < level {
		return false, nil
	}
	n.log.Info("raising the feature level: older binaries can no longer run in this cluster", "feature_level", level)
	for _, command := range levelSteps(cluster.GetLevel(), level) {
		if err := n.internal(ctx, command); err != nil {
			return true, err
		}
	}
	select {
	case n.levelRose <- struct{}{}:
	default:
	}
	return true, nil
}

func (n *Node) confirmLevel(ctx context.Context, id raft.ServerID, level uint32) error {
	if !n.alive(id) {
		return errors.New("it is unreachable")
	}
	if string(id) == n.cfg.ID || n.cfg.PeerLevel == nil {
		return nil
	}
	allowed, err := n.cfg.PeerLevel(ctx, string(id))
	if err == nil && allowed < level {
		return fmt.Errorf("it allows level %d", allowed)
	}
	return err
}

// lockLevel serialises the changes of the members' records and of the feature level. So the level cannot rise between the
// admission of a node and the write of its record.
func (n *Node) lockLevel(ctx context.Context) (unlock func(), err error) {
	select {
	case n.levelLock <- struct{}{}:
		return func() { <-n.levelLock }, nil
	case <-ctx.Done():
		return nil, &NotDone{Why: "another change of the members or the feature level is in progress", Cause: ctx.Err()}
	}
}

// checkLevel is fsm.CheckLevel with a hint that names the nodes to upgrade.
func checkLevel(cmd *boardpb.Command, cluster *boardpb.ClusterRecord) *boardpb.Result {
	refusal := fsm.CheckLevel(cmd, cluster.GetLevel())
	if refusal == nil {
		return nil
	}
	var names []string
	for _, rec := range cluster.GetNodes() {
		if !rec.Removed && rec.MaxLevel < fsm.RequiredLevel(cmd) {
			names = append(names, rec.Name)
		}
	}
	slices.Sort(names)
	hint.Set(refusal, hint.New("the level rises by itself once all nodes are up and allow it: check `{status}`, then try again"))
	if len(names) > 0 {
		refusal.Hint = fmt.Sprintf("restart %s with the new binary and without --max-feature-level; the level then rises by itself",
			strings.Join(names, ", "))
	}
	return refusal
}

// warnOfLateHold logs a warning if Config.MaxLevel comes too late to hold the feature level down, because the cluster is already
// above it. It tells whether it has warned. The node keeps running, because its binary knows the rules and the cluster needs its
// vote.
func (n *Node) warnOfLateHold() bool {
	level := n.fsm.View().Cluster().GetLevel()
	if level <= n.cfg.MaxLevel {
		return false
	}
	n.log.Warn("--max-feature-level cannot lower the level that the cluster has reached", "feature_level", level,
		"max_feature_level", n.cfg.MaxLevel, "hint", "remove the flag; an older binary cannot run on this data")
	return true
}
