package client

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// CheckAttachments looks in the store for every file that a board refers to. If a restored board's file exists only under another
// cluster's prefix, it copies that file. The callback each, which may be nil, gets the counts so far and the new problems. The
// answer has the last counts and all problems. If the node fails, another node begins again, and no problem is reported twice. The
// caller must be an operator without a scope.
func (cl *Cluster) CheckAttachments(ctx context.Context, req *wirepb.CheckAttachmentsRequest, each func(*wirepb.CheckAttachmentsResponse)) (*wirepb.CheckAttachmentsResponse, error) {
	if err := cl.c.checkEncoding(req); err != nil {
		return nil, err
	}
	total := &wirepb.CheckAttachmentsResponse{}
	told := map[[3]string]bool{} // the problems in total, by board, ref and file name
	// runTransfer calls the function again if a node fails. g is one such try, whose counts begin at 0.
	err := cl.c.runTransfer(ctx, func(ctx context.Context, g *leg) error {
		stream, err := g.node.Check(ctx, req)
		if err != nil {
			return g.broken(err)
		}
		copiedBefore := total.Copied
		err = receiveAll(g, stream, func(m *wirepb.CheckAttachmentsResponse) (bool, error) {
			known := len(total.Problems)
			for _, p := range m.Problems {
				if id := [3]string{p.Board, p.Ref, p.Attachment.GetName()}; !told[id] {
					told[id] = true
					total.Problems = append(total.Problems, p)
				}
			}
			g.advanced = g.advanced || m.Checked > total.Checked
			total.Files = max(total.Files, m.Files)
			total.Checked = max(total.Checked, m.Checked)
			total.Copied = max(total.Copied, copiedBefore+m.Copied)
			total.Finished = total.Finished || m.Finished
			if each != nil {
				each(&wirepb.CheckAttachmentsResponse{Files: total.Files, Checked: total.Checked, Copied: total.Copied,
					Problems: total.Problems[known:], Finished: m.Finished})
			}
			// Every message counts as progress, because the check of a single file can take any time.
			return true, nil
		})
		if total.Finished {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return total, nil
}

// SetAttachmentGrace sets how long the store keeps a file after the last reference to it has gone. The time must be at least a
// second. The call needs the role operator.
func (cl *Cluster) SetAttachmentGrace(ctx context.Context, grace time.Duration) (*wirepb.SettingsResponse, error) {
	set := &boardpb.ClusterSet{AttachmentGraceMs: new(wholeMillis(grace))}
	if _, err := cl.c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_ClusterSet{ClusterSet: set}}); err != nil {
		return nil, err
	}
	return cl.Settings(ctx, nil)
}
