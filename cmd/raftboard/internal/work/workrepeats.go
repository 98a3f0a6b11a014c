package work

import (
	"errors"

	"raftboard/client"
)

// foldRepeats makes a terminal show a repeated failure once, with a count. Other output keeps every line, because programs read it.
func (d *workDisplay) foldRepeats() {
	if d.a.console.StderrTerminal && !d.a.g.Verbose && !d.a.g.Quiet {
		d.folder = &repeatFolder{Say: d.say}
	}
}

// begin notes an attempt's input. Failures count as the same if they differ only where each mentions its own key or
// input.
func (d *workDisplay) begin(lease *client.Lease, input []byte) {
	if d.folder != nil {
		d.jobs.Store(attemptID{lease.Key(), lease.Attempt()}, d.folder.Begin(lease.Key(), input))
	}
}

// outputOf returns the function that shows an attempt's output. If repeats are folded, it holds back the lines that were
// shown before. Call begin first.
func (d *workDisplay) outputOf(lease *client.Lease, prefix string) func(lines []byte) {
	stored, _ := d.jobs.Load(attemptID{lease.Key(), lease.Attempt()})
	if j, folds := stored.(*foldedJob); folds {
		return j.Filter(d.linesOf(prefix))
	}
	return d.linesOf(prefix)
}

// isRepeat ends an attempt's output, and tells whether the attempt has failed for a reason that was shown before.
func (d *workDisplay) isRepeat(at client.Attempt, reason string) bool {
	if d.folder == nil {
		return false
	}
	stored, _ := d.jobs.LoadAndDelete(attemptID{at.Key, at.Number})
	j, began := stored.(*foldedJob)
	if !began {
		j = d.folder.Begin(at.Key, nil)
	}
	if at.Outcome != client.AttemptFailed && at.Outcome != client.AttemptParked {
		j.End()
		return false
	}
	return !j.Fail(reason, at.Outcome == client.AttemptParked)
}

// countWhenIdle prints the counts of repeated failures once a worker without --until-empty has nothing left to do. The
// failures of later work are then shown in full again.
func (d *workDisplay) countWhenIdle(p client.WorkProgress) {
	idle := p.Queue != nil && p.Running+p.Left() == 0
	if idle && d.folder != nil && !d.untilEmpty {
		d.folder.Reset()
	}
}

// countAtEnd prints the last counts of repeated failures, and tells whether they account for all parked items.
func (d *workDisplay) countAtEnd(ending error) (parkedShown bool) {
	if d.folder == nil {
		return false
	}
	if stuck, is := errors.AsType[*client.StuckError](ending); is && stuck.Parked > 1 {
		return d.folder.CountParked(stuck.Parked)
	}
	d.folder.Count()
	return false
}
