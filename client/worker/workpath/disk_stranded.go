package workpath

import (
	"cmp"
	"fmt"

	wirepb "raftboard/transport/pb"
)

// StrandedText says how many items wait for a worker with another disk, and why.
func StrandedText(s *wirepb.Stranded) string {
	waiting := fmt.Sprintf("%d items wait", s.Items)
	if s.Items == 1 {
		waiting = "1 item waits"
	}
	return fmt.Sprintf("%s for another worker, because the files of %s need %s", waiting, cmp.Or(s.Key, "a prerequisite"), s.Needs)
}
