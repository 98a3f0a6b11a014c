package metrics

import wirepb "raftboard/transport/pb"

func (o out) attachments(store *wirepb.AttachmentStoreState, lost uint64) {
	o.counter("raftboard_attachments_lost_total", "The times that this node has found an attached file missing or damaged.", lost)
	if store == nil {
		return
	}
	up := 0.0
	if store.Problem == "" {
		up = 1
	}
	o.gauge("raftboard_attachment_store_up", "1 if this node can use the store of attachments.", up)
	o.gauge("raftboard_attachment_files", "The different files of the cluster, with those in their grace period.", float64(store.Files))
	o.gauge("raftboard_attachment_bytes", "The size of those files.", float64(store.Bytes))
}
