package job

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/internal/worker/joblog"
)

const readCountsEvery = 5 * time.Second

// ForwardCounts polls the file in which a command reports its counts, such as tokens or dollars. It hands each total that the board may
// lack to the item's lease, which sends it until it is acknowledged. in is the command's $RAFTBOARD_IN. Call ForwardCounts before the
// command starts. The returned stop reads the file for the last time.
func ForwardCounts(in string, leases ...*client.Lease) (stop func()) {
	var opening, closing []byte
	for _, lease := range leases {
		opening = fmt.Appendln(opening, lease.Key(), "- attempt", lease.Generation())
		closing = fmt.Appendln(closing, lease.Key(), "- ended -")
	}
	f := forwarder{StepDirOf(in), leases, make([]joblog.Tally, len(leases))}
	_ = f.dir.appendCounts(opening) // without these lines, the command sends each addition to the board itself
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stopping:
				return
			case <-time.After(readCountsEvery):
				f.forward()
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
		// The closing lines are written before the last reading. A process that adds a count after that reading then sees them, and
		// sends the count to the board itself.
		_ = f.dir.appendCounts(closing)
		f.forward()
	}
}

type forwarder struct {
	dir    StepDir
	leases []*client.Lease
	taken  []joblog.Tally // for each lease, the totals that it was last given
}

// forward gives each lease its changed totals. Once a lease has been given a name, it gets every later total of that
// name too, even one that the board has. Otherwise it would send its old total again.
func (f forwarder) forward() {
	lines := f.dir.countLines()
	for i, lease := range f.leases {
		counts := replayCounts(lines[lease.Key()], lease.Generation())
		if counts.refused {
			lease.Stderr().(joblog.Writer).Log().NoteRefusedCount()
		}
		for name, total := range counts.Totals {
			old, follows := f.taken[i][name]
			if wanted := follows || counts.isUnsent(total); !wanted || proto.Equal(old, total) {
				continue
			}
			if f.taken[i] == nil {
				f.taken[i] = joblog.Tally{}
			}
			f.taken[i][name] = total
			_ = lease.Stderr().(joblog.Writer).Log().Take(total) // the command has checked the count
		}
	}
}
