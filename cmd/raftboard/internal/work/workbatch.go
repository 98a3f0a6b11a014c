package work

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// batchGrace is how much longer than --time-limit the board lets a batch last. The worker stops the command at the
// limit. That can take 12 s, and the worker then must still hold the leases to store the results that the command had printed.
const batchGrace = 20 * time.Second

func checkBatch(size int, runner *job.Runner) error {
	switch {
	case size < 1 || size > client.MaxBatch:
		return exitcode.Usagef("--batch 32; add -j to run several batches at once", "--batch %d is not between 1 and %d", size, client.MaxBatch)
	case runner.RequireFinish || runner.Prompt:
		return exitcode.Usagef("leave out --batch", "--require-finish and --prompt give an agent one item, and --batch gives a command several")
	}
	return nil
}

// itemLine is what the command of a batch reads for one item.
type itemLine struct {
	Key           string             `json:"key"`
	Value         json.RawMessage    `json:"value"`
	Attempt       uint32             `json:"attempt"`
	Lease         string             `json:"lease"`
	Needs         []needField        `json:"needs,omitempty"`
	Note          string             `json:"note,omitempty"`
	EarlierResult string             `json:"earlier_result,omitempty"`
	EarlierInput  string             `json:"earlier_input,omitempty"`
	InputWarnings []string           `json:"input_warnings,omitempty"`
	InputGaps     *boardpb.InputGaps `json:"input_gaps,omitempty"`
	InDir         string             `json:"in_dir,omitempty"`
	OutDir        string             `json:"out_dir,omitempty"`
	TraceParent   string             `json:"traceparent,omitempty"`
	TraceState    string             `json:"tracestate,omitempty"`
}

type needField struct {
	Key       string `json:"key"`
	ResultRef string `json:"result_ref,omitempty"`
}

func (w *workRun) workInBatches(b *client.Board, opts client.WorkOptions, size int) error {
	if longest := state.MaxDelayMs * time.Millisecond; opts.TimeLimit > 0 && opts.TimeLimit <= longest {
		opts.TimeLimit = min(opts.TimeLimit+batchGrace, longest)
	}
	if opts.MaxAttempts == 1 && size > 1 {
		w.display.say("note: with --max-attempts 1, a crash parks every item of its batch that has no answer yet; with 2, each gets a try alone")
	}
	return b.WorkBatch(w.claiming, opts, size, func(_ context.Context, leases []*client.Lease) ([]client.ItemResult, error) {
		w.runner.Guard.WatchLoop(leases[0].Loop().ID())
		if w.loopPerItem {
			// Wait for all leases of the loop (the session), not only for this batch. The loop may also hold a retried item,
			// which runs alone in the next call of this function.
			w.forgetLoopAfter(append(leases[0].Loop().Leases(), leases...)...)
		}
		if err := w.checkLogin(); err != nil {
			return nil, err
		}
		return w.workOnBatch(leases), nil
	})
}

// workOnBatch runs the command once, and returns a result for each item.
func (w *workRun) workOnBatch(leases []*client.Lease) []client.ItemResult {
	results := make([]client.ItemResult, len(leases))
	for i, lease := range leases {
		results[i].Lease = lease
	}
	dirs, release := w.makeDirs()
	defer func() { w.lateDirs.release(release, results...) }()
	// This machine may have kept the output of some items from an earlier attempt. fresh is the other items, which need the
	// command.
	if fresh := w.storeKeptOfBatch(dirs, results); len(fresh) > 0 {
		w.runBatch(leases, dirs, fresh)
		w.storeBatch(dirs, fresh)
	}
	for i, item := range results {
		results[i].Err = w.stopWithoutRoom(item.Lease, item.Err)
	}
	return results
}

