package work

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// logEvery is how often progress, or the same kind of warning, gets a line in a log.
const logEvery = 10 * time.Second

// workDisplay is what raftboard work prints. On a terminal, a status line stays below the messages.
type workDisplay struct {
	a *app

	mu       sync.Mutex
	latest   client.WorkProgress
	status   string // the line that the terminal shows
	logged   string // the counts that the log got last
	loggedAt time.Time
	warnedAt map[boardpb.Code]time.Time
}

// say prints one message.
func (d *workDisplay) say(message string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.draw(render.Safe(message)+"\n", d.status)
}

// draw replaces the status line with some lines and a new status line.
func (d *workDisplay) draw(lines, status string) {
	if d.a.g.Quiet {
		return
	}
	if d.status != "" {
		lines = "\r\x1b[K" + lines
	}
	d.status = status
	_, _ = io.WriteString(d.a.console.Stderr, lines+status) // the work goes on without a reader
}

func (d *workDisplay) attempt(at client.Attempt) {
	if at.Outcome == client.AttemptDone && !d.a.g.Verbose {
		return
	}
	text := fmt.Sprintf("%s %s  attempt %d", at.Outcome, at.Key, at.Number)
	if at.Err != nil {
		text += ": " + cli.Plain(at.Err.Error())
	}
	d.say(text)
}

// trouble warns of what the worker survives. In an outage every slot reports the same each second.
func (d *workDisplay) trouble(err error) {
	if code := client.CodeOf(err); time.Since(d.warnedAt[code]) >= logEvery {
		if d.warnedAt == nil {
			d.warnedAt = map[boardpb.Code]time.Time{}
		}
		d.warnedAt[code] = time.Now()
		d.say("warning: " + cli.Plain(d.a.console.ErrorText(err)))
	}
}

func (d *workDisplay) progress(p client.WorkProgress) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest = p
	counts := workCounts(p)
	line := fmt.Sprintf("%s  running %d  %s", counts, p.Running, rateText(p))
	switch {
	case d.a.console.StderrTerminal && os.Getenv("TERM") != "dumb":
		if width, _, err := term.GetSize(int(os.Stderr.Fd())); err == nil && width > 0 {
			line = line[:min(len(line), width-1)] // a line that wraps cannot be erased
		}
		d.draw("", line)
	case p.Queue != nil || p.Done+p.Failed > 0:
		if counts != d.logged && time.Since(d.loggedAt) >= logEvery {
			d.logged, d.loggedAt = counts, time.Now()
			d.draw(line+"\n", "")
		}
	}
}

func workCounts(p client.WorkProgress) string {
	left := "?"
	if p.Queue != nil {
		left = cli.Num(p.Left())
	}
	text := fmt.Sprintf("done %d  failed %d  left %s", p.Done, p.Failed, left)
	add := func(name string, n uint64) {
		if n > 0 {
			text += fmt.Sprintf("  %s %d", name, n)
		}
	}
	add("delayed", p.Queue.GetCounts().GetDelayed())
	add("blocked", p.Queue.GetCounts().GetBlocked())
	add("parked", p.Queue.GetCounts().GetParked())
	add("given back", p.GivenBack)
	add("lost", p.Lost)
	return text
}

func donePerSecond(p client.WorkProgress) float64 {
	return float64(p.Done) / max(p.Elapsed, time.Millisecond).Seconds()
}

// rateText picks a unit in which slow jobs do not show as 0.0.
func rateText(p client.WorkProgress) string {
	switch rate := donePerSecond(p); {
	case rate == 0 || rate >= 1:
		return fmt.Sprintf("%.1f/s", rate)
	case rate*60 >= 1:
		return fmt.Sprintf("%.1f/min", rate*60)
	default:
		return fmt.Sprintf("%.1f/h", rate*3600)
	}
}

// finish prints the summary, and turns the end of the work into the command's error.
func (d *workDisplay) finish(err error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.draw("", "")
	p := d.latest
	text := fmt.Sprintf("%s  %s  in %s", workCounts(p), rateText(p), render.Duration(p.Elapsed.Milliseconds()))
	outcome := "ok"
	var stuck *client.StuckError
	switch {
	case errors.As(err, &stuck):
		outcome, err = "stuck", d.a.explainStuck(stuck)
	case errors.Is(err, context.Canceled):
		outcome = "interrupted"
	case err != nil: // stdout is left to the refusal, so that a program reads one document
		if p.Done+p.Failed > 0 {
			d.draw(text+"\n", "")
		}
		if errors.Is(err, job.ErrNotStarted) {
			return exitcode.Usagef("fix the cause and start work again; the item is back in the queue", "%v", err)
		}
		return cli.Refused(err)
	}
	o := render.Obj("outcome", outcome, "done", p.Done, "failed", p.Failed, "given_back", p.GivenBack, "lost", p.Lost,
		"elapsed_ms", p.Elapsed.Milliseconds(), "per_second", math.Round(donePerSecond(p)*1e4)/1e4)
	if p.Queue != nil {
		parked := []render.Object{}
		for _, item := range p.Queue.GetParked() {
			parked = append(parked, render.Obj("key", item.GetKey(), "reason", item.GetReason()))
		}
		o = append(o, render.Obj("left", p.Left(), "parked", p.Queue.GetCounts().GetParked(), "stuck", p.Queue.GetStuck(), "first_parked", parked)...)
	}
	return errors.Join(err, d.a.console.Out.Print(render.View{Object: o, Text: text}))
}

func (a *app) explainStuck(e *client.StuckError) error {
	var text strings.Builder
	fmt.Fprintf(&text, "the remaining items of %s cannot succeed: %d parked, %d blocked by a parked item", e.Pattern, e.Parked, e.Stuck)
	for _, item := range e.Causes {
		fmt.Fprintf(&text, "\n  %s: %s", item.GetKey(), render.Safe(item.GetReason()))
	}
	key := "KEY"
	if len(e.Causes) == 1 {
		key = e.Causes[0].GetKey()
	}
	return &exitcode.Error{Status: exitcode.State, Msg: text.String(),
		Hint: a.console.Hint("fix the cause, run {unpark $key}, and start work again; {claims-parked} lists all parked items", key)}
}
