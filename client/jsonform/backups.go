package jsonform

import wirepb "raftboard/transport/pb"

// BackupAgeMs is the age of a node's newest scheduled backup, by that node's own clock.
func BackupAgeMs(n *wirepb.NodeState) int64 {
	return max(0, n.GetWallMs()-n.GetBackups().GetNewestWallMs())
}

// backups describes the scheduled backups of a node that takes them.
func backups(n *wirepb.NodeState) Object {
	b := n.GetBackups()
	o := Obj("every_ms", b.GetEveryMs(), "keep", b.GetKeep(), "directory", b.GetDirectory(), "files", b.GetFiles())
	if b.GetNewestFile() != "" {
		o.Add("newest", Obj("file", b.GetNewestFile(), "time", Time(b.GetNewestWallMs()), "age_ms", BackupAgeMs(n), "bytes", b.GetNewestBytes()))
	}
	o.AddSet("failure", b.GetFailure())
	return o
}
