package jsonform

import "raftboard/client"

// Erased describes what an erasure has removed, or would remove. The member scrub is there only if it has waited for the nodes.
func Erased(e client.Erased, dryRun bool) Object {
	o := Obj("dry_run", dryRun, "records", e.Records, "results", e.Results, "bytes", e.Bytes, "running", e.Running, "copies", e.Copies,
		"matches", e.Matches, "citing", e.Citing, "more_citing", e.MoreCiting, "boards", e.Boards, "below", e.Below)
	o.AddSet("limited", e.Limited)
	o.AddSet("scrub_point", e.ScrubPoint)
	o.AddSet("replayed", e.Replayed)
	if e.Scrubbed != nil {
		o.Add("scrub", Scrub(*e.Scrubbed))
	}
	return o
}

// Scrub says how far the nodes have scrubbed their disks.
func Scrub(s client.Scrub) Object {
	pending := Each(s.Pending, func(p client.PendingScrub) Object { return Obj("node", p.Node, "why", p.Why) })
	backups := Each(s.Backups, func(b client.OlderBackups) Object {
		return Obj("node", b.Node, "directory", b.Directory, "files", b.Files)
	})
	return Obj("scrub_point", s.Point, "pending", pending, "older_backups", backups)
}
