package metrics

import wirepb "raftboard/transport/pb"

// scrub takes the node's state and the cluster's scrub point.
func (o out) scrub(state *wirepb.ScrubState, point uint64) {
	o.counter("raftboard_scrubs_total", "Scrubs that this node has finished.", state.GetScrubs())
	o.gauge("raftboard_scrub_pending", "1 while this node's disk or the store of attachments may hold something that was erased.",
		oneIf(state.GetIndex() < point || state.GetAttachments() > 0))
	o.gauge("raftboard_scrub_failing", "1 while this node's last scrub has failed or is overdue.", oneIf(state.GetFailure() != ""))
}
