package work

import (
	"errors"
	"fmt"
	"sync"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/internal/platform"
)

// makeDirs returns new directories for a command. It reuses none, because a process of an earlier command may still have them open.
func (w *workRun) makeDirs() (dirs *job.Dirs, release func()) {
	if dirs = w.runner.Guard.MakeDirs(); dirs.Err != nil {
		w.noDirs.Do(func() { w.display.say("warning: only items without files can run here, because " + dirs.Err.Error()) })
	}
	return dirs, func() { removeDirs(w.display.sayLost, dirs) }
}

func (w *workRun) filesOf(dirs *job.Dirs, lease *client.Lease) jobFiles {
	return jobFiles{lease: lease, in: dirs.In(), out: dirs.Out(), noDirs: dirs.Err, keepFailed: w.runner.KeepFailed, hidden: w.runner.Hidden,
		output: w.output, command: w.command, show: w.display.sayLost}
}

// lateDirs removes the directories of commands. If a result has files, that waits until the attempt has ended, because the board may
// refuse the completion, and the client then keeps the files.
type lateDirs struct {
	releases sync.Map // by attemptID
	removing sync.WaitGroup
}

// release calls the argument release, now or later. The attempts of a batch end together.
func (d *lateDirs) release(release func(), results ...client.ItemResult) {
	mayBeLarge := false
	for _, item := range results {
		if item.Err == nil && len(item.Done.Attachments) > 0 {
			d.releases.Store(attemptID{item.Lease.Key(), item.Lease.Attempt()}, release)
			return
		}
		mayBeLarge = mayBeLarge || item.Err != nil || item.Lease.HasAttachments()
	}
	if mayBeLarge { // the next job may need the room
		release()
		return
	}
	// Even empty directories can make their removal wait for the disk. So it runs while the completion is on its way.
	d.removing.Go(release)
}

func (d *lateDirs) attemptEnded(at client.Attempt) {
	if release, found := d.releases.LoadAndDelete(attemptID{at.Key, at.Number}); found {
		d.removing.Go(release.(func())) // in the background, because the other jobs wait for this callback
	}
}

func declareHiddenOutput(flags *pflag.FlagSet, hidden *client.Hidden) {
	transfer.HiddenFlag(flags, hidden, "in $RAFTBOARD_OUT")
}

func removeDirs(warn func(string), dirs *job.Dirs) {
	if err := dirs.Remove(); err != nil {
		warn(fmt.Sprintf("warning: some files of a command stay on this machine until you remove them: %v", err))
	}
}

// sweepDirs removes, in the background, the directories that killed workers have left behind. A worker's guard process
// usually does that, but it may have been killed too.
func sweepDirs() (wait func()) {
	var sweeper sync.WaitGroup
	sweeper.Go(job.SweepDirs)
	return sweeper.Wait
}

// stopWithoutRoom stops a worker with --until-empty if err says that the board or this machine has no room for an item's
// files. A full board stops such a worker too. The first time that an item lacks room, err is returned unchanged. That only
// postpones the item, so that the items behind it get their turn.
func (w *workRun) stopWithoutRoom(lease *client.Lease, err error) error {
	lacksRoom := errors.Is(err, client.ErrLimitAttachments) || errors.Is(err, job.ErrNoDirs) || platform.IsDiskFull(err)
	if w.display.untilEmpty && lacksRoom {
		if _, again := w.lackedRoom.LoadOrStore(lease.Key(), true); again {
			return fmt.Errorf("%w: %w", client.ErrStopWork, err)
		}
	}
	return err
}
