package platform

import "bytes"

// Process is a process of this machine that has not ended.
type Process struct {
	ID, Parent, Group, Session int
	Began                      uint64 // in the system's own unit; it tells apart two processes that had one id
	Name                       string // of its program, which the system may have shortened
	Suspended                  bool
}

// Runs tells whether the process is still there.
func (p Process) Runs() bool {
	now, found := FindProcess(p.ID)
	return found && now.Began == p.Began
}

// Variable looks in the environment that the process was started with. It finds nothing in that of another user.
func (p Process) Variable(name string) (value string, found bool) {
	prefix := []byte(name + "=")
	for entry := range bytes.SplitSeq(environmentOf(p.ID), []byte{0}) {
		if rest, found := bytes.CutPrefix(entry, prefix); found {
			return string(rest), true
		}
	}
	return "", false
}
