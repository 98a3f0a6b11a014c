package work

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"
	"golang.org/x/time/rate"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/kept"
	"raftboard/client/worker/workerlimit"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/land"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
	wirepb "raftboard/transport/pb"
)

// logEvery is how often progress, or the same kind of warning, gets a line in a log.
const logEvery = 10 * time.Second

const eraseLine = "\r\x1b[K"

// workDisplay is what raftboard work prints. On a terminal, a status line stays below the messages.
type workDisplay struct {
	a          *app
	untilEmpty bool
	retriesFor bool          // --retry-for is set; only then is a failure's pause printed, because otherwise the item may wait longer
	endings    sync.Map      // the errors of commands by attemptID, until their attempts are shown
	postponed  *rate.Limiter // limits the lines about postponements and waits, which may go on all night

	folder *repeatFolder // folds repeated failures; nil if every attempt is shown. It prints, so do not hold mu when calling it
	jobs   sync.Map      // the *foldedJob of each running attempt, by attemptID

	mu        sync.Mutex
	latest    client.WorkProgress
	status    string // the line that the terminal shows
	buffer    []byte // linesOf reuses it, so that endless output makes no garbage
	logged    string // the counts in the last line of progress, if stderr is no terminal
	loggedAt  time.Time
	warnedAt  map[boardpb.Code]time.Time
	explained map[string]bool // the reasons for waiting that were printed; true if the reason is a stopped queue
}

// say prints one message.
func (d *workDisplay) say(message string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.draw(render.Safe(message)+"\n", d.status)
}

// linesOf returns the function that shows a command's output, or nil under --quiet.
func (d *workDisplay) linesOf(prefix string) func(lines []byte) {
	if d.a.g.Quiet {
		return nil
	}
	return func(lines []byte) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.buffer = d.buffer[:0]
		if d.status != "" {
			d.buffer = append(d.buffer, eraseLine...)
		}
		for line := range bytes.Lines(lines) {
			d.buffer = append(append(d.buffer, prefix...), line...)
		}
		d.buffer = append(d.buffer, d.status...)
		_, _ = d.a.console.Stderr.Write(d.buffer) // the work goes on without a reader
	}
}

