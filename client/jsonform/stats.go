package jsonform

import wirepb "raftboard/transport/pb"

// Stats describes how a board is used.
func Stats(board string, rev uint64, s *wirepb.StatsAnswer) Object {
	c := s.GetCounters()
	parked, list := ParkedNow(s), []Object{}
	for i, ns := range s.GetNamespaces() {
		o := Counts(ns)
		if all := s.GetSpaces(); i < len(all) {
			addUsage(&o, all[i])
		}
		list = append(list, o)
	}
	pairs := []Object{}
	for _, p := range s.GetReadPairs() {
		pairs = append(pairs, Obj("reader", p.GetReader(), "author", p.GetAuthor(), "reads", p.GetCount()))
	}
	conflicts := []Object{}
	for _, e := range s.GetPersistentConflicts() {
		conflicts = append(conflicts, eventObject(e))
	}
	o := Obj("board", board, "rev", rev, "oldest_rev", s.GetOldestRev(), "keys", s.GetKeys(), "bytes",
		s.GetLiveBytes(),
		"loops_active", s.GetLoopsActive(), "sets", c.GetSets(), "appends", c.GetAppends(), "deletes", c.GetDeletes(),
		"conflicts", c.GetConflicts(), "conflict_rate", ConflictRate(s), "persistent_conflicts", c.GetPersistentConflicts(),
		"claims", c.GetClaims(), "reclaims", c.GetReclaims(), "expiries", c.GetExpiries(), "late_renewals", c.GetLateRenewals(),
		"completes", c.GetCompletes(), "fence_rejections", c.GetFenceRejections(), "refusals", c.GetRefusals(),
		"notes_suppressed", c.GetNotesSuppressed(), "parked", parked, "parks", c.GetParks(), "namespaces", list,
		"cross_reads", c.GetCrossReads(), "reads_dropped", c.GetReadsDropped(), "read_pairs", pairs,
		"newest_persistent_conflicts", conflicts, "advice", append([]string{}, s.GetAdvice()...))
	o.AddSet("cancelled", CancelledNow(s))
	o.AddSet("attachment_bytes", s.GetAttachmentBytes())
	return o
}

// ConflictRate is conflicts among all attempts to set.
func ConflictRate(s *wirepb.StatsAnswer) float64 {
	c := s.GetCounters()
	if all := c.GetSets() + c.GetConflicts(); all > 0 {
		return float64(c.GetConflicts()) / float64(all)
	}
	return 0
}

// ParkedNow counts the parked items of all namespaces.
func ParkedNow(s *wirepb.StatsAnswer) (n uint64) {
	for _, ns := range s.GetNamespaces() {
		n += ns.GetParked()
	}
	return n
}

// CancelledNow counts the cancelled items of all namespaces.
func CancelledNow(s *wirepb.StatsAnswer) (n uint64) {
	for _, ns := range s.GetNamespaces() {
		n += ns.GetCancelled()
	}
	return n
}

// addUsage adds how a namespace is used. A namespace without leases gets no members about them.
func addUsage(o *Object, one *wirepb.SpaceStats) {
	u := one.GetUsage()
	o.AddSet("conflicts", u.GetConflicts())
	o.AddSet("reclaims", u.GetReclaims())
	o.AddSet("expiries", u.GetExpiries())
	o.AddSet("heard_afterwards", u.GetHeard())
	o.AddSet("fence_rejections", u.GetFenceRejections())
	o.AddSet("samples", one.GetSamples())
	o.AddSet("p95_ms", one.GetP95Ms())
	o.AddSet("default_lease_ms", one.GetLeaseMs())
}
