package boardpb

// FieldJob is the Field of an answer with the code unavailable that only asks the caller to wait for a Job. A Job is a long
// operation on a whole board, and not a worker's job. If the answer's Proposed is PROPOSED_UNKNOWN, the caller's own command
// runs as that Job. Otherwise the command must wait for another command's Job.
const FieldJob = "job"

// WaitsForJob tells whether the same command, sent again, gets its real answer once a Job has ended.
func (r *Result) WaitsForJob() bool {
	return r.GetCode() == Code_CODE_UNAVAILABLE && r.Field == FieldJob
}

// RunsAsJob tells whether the command has begun, and goes on whether or not its caller stays.
func (r *Result) RunsAsJob() bool {
	return r.WaitsForJob() && r.Proposed == Proposed_PROPOSED_UNKNOWN
}

// MayRunAsJob tells whether a command may become a Job, because its work grows with the size of a board.
func (c *Command) MayRunAsJob() bool {
	switch c.GetOp().(type) {
	case *Command_BoardRestore, *Command_BoardFork, *Command_BoardSet, *Command_BoardCompact:
		return true
	}
	return false
}
