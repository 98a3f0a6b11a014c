package boardpb

// FieldJob marks an answer of the code unavailable that only asks for patience, because of a Job: a long operation on a
// whole board. If the answer's Proposed is unknown, the command itself runs as that Job. Otherwise the command must wait
// for the Job of another one.
const FieldJob = "job"

// WaitsForJob tells whether the same command, sent again, gets its real answer once a Job has ended.
func (r *Result) WaitsForJob() bool {
	return r.GetCode() == Code_CODE_UNAVAILABLE && r.Field == FieldJob
}

// RunsAsJob tells whether the command has begun, and goes on whether or not its caller stays.
func (r *Result) RunsAsJob() bool {
	return r.WaitsForJob() && r.Proposed == Proposed_PROPOSED_UNKNOWN
}

// MayRunAsJob tells whether the work of a command grows with a board.
func (c *Command) MayRunAsJob() bool {
	switch c.GetOp().(type) {
	case *Command_BoardRestore, *Command_BoardFork, *Command_BoardSet, *Command_BoardCompact:
		return true
	}
	return false
}
