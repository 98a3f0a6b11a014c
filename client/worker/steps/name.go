package steps

// Use says how a call of a step relates to the other calls with the same step name in the attempt.
type Use int

const (
	// First is the first call of the name.
	First Use = iota
	// Retry follows calls that have all failed.
	Retry
	// Overlap is the first call that begins while another one is under way. From then on, no result is stored under that name.
	Overlap
	// Shared is any call after an Overlap.
	Shared
	// Repeat is any call after one that has returned a value.
	Repeat
)

// Name is what an attempt has done so far with one step name.
type Name struct {
	running, failed, returned, shared bool
}

// Begin notes a call.
func (n *Name) Begin() Use {
	switch {
	case n.shared:
		return Shared
	case n.returned:
		return Repeat
	case n.running:
		n.shared = true
		return Overlap
	}
	n.running = true
	if n.failed {
		return Retry
	}
	return First
}

// End notes that a call has returned a value or has failed.
func (n *Name) End(returned bool) {
	n.running = false
	if returned {
		n.returned = true
	} else {
		n.failed = true
	}
}

// Shared tells whether calls of the name have overlapped.
func (n *Name) Shared() bool { return n.shared }
