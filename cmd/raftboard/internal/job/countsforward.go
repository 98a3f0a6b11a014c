package job

import (
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/worker/joblog"
)

const readCountsEvery = 5 * time.Second

// ForwardCounts polls the file in which a command reports its counts, such as tokens or dollars. It hands each total that the board may
// lack to the item's lease, which sends it until it is acknowledged. in is the command's $RAFTBOARD_IN. Call ForwardCounts before the
// command starts. The returned stop reads the file for the last time.
func ForwardCounts(in string, leases ...*client.Lease) (stop func()) {
	// These lines in the file tell the command when the forwarding for each attempt begins and ends.
	var opening, closing []byte
	for _, lease := range leases {
		opening = fmt.Appendln(opening, lease.Key(), "- attempt", lease.Generation())
		closing = fmt.Appendln(closing, lease.Key(), "- ended -")
	}
	f := &forwarder{dir: StepDirOf(in), leases: leases, taken: make([]joblog.Tally, len(leases))}
	// Without the file or these lines, the command sends each addition to the board itself. The methods of a nil file only fail.
	file, _ := openToAppend(f.dir.path(countsFile))
	_, _ = file.Write(opening)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.timer = time.AfterFunc(readCountsEvery, f.poll)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.stopped = true
		f.timer.Stop()
		// The closing lines are written before the last reading. A process that adds a count after that reading then sees them, and
		// sends the count to the board itself.
		_, _ = file.Write(closing)
		info, err := file.Stat()
		_ = file.Close()
		if hasOnlyOwnLines := err == nil && info.Size() == int64(len(opening)+len(closing)); !hasOnlyOwnLines {
			f.forward()
		}
	}
}

type forwarder struct {
	dir    StepDir
	leases []*client.Lease

	mu      sync.Mutex
	taken   []joblog.Tally // for each lease, the totals that it was last given
	timer   *time.Timer
	stopped bool
}

func (f *forwarder) poll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.stopped {
		f.forward()
		f.timer.Reset(readCountsEvery)
	}
}

// forward gives each lease its changed totals. A lease that was given the total of a count once also gets every later total
// of that count, even one that the board already has. Otherwise the lease would send its outdated total again.
func (f *forwarder) forward() {
	lines := f.dir.countLines()
	for i, lease := range f.leases {
		counts := replayCounts(lines[lease.Key()], lease.Generation())
		if counts.refused {
			lease.Stderr().(joblog.Writer).Log().NoteRefusedCount()
		}
		for name, total := range counts.Totals {
			old, givenBefore := f.taken[i][name]
			wanted := givenBefore || counts.isUnsent(total)
			if !wanted || proto.Equal(old, total) {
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
