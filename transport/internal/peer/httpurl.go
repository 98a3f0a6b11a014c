package peer

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

const (
	// checkURLEvery is how often the record is checked even if the list of nodes has not changed. The record needs its URL
	// once the cluster reaches feature level 6, which does not change that list.
	checkURLEvery = time.Second
	retryURLAfter = 100 * time.Millisecond
)

// ownRecord is what the cluster should store about this node. It has no URL below feature level 6, because an older
// leader would copy the unknown field into its log.
func (e *Enlistment) ownRecord(n *node.Node) *boardpb.Node {
	record := proto.CloneOf(e.self)
	if n.View().Cluster().GetLevel() >= state.Level6 {
		record.HttpUrl = e.member.URL
	}
	return record
}

// KeepURLRecorded puts this node's HTTP URL into its record, and keeps it there until ctx ends.
func (e *Enlistment) KeepURLRecorded(ctx context.Context, n *node.Node) {
	retry := retryURLAfter
	for {
		changed := e.member.Roster().Outdated
		pause := checkURLEvery
		if e.urlIsOutdated(n) {
			if err := e.recordURL(ctx, n); err != nil {
				e.logger.Debug("the HTTP URL of this node is not recorded yet", "error", err)
				pause = retry
				retry = min(2*retry, checkURLEvery)
			}
		}
		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// urlIsOutdated tells whether the URL is the only thing wrong in the cluster's record of this node. KeepAnnounced repairs a
// record that is missing or wrong in other ways.
func (e *Enlistment) urlIsOutdated(n *node.Node) bool {
	for _, record := range n.View().Cluster().Nodes {
		if record.Id == e.self.Id && !record.Removed {
			return record.HttpUrl != e.ownRecord(n).HttpUrl && e.recorded(n)
		}
	}
	return false
}

func (e *Enlistment) recordURL(ctx context.Context, n *node.Node) error {
	if err := e.member.Ready(); err != nil { // a node that replays its log sees old records
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	leaderID, _ := n.Leader()
	if leaderID == e.self.Id {
		return n.UpdateNode(ctx, e.ownRecord(n))
	}
	leader, err := e.Links.to(leaderID)
	if err != nil {
		return err
	}
	_, err = leader.Join(ctx, &wirepb.JoinRequest{ClusterId: e.ClusterID(), Node: e.ownRecord(n), Timing: timingOf(e.cfg.Timing)})
	return err
}
