package job

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
)

// Steps are stored by name, so a job must notice when it uses a name twice, even from different processes. Each name
// has a file with a line for each event: one of these words, and the id of the call, which is one run of the step.
// Appending puts the events of all processes into one order without a lock, which not every system has.
const callBegan, callReturned, callFailed = "began", "returned", "failed"

// Ledger returns the record of the step names that an attempt has used. In a batch, each item has its own.
func (d StepDir) Ledger(lease *boardpb.LeaseRef) (steps.Ledger, error) {
	if d == NoDir {
		return nil, ErrNoDirs
	}
	for _, name := range []string{runningSteps, pendingSteps, stepNames} {
		if err := os.Mkdir(d.path(name), 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	return stepLedger{d, lease}, nil
}

type stepLedger struct {
	dir   StepDir
	lease *boardpb.LeaseRef
}

func (d StepDir) eventFileOf(lease *boardpb.LeaseRef, name string) string {
	return d.path(stepNames, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, lease.Key, lease.Generation, name))))
}

func (l stepLedger) Begin(name string) (steps.Call, steps.Use, error) {
	marker, err := os.CreateTemp(l.dir.path(runningSteps), "")
	if err != nil {
		return nil, steps.First, err
	}
	// The call keeps its marker file locked for as long as it runs. The worker or another step tests that by taking the lock
	// for a moment, so the first try may fail.
	for errors.Is(platform.Lock(marker), platform.ErrLocked) {
		time.Sleep(time.Millisecond)
	}
	call := &stepCall{dir: l.dir, id: filepath.Base(marker.Name()), marker: marker, eventFile: l.dir.eventFileOf(l.lease, name)}
	if _, err := marker.WriteString(name); err != nil { // for CutOffUnended
		call.Close()
		return nil, steps.First, err
	}
	use, err := call.begin()
	if err != nil {
		call.Close()
		return nil, use, err
	}
	return call, use, nil
}

// CutOffUnended returns the names of the attempt's steps that were killed or still run, and have not been tried again. Whatever their
// processes emit from now on becomes a gap.
func (d StepDir) CutOffUnended(lease *boardpb.LeaseRef) []string {
	return d.cutOff(lease, func(string) bool { return false })
}

// CutOffKilled is CutOffUnended for a process of the job, which may belong to a step that still runs.
func (d StepDir) CutOffKilled(lease *boardpb.LeaseRef) []string { return d.cutOff(lease, d.runs) }

func (d StepDir) cutOff(lease *boardpb.LeaseRef, isSpared func(call string) bool) (names []string) {
	if d == NoDir {
		return nil
	}
	markers, _ := os.ReadDir(d.path(runningSteps)) // the directory is missing until the first step runs
	for _, marker := range markers {
		name, _ := os.ReadFile(d.path(runningSteps, marker.Name())) // a call that ends removes its marker
		call := stepCall{id: marker.Name(), eventFile: d.eventFileOf(lease, string(name))}
		_, running, _ := call.replay()
		if _, isUnended := running[call.id]; isUnended && !isSpared(call.id) {
			_ = os.WriteFile(call.CutOffFile(), nil, 0o644) // readers get a gap for this step anyway
			names = append(names, string(name))
		}
	}
	return names
}

type stepCall struct {
	dir           StepDir
	id, eventFile string
	marker        *os.File
}

// begin records that the call has begun, and returns how it relates to the other calls of its name.
func (c *stepCall) begin() (steps.Use, error) {
	if _, err := os.Stat(c.dir.path(stepsStopped)); err == nil {
		return steps.First, steps.ErrJobFailed
	}
	_, running, err := c.replay()
	if err != nil {
		return steps.First, err
	}
	var events []byte
	for other := range running {
		if !c.dir.runs(other) { // it was killed, so this call is a retry
			events = fmt.Appendln(events, callFailed, other)
		}
	}
	if err := appendToFile(c.eventFile, fmt.Appendln(events, callBegan, c.id)); err != nil {
		return steps.First, err
	}
	// Another process may have appended meanwhile, so only a second reading shows where this call stands.
	name, running, err := c.replay()
	if err != nil || running[c.id] == steps.First {
		return steps.First, err
	}
	return running[c.id], c.cutOffOthers(name.Shared())
}

// CutOffFile implements [steps.SharedCall].
func (c *stepCall) CutOffFile() string { return c.cutOffFileOf(c.id) }

func (c *stepCall) cutOffFileOf(call string) string { return c.eventFile + "-" + call + "-cut-off" }

// cutOffOthers tells the processes of the name's other calls that their pieces no longer count. A call that was killed could not.
// If calls overlap, the same goes for this one. A call that has returned keeps its pieces.
func (c *stepCall) cutOffOthers(isShared bool) error {
	text, err := os.ReadFile(c.eventFile)
	for line := range strings.Lines(string(text)) {
		event, call, _ := strings.Cut(strings.TrimSpace(line), " ")
		if event == callFailed || isShared && event == callBegan {
			err = errors.Join(err, os.WriteFile(c.cutOffFileOf(call), nil, 0o644))
		}
	}
	return err
}

// replay returns the state of the name, and the calls that have not ended.
func (c *stepCall) replay() (name steps.Name, running map[string]steps.Use, _ error) {
	text, err := os.ReadFile(c.eventFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return name, nil, err
	}
	running = map[string]steps.Use{}
	for line := range strings.Lines(string(text)) {
		event, call, _ := strings.Cut(strings.TrimSpace(line), " ")
		if event == callBegan {
			running[call] = name.Begin()
		} else if _, runs := running[call]; runs {
			name.End(event == callReturned)
			delete(running, call)
		}
	}
	return name, running, nil
}

// Shared tells whether calls of this name have overlapped, so that none of them may be stored. It says yes when in
// doubt, because a step that is not stored still gives the right result.
func (c *stepCall) Shared() bool {
	name, _, err := c.replay()
	return err != nil || name.Shared()
}

// End records how the call has ended. returned is false if it has failed.
func (c *stepCall) End(returned bool) {
	event := callFailed
	if returned {
		event = callReturned
	}
	// An error is ignored here, because the next call with this name writes to the same file and reports it.
	_ = appendToFile(c.eventFile, fmt.Appendln(nil, event, c.id))
}

func (c *stepCall) Close() {
	_ = c.marker.Close()
	_ = os.Remove(c.marker.Name()) // the worker removes the whole directory
}
