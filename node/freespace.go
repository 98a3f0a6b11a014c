package node

// Space returns the free bytes on the log's volume, and how many the node requires to accept writes.
// The last result is false if the volume cannot be measured.
func (n *Node) Space() (free, required uint64, ok bool) {
	if n.stores.Free == nil {
		return 0, 0, false
	}
	free, err := n.stores.Free()
	required = n.cfg.MinFree + n.fsm.View().StateBytes()
	if n.space.low.Load() != nil {
		required += required / 4 // checkSpace resumes writes only above this margin
	}
	return free, required, err == nil
}
