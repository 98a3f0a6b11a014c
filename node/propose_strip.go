package node

import (
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// Text that was erased must not come back into the log with a late command, so the leader strips each command by its newest
// view (see board.Strip). That view may lack an erasure that gets into the log before the command does. Two rules close this gap:
//   - Nothing is proposed behind an entry that moves the scrub point, until that entry is applied.
//   - A command that was stripped before the scrub point moved is stripped again when it is proposed.
//
// So a late value is either stripped, or in an entry at or before the scrub point, which the scrub removes.

// encode makes a command the content of a proposal.
func (n *Node) encode(p *proposal, cmd *boardpb.Command) (err error) {
	view := n.fsm.View()
	p.data, err = encodeCommand(&n.encoded, board.Strip(view, cmd))
	if err != nil {
		return &NotDone{Why: "the command cannot be encoded: " + err.Error(), Cause: err}
	}
	p.steps = len(cmd.GetWorkBatch().GetSteps())
	p.scrubIndex = view.Cluster().GetScrubIndex()
	p.movesScrubPoint = cmd.GetErase() != nil || cmd.GetScrub() != nil
	if cmd.GetScrub().GetBackups() { // no board's feed records this, and the scrub removes it from the Raft log
		n.log.Info("asked to replace the scheduled backups", "by", cmd.Actor.GetPrincipal(), "acting_for", cmd.Actor.GetActingFor())
	}
	return nil
}

// stripAgain strips the commands of a batch that have waited while the scrub point moved.
func (n *Node) stripAgain(batch []*proposal) error {
	point := n.fsm.View().Cluster().GetScrubIndex()
	for _, p := range batch {
		if p.scrubIndex == point {
			continue
		}
		cmd, stale := new(boardpb.Command), p.data
		if err := proto.Unmarshal(stale, cmd); err != nil {
			return &NotDone{Why: "the command cannot be decoded: " + err.Error(), Cause: err}
		}
		if err := n.encode(p, cmd); err != nil {
			return err
		}
		n.encoded.Put(stale)
	}
	return nil
}
