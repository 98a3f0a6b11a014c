package monitor

import (
	"fmt"
	"path"
	"slices"
	"time"

	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// storeWarnings returns the warnings about the store of attachments. It reports each kind of problem only once, because the nodes
// share the store.
func storeWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	said := map[string]bool{}
	for _, n := range nodes {
		if problem := n.Attachments.GetProblem(); !said[problem] && n.Attachments.GetDetail() != "" {
			said[problem] = true
			warnings = append(warnings, n.Attachments.Detail)
		}
		for _, risk := range n.Attachments.GetRisks() {
			if !slices.Contains(warnings, risk) {
				warnings = append(warnings, risk)
			}
		}
	}
	return warnings
}

// refusedUploadNotes explains why workers may stall although no node has a problem with its store.
func refusedUploadNotes(nodes []*wirepb.NodeState) (notes []string) {
	for _, n := range nodes {
		if n.Attachments.GetProblem() != "" {
			return nil
		}
		if reason := n.Attachments.GetRefusedUpload(); reason != "" {
			notes = []string{"an upload was refused in the last minutes: " + reason}
		}
	}
	return notes
}

// graceNotes points out nodes that keep backups for longer than the grace period of attachments. A backup only refers to the files
// of a named store, and the cluster deletes a file once it has been unused for that period. So an older backup may lack files.
func graceNotes(view *state.View, nodes []*wirepb.NodeState) (notes []string) {
	if files, _ := view.StoredTotals(); files == 0 && view.Cluster().GetAttachmentGraceMs() == 0 {
		return nil
	}
	grace := time.Duration(view.AttachmentGraceMs()) * time.Millisecond
	for _, n := range nodes {
		if !n.Attachments.GetConfigured() { // its backups hold the files
			continue
		}
		b := n.Backups
		now := time.UnixMilli(n.WallMs)
		kept := time.Duration(b.GetEveryMs()*int64(b.GetKeep())) * time.Millisecond
		which := "the backups in " + b.GetDirectory() + " may lose files at that age"
		if age := now.Sub(time.UnixMilli(b.GetOldestWallMs())); b.GetOldestFile() != "" && age > grace {
			kept = max(kept, age)
			which = fmt.Sprintf("%s and all others from before %s may lack files", path.Join(b.Directory, b.OldestFile), now.Add(-grace).UTC().Format(time.RFC3339))
		}
		if kept > grace {
			notes = append(notes, fmt.Sprintf("node %s keeps backups for %v, but unused attachments are deleted after %v, so %s; "+
				"to protect later backups, run `raftboard node settings --attachment-grace %dd`", n.Name, kept.Round(time.Second), grace, which, int(kept.Hours())/24+1))
		}
	}
	return notes
}

// storeForMetrics returns nil while nobody uses attachments, so that no alert expects a store.
func (s *Monitor) storeForMetrics() *wirepb.AttachmentStoreState {
	if !s.Attachments.InUse() {
		return nil
	}
	s.Attachments.Recheck()
	return s.Attachments.State()
}
