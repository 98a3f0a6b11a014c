package queuetext

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// Suspended says where the job of an item is suspended, or is "". The name in it is the job's own text.
func Suspended(l *boardpb.Lease) string {
	switch {
	case l.GetWait() == "":
		return ""
	case l.Sleeping:
		return fmt.Sprintf("sleeps at %q", l.Wait)
	}
	return fmt.Sprintf("waits at %q", l.Wait)
}