// sayLost is say for a notice of lost data, which --quiet does not hide.
func (d *workDisplay) sayLost(message string) {
	if !d.a.g.Quiet {
		d.say(message)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	_, _ = fmt.Fprintln(d.a.console.Stderr, render.Safe(message))
}

// draw replaces the status line with some lines and a new status line.
func (d *workDisplay) draw(lines, status string) {
	if d.a.g.Quiet {
		return
	}
	if d.status != "" {
		lines = eraseLine + lines
	}
	d.status = status
	_, _ = io.WriteString(d.a.console.Stderr, lines+status) // the work goes on without a reader
}

// attemptID includes the attempt's number, because an item's next attempt can begin while the command of the last is
// being stopped.
type attemptID struct {
	key    string
	number uint32
}

// attempt prints the line about an attempt that has ended, unless that line is not worth showing.
func (d *workDisplay) attempt(at client.Attempt) {
	stored, _ := d.endings.LoadAndDelete(attemptID{at.Key, at.Number})
	ending, _ := stored.(error)
	if at.Outcome == client.AttemptDone {
		at.Err = afterCompletion(ending)
	}
	if stopped, is := errors.AsType[*job.StoppedError](ending); is && stopped.Complete() && afterWait(ending) != nil {
		ending = nil // a job that waits is always stopped, so that is not worth a mention
	}
	reason := d.reasonOf(at, ending)
	repeated := d.isRepeat(at, reason)
	if at.Outcome == client.AttemptDone && at.Err == nil && !d.a.g.Verbose {
		return
	}
	if at.Outcome == client.AttemptWaiting {
		d.sayWaiting(at, job.Fate(ending))
		return
	}
	if d.isNoise(at) && !d.a.g.Verbose {
		return
	}
	text := fmt.Sprintf("%s %s  attempt %d", at.Outcome, at.Key, at.Number)
	if d.retriesFor && workerlimit.KindOf(at.Err) == boardpb.FailureKind_FAILURE_KIND_CRASH { // say so, because a crash gets no extra tries
		text += " crashed"
	}
	if d.retriesFor && at.Outcome == client.AttemptFailed && at.RetryAfter > 0 {
		text += ", again in " + at.RetryAfter.String()
	}
	if at.Err != nil {
		text += ": " + reason
	}
	stopped, wasStopped := errors.AsType[*job.StoppedError](ending)
	// These two cases are printed even under --quiet, because the worker's final summary shows neither.
	runsOn := wasStopped && !stopped.Complete()
	failedAfterCompletion := at.Outcome == client.AttemptDone && at.Err != nil
	if runsOn || failedAfterCompletion {
		d.sayLost(text + job.Fate(ending))
	} else if !repeated {
		d.say(text + job.Fate(ending))
	}
}

// isNoise tells whether to leave out an attempt's line, because every item of the queue would get the same one. Either
// the worker has already warned of the cause, or too many items were postponed of late.
func (d *workDisplay) isNoise(at client.Attempt) bool {
	if errors.Is(at.Err, land.ErrCannotStart) {
		return true
	}
	_, unfitDisk := errors.AsType[*workpath.NameError](at.Err)
	ofFiles := unfitDisk || errors.Is(at.Err, client.ErrStoreUnavailable) || errors.Is(at.Err, job.ErrNoDirs)
	return at.Outcome == client.AttemptPostponed && (ofFiles || !d.postponed.Allow())
}

// sayWaiting prints that a job has begun to wait. It leaves out most such lines if a whole queue of jobs waits. fate is the
// text of job.Fate, which says what became of the command. A line with a fate is always printed.
func (d *workDisplay) sayWaiting(at client.Attempt, fate string) {
	text := "waiting " + at.Key
	if at.Wait != "" {
		text += "  at " + at.Wait
	}
	if fate != "" {
		d.sayLost(text + fate)
	} else if d.a.g.Verbose || d.postponed.Allow() {
		d.say(text)
	}
}

// reasonOf says why an attempt did not end well, or is "". The ending is the error of its command.
func (d *workDisplay) reasonOf(at client.Attempt, ending error) string {
	if at.Err == nil {
		return ""
	}
	reason := cli.Plain(d.a.console.ErrorText(at.Err))
	stopped, wasStopped := errors.AsType[*job.StoppedError](ending)
	// If the board ended the attempt at its time limit before the worker did, the reason lacks the command's last output.
	if wasStopped && errors.Is(at.Err, client.ErrTimeLimit) && !strings.HasSuffix(at.Err.Error(), stopped.Output) {
		reason += ": " + stopped.Output
	}
	return reason
}

// trouble warns of an error that the worker survives. It limits repeats, because in an outage each of the parallel jobs
// reports the same every second.
func (d *workDisplay) trouble(err error) {
	if code := client.CodeOf(err); time.Since(d.warnedAt[code]) >= logEvery {
		if d.warnedAt == nil {
			d.warnedAt = map[boardpb.Code]time.Time{}
		}
		d.warnedAt[code] = time.Now()
		d.say("warning: " + cli.Plain(d.a.console.ErrorText(err)))
	}
}

// notice prints what the board has to say. --quiet hides only the minor notices, because the final summary shows none of the others.
func (d *workDisplay) notice(n *wirepb.Notice) {
	text := d.a.console.Worded(n.Wording)
	if n.Minor {
		d.say("note: " + text)
	} else {
		d.sayLost("warning: " + text)
	}
}

func (d *workDisplay) progress(p client.WorkProgress) {
	d.countWhenIdle(p)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest = p
	d.explainWaiting(p)
	counts := workCounts(p)
	line := fmt.Sprintf("%s  running %d  %s", counts, p.Running, cli.RateText(donePerSecond(p)))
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

// explainWaiting says why the worker has nothing to do. It gives each reason only once, because a limit on the queue takes
// hold again and again. The exception is a queue that is paused or out of budget: each new stop is announced.
func (d *workDisplay) explainWaiting(p client.WorkProgress) {
	if p.Queue == nil {
		return
	}
	if d.explained == nil {
		d.explained = map[string]bool{}
	}
	isStop := map[string]bool{} // tells for each present reason whether it is a stopped queue
	once := func(reason, text string) {
		if _, said := d.explained[reason]; !said {
			d.explained[reason] = isStop[reason]
			d.draw(render.Safe(text)+"\n", d.status)
		}
	}
	for _, row := range p.Queue.GetRules() {
		rule, cause := row.GetRule(), row.GetHoldsBack()
		text := "waiting: " + cli.HeldBackText(cause, rule.GetPattern())
		isStop[text] = rule.Stops()
		for _, s := range slices.Concat(rule.GetBudgets(), rule.GetEach().GetBudgets()) {
			if s.Unreported > 0 {
				once(rule.Pattern+" "+s.Budget.Name, "warning: "+budgettext.Unreported(s)+", and the budget of "+rule.Pattern+" does not limit such jobs")
			}
		}
		switch {
		case cause == "" || p.Queue.GetCounts().GetReady() == 0: // the rule holds back no item
		case rule.GetPaused():
			once(text, text+d.a.console.Hint("; to end that: {queue-resume $pattern}", rule.GetPattern()))
		case rule.Stops():
			once(text, "waiting: the queue "+rule.Pattern+" "+d.a.console.BudgetStopText(rule))
		default:
			once(text, text+d.a.console.Hint("; {queue-list} shows it"))
		}
	}
	// Forget the stops that have ended, so that the next stop of the same queue is announced again.
	maps.DeleteFunc(d.explained, func(reason string, wasStop bool) bool { return wasStop && !isStop[reason] })
	// A queue is open while more items may be posted. An item that comes after the whole queue stays blocked for that long,
	// so blocked items do not count as work here.
	idle := p.Running == 0 && p.Left() <= p.Queue.GetCounts().GetBlocked()
	if d.untilEmpty && p.Queue.GetOpen() && idle {
		once("open", d.a.console.OpenText(p.Queue))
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
	add("cancelled", p.Queue.GetCounts().GetCancelled())
	add("for others", p.Queue.GetForOthers())
	add("postponed", p.Postponed)
	add("waited", p.Waiting)
	add("given back", p.GivenBack)
	add("lost", p.Lost)
	return text
}

func donePerSecond(p client.WorkProgress) float64 {
	return float64(p.Done) / max(p.Elapsed, time.Millisecond).Seconds()
}

// finish prints the summary, and turns the end of the work into the command's error.
func (d *workDisplay) finish(err error) error {
	parkedShown := d.countAtEnd(err)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.draw("", "")
	p := d.latest
	text := fmt.Sprintf("%s  %s  in %s", workCounts(p), cli.RateText(donePerSecond(p)), render.Duration(p.Elapsed.Milliseconds()))
	outcome := "ok"
	var stuck *client.StuckError
	switch {
	case errors.As(err, &stuck):
		outcome = "stuck"
		err = d.a.explainStuck(stuck, d.listCauses(stuck, parkedShown))
	case errors.Is(err, context.Canceled):
		outcome = "interrupted"
	// Here the summary goes to stderr. Standard output is left to the error, so that a program finds only one document
	// there.
	case err != nil:
		if p.Done+p.Failed > 0 {
			d.draw(text+"\n", "")
		}
		if errors.Is(err, job.ErrNotStarted) {
			return exitcode.Usagef("fix the cause and start work again; the item is back in the queue", "%v", err)
		}
		if where, is := errors.AsType[*kept.Error](err); is {
			d.draw(where.Where+"; start work again on this machine once it can be stored\n", "")
		}
		return cli.Refused(err)
	}
	return errors.Join(err, d.a.console.Out.Print(render.View{Object: d.summaryObject(outcome, p), Text: text}))
}

// summaryObject is the worker's final summary in the form for programs.
func (d *workDisplay) summaryObject(outcome string, p client.WorkProgress) render.Object {
	o := render.Obj("outcome", outcome, "done", p.Done, "failed", p.Failed, "given_back", p.GivenBack, "lost", p.Lost,
		"elapsed_ms", p.Elapsed.Milliseconds(), "per_second", math.Round(donePerSecond(p)*1e4)/1e4)
	var optional jsonform.Object // members that not every summary has
	optional.AddSet("postponed", p.Postponed)
	optional.AddSet("waited", p.Waiting)
	optional.AddSet("cancelled_attempts", p.Cancelled)
	optional.AddSet("cancelled", p.Queue.GetCounts().GetCancelled())
	optional.AddSet("for_others", p.Queue.GetForOthers())
	optional = append(optional, jsonform.Stranded(p.Queue)...)
	optional.AddSet("open", p.Queue.GetOpen())
	if d.untilEmpty {
		optional = append(optional, jsonform.StillToPost(p.Queue)...)
	}
	if p.Queue != nil {
		parked := []render.Object{}
		for _, item := range p.Queue.GetParked() {
			cause := render.Obj("key", item.GetKey(), "reason", cli.StuckReason(item))
			if item.Status() != boardpb.ItemStatus_ITEM_STATUS_PARKED {
				cause = append(cause, render.Obj("status", item.Status().Word())...)
			}
			parked = append(parked, cause)
		}
		o = append(o, render.Obj("left", p.Left(), "parked", p.Queue.GetCounts().GetParked(), "stuck", p.Queue.GetStuck(), "first_parked", parked)...)
	}
	return append(o, render.From(optional)...)
}
