# Edits to the tests of the state machine, in this release and in later ones, that the overlay needs.

# A rig shows each of its entries to the recorder.
/^type rig struct {$/a\
	kept []*raft.Log
/^func (r \*rig) entry(/,/^}/s/return \(&raft.Log{.*}\)$/return r.keep(\1)/
