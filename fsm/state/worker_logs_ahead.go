package state

// AheadOfWholeReport calls store, which stores the counts of a report whose whole follows in the same command.
func (s *State) AheadOfWholeReport(store func()) {
	s.reportFollows = true
	defer func() { s.reportFollows = false }()
	store()
}

// WholeReportFollows tells whether this Txn runs within AheadOfWholeReport.
func (x *Txn) WholeReportFollows() bool { return x.s.reportFollows }