// runBatch runs the command and fills in the results. It does not upload their files.
func (w *workRun) runBatch(leases []*client.Lease, dirs *job.Dirs, results []client.ItemResult) {
	needed, stop := w.batchContext(leases)
	defer stop()
	hold := holdOf(w.display.say, leases...)
	running, stopLimit := w.withTimeLimit(needed, hold)
	defer stopLimit()
	w.fetchBatch(running, dirs, results)
	var lines bytes.Buffer
	var given []*client.ItemResult // the items that the command gets
	var keys []string
	for i := range results {
		if item := &results[i]; item.Err == nil {
			item.Err = w.writeItem(running, &lines, dirs, item.Lease)
			if item.Err == nil {
				given = append(given, item)
				keys = append(keys, item.Lease.Key())
			}
		}
	}
	if len(given) == 0 {
		return
	}
	prefix := "[" + keys[0] + "] " // labels the lines of the command's output
	if len(keys) > 1 {
		prefix = fmt.Sprintf("[%s +%d] ", keys[0], len(keys)-1)
	}
	env := append(w.batchEnv(running, leases), dirs.Env()...)
	env = append(env, hiddenEnv(w.runner.Hidden))
	stopCounts := job.ForwardCounts(dirs.In(), leases...)
	answers, failure := w.runnerFor(dirs.In(), hold).RunBatch(running, keys, lines.Bytes(), env, w.logOf(leases[0], w.display.outputOf(given[0].Lease, prefix)))
	stopCounts()
	for _, answer := range answers {
		if answer.Err == nil {
			w.hasSucceeded.Store(true)
		}
	}
	failure = w.stopIfWorkersFault(failure)
	for _, item := range given {
		storePendingSteps(w.aborted, dirs.In(), item.Lease, w.display.sayLost)
		answer, answered := answers[item.Lease.Key()]
		if succeeded := answered && answer.Err == nil; succeeded {
			dropUnendedSteps(w.aborted, dirs.In(), item.Lease, w.display.sayLost)
		}
		if err := count(item.Lease, answer.Counts); err != nil {
			uncounted := fmt.Errorf("a count of %s was not stored: %w", item.Lease.Key(), err)
			// Sums and budgets would miss the cost of a done item.
			if answered && answer.Err == nil {
				_, _ = fmt.Fprintf(item.Lease.Stderr(), "raftboard: the result of %s was %s\n", item.Lease.Key(), answer.Result) // a log takes everything
				answer = job.Answer{Park: true, Err: uncounted}
			} else {
				w.display.sayLost("warning: " + uncounted.Error())
			}
		}
		if answer.Draft != nil {
			files := w.filesInBatch(dirs, item.Lease)
			item.Err = files.keep(client.Done{Draft: answer.Draft}, files.unfit(answer.Err))
			continue
		}
		err := failure // the error of the command as a whole, which stays unless the command has answered this item
		switch {
		case answer.Park:
			err = client.Permanent(answer.Err)
		case answer.RetryAfter > 0:
			err = client.RetryAfter(answer.RetryAfter, answer.Err)
		case answered:
			err = w.stopIfWorkersFault(answer.Err)
		}
		if answer.PauseWorker > 0 && !answer.Park {
			err = client.PauseWorker(answer.PauseWorker, err)
		}
		item.Done.Result, item.Err = answer.Result, w.explain(item.Lease, err)
	}
}

// count reports the counts in a command's answer, such as tokens. It sends them one by one, so that a bad count does not lose the
// others. An object among them is no count: a provider's report of usage has such objects, which only break its totals down.
func count(lease *client.Lease, counts json.RawMessage) (err error) {
	var totals map[string]any
	if counts != nil && json.Unmarshal(counts, &totals) != nil {
		return errors.New(`"counts" must be an object such as {"tokens":52}`)
	}
	for name, total := range totals {
		switch n := total.(type) {
		case nil, map[string]any:
		case float64:
			err = cmp.Or(lease.Progress("", map[string]float64{name: n}), err)
		default:
			err = fmt.Errorf("%.40q is not a number", name)
		}
	}
	return err
}

// batchContext ends when the command of a batch must be stopped: on an abort, or once none of its items needs it any more.
func (w *workRun) batchContext(leases []*client.Lease) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancelCause(context.Background())
	go func() {
		// Wait for one item after the other to stop needing the command. After the last one, stop the command.
		var cause error
		for _, lease := range leases {
			const noTimeLimit = 0 // runBatch enforces the limit for the whole batch
			needed, release := commandContext(lease.Context(), w.aborted, lease, noTimeLimit)
			select {
			case <-needed.Done():
				cause = context.Cause(needed)
			case <-w.aborted.Done():
				stop(client.ErrAborted)
			case <-ctx.Done():
			}
			release()
			if ctx.Err() != nil {
				return
			}
		}
		stop(cause)
	}()
	return ctx, func() { stop(nil) }
}

func (w *workRun) writeItem(ctx context.Context, to *bytes.Buffer, dirs *job.Dirs, lease *client.Lease) error {
	input, err := w.inputOf(ctx, lease)
	if err != nil {
		return err
	}
	w.display.begin(lease, input)
	w.filesOf(dirs, lease).warnOfInputs()
	line := itemLine{Key: lease.Key(), Attempt: lease.Attempt(), Lease: handleOf(lease).String(),
		InputWarnings: inputWarnings(lease), InputGaps: lease.InputNotes().GetGaps(), TraceParent: lease.Trace().Parent, TraceState: lease.Trace().State,
		Note: lease.Retried().GetNote(), EarlierResult: lease.Retried().GetResultRef(), EarlierInput: lease.Retried().GetInputRef()}
	if len(input) > 0 {
		line.Value = input
	}
	for _, need := range lease.Needs() {
		line.Needs = append(line.Needs, needField{need.GetKey(), need.GetResultRef()})
	}
	if lease.HasAttachments() {
		files := w.filesInBatch(dirs, lease)
		if _, err := os.Stat(files.out); err == nil {
			line.InDir, line.OutDir = files.in, files.out
		}
	}
	encoder := json.NewEncoder(to)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(line)
}
