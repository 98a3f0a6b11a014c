package job

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// endedFile is the file through which a wait (the command "step --wait-for" or "--sleep") ends its whole job. Exiting with an error
// would not do, because a shell script goes on after a command that fails. So a wait whose results are not there does not exit: it adds
// a line to this file, and blocks until the worker has killed the job.
const endedFile = "ended-by-wait"

// Verdict says what becomes of an item whose job a wait has ended.
type Verdict string

// The verdicts.
const (
	Suspend    Verdict = "suspend"
	Fail       Verdict = "fail"
	Park       Verdict = "park"
	StopWorker Verdict = "stop"
)

// EndedByWait is the error of a job that a wait has ended. As JSON, it is a line of endedFile.
type EndedByWait struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason"`
	Process int     `json:"process"`
	// FailedWait is the name of the wait if it lacks results.
	FailedWait string `json:"failed_wait,omitempty"`

	dir StepDir
}

func (e *EndedByWait) Error() string { return e.Reason }

// End asks the worker to end the job.
func (d StepDir) End(ending EndedByWait) error {
	ending.Process = os.Getpid()
	line, _ := json.Marshal(ending) // it has only texts and a number
	return appendToFile(d.path(endedFile), append(line, '\n'))
}

// IsEnded tells whether any process has called End.
func (d StepDir) IsEnded() bool { return len(d.endings()) > 0 }

func (d StepDir) endings() (all []*EndedByWait) {
	if d == "" {
		return nil
	}
	text, _ := os.ReadFile(d.path(endedFile)) // most jobs have none
	for line := range bytes.Lines(text) {
		if e := (&EndedByWait{dir: d}); json.Unmarshal(line, e) == nil { // the last one may be half written
			all = append(all, e)
		}
	}
	return all
}

// Await is called by the worker. It runs await, which waits for the process, with a context that ends when a wait asks
// to end the job.
func (d StepDir) Await(ctx context.Context, p *Process, await func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go d.watchForEnd(ctx, stop)
	err := await(ctx)
	if _, stopped := errors.AsType[*StoppedError](err); stopped {
		return err
	}
	// A wait that ran in the background asked to end the job just before the command ended by itself.
	if all := d.endings(); len(all) > 0 {
		p.kill()
		return all[0]
	}
	return err
}

// watchForEnd looks less often as the job gets older, so that many long jobs cost little.
func (d StepDir) watchForEnd(ctx context.Context, stop context.CancelCauseFunc) {
	const soonest, latest = 10 * time.Millisecond, 500 * time.Millisecond
	for began := time.Now(); concurrent.Sleep(ctx, min(soonest+time.Since(began)/20, latest)) == nil; {
		if all := d.endings(); len(all) > 0 {
			stop(all[0])
		}
	}
}

// cleanUpTime is how long the traps of a job may take when a wait ends it.
const cleanUpTime = 2 * time.Second

// stopAtWait stops a job that a wait has ended. The process of a wait ignores SIGTERM: if it exited, a shell that traps the signal
// would go on to its next line. So stopAtWait waits only for the job's other processes to end, and then kills all that are left.
func (p *Process) stopAtWait(dir StepDir) {
	p.tree.find(p.census.take())
	// On Windows no members are found, so no signal is sent. That is intended: its shells would answer Ctrl-Break with a prompt.
	if len(p.tree.members) > 0 {
		p.group.Terminate()
		p.tree.terminateOutsiders()
	}
	await(time.Now().Add(cleanUpTime), func() bool {
		waits := dir.endings()
		isWait := func(m platform.Process) bool {
			return slices.ContainsFunc(waits, func(e *EndedByWait) bool { return e.Process == m.ID })
		}
		othersRun := slices.ContainsFunc(p.tree.members, func(m platform.Process) bool { return m.Runs() && !isWait(m) })
		return !othersRun
	})
	p.kill()
}
