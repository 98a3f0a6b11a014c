package steps

import (
	"context"
	"crypto/rand"
	"runtime/debug"
	"runtime/pprof"
	"strings"
)

// stepLabel is the profiler label that marks the goroutines of a step. A label is all that a goroutine inherits from its creator.
// Its absence proves nothing: a tracer or pprof.Do replaces all labels, and GODEBUG=tracebacklabels=0 hides them. So a job's other
// goroutines have it too. Its value is the id of the job, then beforeStep, and then the id of the step, if there is one.
const stepLabel, beforeStep = "raftboard_step", "_"

// EnterJob marks the calling goroutine, and those that it starts from now on, as being in a new job and outside all its steps.
func EnterJob(ctx context.Context) (id string, leave func()) {
	id = rand.Text()
	setLabel(ctx, id+beforeStep)
	return id, func() { setLabel(ctx, "") }
}

// JobOfCaller returns the id of the job from which the calling goroutine comes, or "". That job may have ended.
func JobOfCaller() string { return callingGoroutine().job() }

type goroutine struct {
	id    string
	label string // the value of stepLabel, or ""
}

func (g goroutine) job() string {
	id, _, _ := strings.Cut(g.label, beforeStep)
	return id
}

func (g goroutine) isOutsideSteps() bool { return strings.HasSuffix(g.label, beforeStep) }

// callingGoroutine describes the caller from the stack trace of a new goroutine. That trace begins with the inherited labels, as in
// "goroutine 8 [running] {raftboard_step: ABC}:", and ends with "created by f in goroutine 7".
// The caller's own trace has both too, but printing that deep stack would take a tenth of a step's CPU time.
func callingGoroutine() goroutine {
	trace := make(chan []byte, 1)
	go func() { trace <- debug.Stack() }()
	header, frames, _ := strings.Cut(string(<-trace), "\n")
	_, creator, _ := strings.Cut(frames, " in goroutine ")
	_, labels, _ := strings.Cut(header, stepLabel+": ")
	label, _, _ := strings.Cut(strings.TrimSuffix(labels, "}:"), ",")
	return goroutine{id: strings.Fields(creator)[0], label: label}
}

// setLabel gives the calling goroutine the labels of ctx, and stepLabel unless its value is "". As with pprof.Do, labels that ctx
// lacks are dropped. No context gets stepLabel, so a goroutine that takes its labels from one cannot get the wrong step.
func setLabel(ctx context.Context, value string) {
	if value != "" {
		ctx = pprof.WithLabels(ctx, pprof.Labels(stepLabel, value))
	}
	pprof.SetGoroutineLabels(ctx)
}
