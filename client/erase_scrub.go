package client

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// ScrubOptions are the options of [Cluster.Scrub].
type ScrubOptions struct {
	Backups bool // each node also replaces its scheduled backups with a new one
}

// Scrub says how far the nodes have removed from their disks all that was gone at a scrub point.
type Scrub struct {
	Point   uint64
	Pending []PendingScrub // the nodes that may still hold some of it
	Backups []OlderBackups // scheduled backups that may hold some of it, and that nobody has asked to replace
}

// PendingScrub is a node that has yet to finish a scrub.
type PendingScrub struct{ Node, Why string }

// OlderBackups are the scheduled backups that one node took before a scrub point.
type OlderBackups struct {
	Node, Directory string
	Files           int
}

// Scrub asks all nodes to remove from their disks what the boards no longer have, such as text that was deleted or refused.
// It returns a scrub point for [Cluster.AwaitScrub]. The caller must be an operator, and for Backups one of the whole cluster.
func (cl *Cluster) Scrub(ctx context.Context, opts ScrubOptions) (point uint64, _ error) {
	res, err := cl.c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_Scrub{Scrub: &boardpb.Scrub{Backups: opts.Backups}}})
	return res.GetVersion(), err
}

// scrubPoll is how often AwaitScrub asks. A status asks every node, so it is not cheap.
const scrubPoll = 500 * time.Millisecond

// AwaitScrub waits until every node has scrubbed its disk up to a point, and has replaced its backups if it was asked to.
// If the time is up before that, it fails with ErrUnavailable and names the nodes. They go on, and one that is down scrubs when it returns.
func (cl *Cluster) AwaitScrub(ctx context.Context, point uint64, wait time.Duration) (Scrub, error) {
	for deadline := time.Now().Add(wait); ; {
		scrub, err := cl.ScrubState(ctx, point)
		isLast := !time.Now().Before(deadline)
		switch {
		case err == nil && len(scrub.Pending) == 0:
			return scrub, nil
		case err == nil && isLast:
			return scrub, scrub.unfinished()
		case err != nil && (isLast || !survivable(err)):
			return scrub, err
		}
		if err := cl.c.rest(ctx, min(scrubPoll, time.Until(deadline))); err != nil {
			return scrub, err
		}
	}
}

// ScrubState asks the nodes once how far they are.
func (cl *Cluster) ScrubState(ctx context.Context, point uint64) (Scrub, error) {
	const local = false
	status, err := cl.Status(ctx, local)
	scrub := Scrub{Point: point}
	if err != nil {
		return scrub, err
	}
	// A node that is behind may not know all members, or that the backups are to be replaced.
	isBehind := status.GetCluster().GetScrubIndex() < point
	if isUnknownPoint(status, point) {
		return scrub, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "scrub_point",
			Message: fmt.Sprintf("this cluster has had no scrub point %d", point), Hint: "give the number from an erasure on this cluster"}}
	}
	replacesBackups := status.GetCluster().GetBackupsIndex() >= point
	for _, node := range status.Nodes {
		older := backupsBefore(node, point)
		why := whyUnscrubbed(node, point)
		switch {
		case why != "":
		case isBehind && node.Id == status.NodeId:
			why = "it has yet to apply the scrub point"
		case older.Files > 0 && replacesBackups:
			why = withFailure("it has yet to replace its backups", node.Backups.Failure)
		}
		if why != "" {
			scrub.Pending = append(scrub.Pending, PendingScrub{Node: node.Name, Why: why})
		}
		if older.Files > 0 && !replacesBackups {
			scrub.Backups = append(scrub.Backups, older)
		}
	}
	return scrub, nil
}

// isUnknownPoint tells whether a point lies beyond the log of every node. It is false while one does not answer.
func isUnknownPoint(status *wirepb.StatusResponse, point uint64) bool {
	mayHaveIt := func(node *wirepb.NodeState) bool {
		return node.Scrub == nil || max(node.LastLog, node.Applied) >= point
	}
	return !slices.ContainsFunc(status.Nodes, mayHaveIt)
}

func whyUnscrubbed(node *wirepb.NodeState, point uint64) string {
	switch state := node.Scrub; {
	case state == nil:
		return "it is down or unreachable"
	case state.Index < point:
		return withFailure("it has yet to scrub its disk", state.Failure)
	case state.Attachments > 0:
		return withFailure("its store has yet to delete erased attachments, which wait for running uploads", node.GetAttachments().GetDetail())
	}
	return ""
}

func withFailure(why, failure string) string {
	if failure == "" {
		return why
	}
	return why + ": " + failure
}

func backupsBefore(node *wirepb.NodeState, point uint64) OlderBackups {
	older := OlderBackups{Node: node.Name, Directory: node.GetBackups().GetDirectory()}
	for _, index := range node.GetBackups().GetIndexes() {
		if index < point {
			older.Files++
		}
	}
	return older
}

// FieldUnscrubbed is the Result.Field of the error of [Cluster.AwaitScrub].
const FieldUnscrubbed = "unscrubbed"

func (s Scrub) unfinished() error {
	var nodes []string
	for _, p := range s.Pending {
		nodes = append(nodes, fmt.Sprintf("node %s may still hold the text, because %s", p.Node, p.Why))
	}
	res := &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Field: FieldUnscrubbed, Version: s.Point, Message: strings.Join(nodes, "; ")}
	return &Error{Result: hint.Set(res, hint.New("the nodes go on by themselves, and one that is down scrubs when it returns; to wait again: {scrub-await $point}", strconv.FormatUint(s.Point, 10)))}
}
