package metrics

import wirepb "raftboard/transport/pb"

// backups has no samples for a node without a schedule, so that no alert expects backups of it.
func (o out) backups(state *wirepb.BackupState, failures uint64) {
	if state.GetEveryMs() == 0 {
		return
	}
	o.gauge("raftboard_backup_newest_timestamp_seconds", "When this node began its newest verified backup; 0 if it has none.", float64(state.NewestWallMs)/1000)
	o.gauge("raftboard_backup_interval_seconds", "The time between two scheduled backups.", float64(state.EveryMs)/1000)
	o.counter("raftboard_backup_failures_total", "Attempts at a scheduled backup that failed, and files that were found damaged.", failures)
}
