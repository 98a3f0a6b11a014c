package work

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// childEnv is the environment of a command that works under a lease. The item's prerequisites go into a file, because 1,024
// of them can exceed the 128 KiB that Linux allows a variable. cleanUp removes that file.
//
// requireFinish says that the command must complete the item itself. releaseParks says that a release by the command counts
// against the limit on attempts, and so may park the item.
func (a *app) childEnv(held *client.Lease, dirs *job.Dirs, requireFinish, releaseParks bool) (env []string, cleanUp func(), err error) {
	needs, cleanUp := os.DevNull, func() {}
	if len(held.Needs()) > 0 {
		if needs, err = writeNeeds(held.Needs()); err != nil {
			return nil, nil, fmt.Errorf("writing the list of prerequisites (%s says where): %w", hint.Local.Choose("TMPDIR", "TMP"), err)
		}
		cleanUp = func() { _ = os.Remove(needs) } // the command may have removed it
	}
	handle := handleOf(held)
	env = append(a.jobEnv(held.Context()), "RAFTBOARD_LOOP="+handle.Loop, "RAFTBOARD_KEY="+held.Key(), "RAFTBOARD_LEASE="+handle.String(),
		fmt.Sprintf("RAFTBOARD_GENERATION=%d", held.Generation()), fmt.Sprintf("RAFTBOARD_ATTEMPT=%d", held.Attempt()),
		fmt.Sprintf("RAFTBOARD_DEPTH=%d", held.Depth()), "RAFTBOARD_NEEDS_FILE="+needs, fmt.Sprint("RAFTBOARD_REQUIRE_FINISH=", requireFinish),
		"RAFTBOARD_TAKES_COMPLETION=true", // see job.LeaveCompletion; a job's Python client may be newer than its worker
		endsJobVariable+"="+handle.String(),
		// These are set even when empty. This process may itself be a job of an outer worker, and has then inherited that job's values.
		"RAFTBOARD_BATCH_ITEM=", "RAFTBOARD_NOTE="+strings.ReplaceAll(held.Retried().GetNote(), "\x00", ""), "RAFTBOARD_EARLIER_RESULT="+held.Retried().GetResultRef(),
		"RAFTBOARD_EARLIER_INPUT="+held.Retried().GetInputRef(), warningsEnv(held), fmt.Sprint(cli.ReleaseParksVariable, "=", releaseParks))
	return slices.Concat(env, dirs.Env(), traceEnv(held.Trace())), cleanUp, nil
}

// The variables from which OpenTelemetry's libraries and raftboard post take a trace context.
const traceParentVariable, traceStateVariable = "TRACEPARENT", "TRACESTATE"

func traceEnv(t client.Trace) (env []string) {
	if t.Parent != "" {
		env = append(env, traceParentVariable+"="+t.Parent)
	}
	if t.State != "" {
		env = append(env, traceStateVariable+"="+t.State)
	}
	return env
}

// without removes variables from an environment. It ignores the case of their names, as Windows does.
func without(env []string, names ...string) []string {
	return slices.DeleteFunc(env, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(names, strings.ToUpper(name))
	})
}

// batchEnv is the environment of a command that works on a batch. It empties the variables that describe one item, because
// inherited ones would belong to the item of an outer worker. Items differ in their depth, which is how many triggers in a
// row led to them. The batch gets the lowest depth.
func (a *app) batchEnv(ctx context.Context, leases []*client.Lease) []string {
	shallowest := slices.MinFunc(leases, func(a, b *client.Lease) int { return a.Depth() - b.Depth() })
	return append(a.jobEnv(ctx), "RAFTBOARD_LOOP="+shallowest.Loop().ID(), "RAFTBOARD_KEY=", "RAFTBOARD_LEASE=",
		fmt.Sprintf("RAFTBOARD_DEPTH=%d", shallowest.Depth()), "RAFTBOARD_BATCH_ITEM="+shallowest.Key(),
		batchVariable+"="+listAttempts(leases), slotEnv(leases[0]),
		"RAFTBOARD_GENERATION=", "RAFTBOARD_ATTEMPT=", "RAFTBOARD_NEEDS_FILE="+os.DevNull, "RAFTBOARD_REQUIRE_FINISH=false",
		"RAFTBOARD_NOTE=", "RAFTBOARD_EARLIER_RESULT=", "RAFTBOARD_EARLIER_INPUT=", warningsVariable+"=", cli.ReleaseParksVariable+"=false")
}

// jobEnv is the part of the environment that single items and batches share. It keeps Python from buffering output, which a
// stopped job would lose. If the user has set PYTHONUNBUFFERED, that value comes later in the list, and wins. jobEnv also
// empties the variables of a step and of a work tree, because inherited ones would belong to the job of an outer worker.
// Likewise, an inherited trace context is that of the worker, and not of the item.
func (a *app) jobEnv(ctx context.Context) []string {
	inherited := without(a.remote.ConnectionEnv(ctx), traceParentVariable, traceStateVariable)
	return slices.Concat([]string{"PYTHONUNBUFFERED=1", strictEnv}, inherited, []string{steps.StepVariable + "=", treeCheckVariable + "="})
}

// slotVariable tells a command which of the worker's parallel jobs it is, counted from 0.
const slotVariable = "RAFTBOARD_SLOT"

func hiddenEnv(hidden client.Hidden) string { return transfer.HiddenVariable + "=" + string(hidden) }

func slotEnv(held *client.Lease) string { return slotVariable + "=" + strconv.Itoa(held.Slot()) }

func writeNeeds(needs []*boardpb.Need) (path string, err error) {
	var lines []byte
	for _, need := range needs {
		lines = fmt.Appendf(lines, "%s\t%s\n", need.GetKey(), need.GetResultRef())
	}
	file, err := os.CreateTemp("", "raftboard-needs-")
	if err != nil {
		return "", err
	}
	_, err = file.Write(lines)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return cli.FromRoot(file.Name()), nil
}
