package monitor

import wirepb "raftboard/transport/pb"

// storeWarnings says each kind of problem once, because the nodes share the store.
func storeWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	said := map[string]bool{}
	for _, n := range nodes {
		if problem := n.Attachments.GetProblem(); !said[problem] && n.Attachments.GetDetail() != "" {
			said[problem], warnings = true, append(warnings, n.Attachments.Detail)
		}
	}
	return warnings
}

// storeForMetrics returns nil while nobody uses attachments, so that no alert expects a store.
func (s *Monitor) storeForMetrics() *wirepb.AttachmentStoreState {
	if !s.Attachments.InUse() {
		return nil
	}
	s.Attachments.Recheck()
	return s.Attachments.State()
}
