package work

import (
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
)

// shortAttempt is the longest whose unused directories serve the next one, because new ones can take a millisecond.
// Those of a longer one do not: a container or a detached process may still have them open.
const shortAttempt = 50 * time.Millisecond

// takeDirs returns empty directories for the next command of a slot.
func (w *workRun) takeDirs(slot int) (dirs *job.Dirs, release func()) {
	dirs, w.spareDirs[slot] = w.spareDirs[slot], nil
	if dirs == nil || time.Since(dirs.RenewedAt) > shortAttempt && !dirs.Renew() { // a cleaner may visit an idle worker
		removeDirs(w.display.sayLost, dirs)
		if dirs = w.runner.Guard.MakeDirs(); dirs.Err != nil {
			w.noDirs.Do(func() { w.display.say("warning: only items without files can run here, because " + dirs.Err.Error()) })
		}
	}
	began := time.Now()
	return dirs, func() {
		if time.Since(began) < shortAttempt && dirs.Renew() {
			w.spareDirs[slot] = dirs
		} else {
			removeDirs(w.display.sayLost, dirs)
		}
	}
}

func (w *workRun) filesOf(dirs *job.Dirs, lease *client.Lease) jobFiles {
	return jobFiles{lease: lease, in: dirs.In(), out: dirs.Out(), noDirs: dirs.Err, show: w.display.sayLost}
}

func removeDirs(warn func(string), all ...*job.Dirs) {
	for _, dirs := range all {
		if dirs == nil {
			continue
		}
		if err := dirs.Remove(); err != nil {
			warn(fmt.Sprintf("warning: some files of a command stay on this machine until you remove them: %v", err))
		}
	}
}

// sweepDirs removes, beside the work, what was left when a worker and its guard were both killed.
func sweepDirs() (wait func()) {
	var sweeper sync.WaitGroup
	sweeper.Go(job.SweepDirs)
	return sweeper.Wait
}

// stopWithoutRoom ends --until-empty, as a full board does, when the board or this machine has no room for an item's
// files. The first time, the item is only postponed, so that the items behind it get their turn.
func (w *workRun) stopWithoutRoom(lease *client.Lease, err error) error {
	if w.display.untilEmpty && (errors.Is(err, client.ErrLimitAttachments) || errors.Is(err, job.ErrNoDirs) || errors.Is(err, syscall.ENOSPC)) {
		if _, again := w.lackedRoom.LoadOrStore(lease.Key(), true); again {
			return fmt.Errorf("%w: %w", client.ErrStopWork, err)
		}
	}
	return err
}
