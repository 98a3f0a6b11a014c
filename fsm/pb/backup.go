package boardpb

// ExplainUnconfirmedBackup rewords the refusal of a linearizable read that a backup needed.
func (r *Result) ExplainUnconfirmedBackup() {
	r.Message = "the node cannot confirm that it has every acknowledged write: " + r.Message
	r.Hint = "try again when a majority is up; --consistency stale takes what one node has, which may lack writes"
}
