package jsonform

import "raftboard/fsm/attemptinfo"

// addReasonLine adds the line that stands for the reason of a failure, unless that line is the whole reason.
func addReasonLine(o *Object, name, reason string) {
	if line := attemptinfo.ReasonLine(reason); line != reason {
		o.AddSet(name, line)
	}
}
