package work

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/land"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/advice"
)

const (
	// workLease is the default --ttl. It lasts as long as several elections, and still frees the items of a killed worker soon.
	workLease = 15 * time.Second
	// maxJobs catches a slip of the finger before it exhausts the machine's processes.
	maxJobs = 1024
)

func (a *app) workerCommand() *cobra.Command {
	var opts client.WorkOptions
	var runner job.Runner
	var output outputFlags
	var batch int
	var git land.Options
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "work PATTERN -- CMD…", Short: "Run a command for each item of a queue",
		Long: `CMD reads the item on stdin: a JSON string as plain text, anything else as a line of JSON. If CMD
exits with 0, its stdout is the result. Otherwise the item is retried, and after its last attempt it
is parked: set aside until "raftboard retry". If CMD runs
"raftboard release --retry-after 30s", the item comes back later without using an attempt. With
--pause-worker instead, this worker rests and the others take over.
CMD and its children are stopped if the item is cancelled, or if --time-limit is over. While no node
renews its lease, CMD is suspended for up to 5m. It goes on if the item is still this worker's.

An object, an array or a plain value such as 42 is stored as JSON, and other output as text, without
its final newline. Output such as 3.10 or "To be" could be either, so it needs --text or --json. Output
that is unclear, too large or binary parks its item, and stays on this machine. Once a flag or a
higher limit lets it in, a retry stores it without running CMD again.

With -I {}, each argument {} becomes the item's text, and stdin is empty. To build a longer argument,
use a shell, and keep {} out of its script:
  raftboard work 'claims/*' -I {} -- sh -c 'convert "$1" "$1.png"' sh {}
An input that begins with - parks its item, unless CMD has -- before {}.

A terminal shows a repeated failure once, and then its count. -v shows every attempt.

With --retry-for D, a failed item is tried again after pauses that double from 1s to 5m. It is
parked once it has used its attempts and its pauses add up to D. If CMD knows that its item is bad,
it runs "raftboard fail --park". Crashes and failed checks get no extra tries. With this flag, exit
status 127 (command not found) stops a worker that has never succeeded, and uses no attempt.

The end of what CMD prints goes to the board, where "raftboard logs KEY" shows it. CMD can say how
far it is with "raftboard progress", and read its prerequisites' results with "raftboard needs".
With "raftboard step --wait-for" or "--sleep" it gives up its slot until other items have ended or the
time is over, and then runs again from the top. That uses no attempt, and none of --time-limit.

CMD finds the item's files in $RAFTBOARD_IN, and those of its prerequisites' results below needs/KEY
there. What it leaves in $RAFTBOARD_OUT is attached to the result. Files that cannot be stored stay
on this machine, and a later attempt stores them without running CMD again. While the store is down,
that uses no attempt. Hidden files there, such as .env, park the item until --hidden includes or
skips them. Except with --git, --time-limit includes the transfers.

To start one coding agent for each item, run:
  raftboard work 'claims/*' --require-finish -- claude -p
The agent reads a prompt with the item, and must complete it with bb_finish. Its output is
only logged, and an exit without a completion fails the attempt. The item of a trigger only reports
an event, so say with --instruction what the agent should do about it.

With --git BRANCH, started in a clone, CMD runs in a new work tree at the branch's tip. The worker
commits what CMD changed, runs --check on the newest tip, and completes the item and merges in one
step. After a conflict or a failed check, the next attempt goes on with that work, and finds the
conflicting files in RAFTBOARD_CONFLICTS. Work that does not land is saved; "raftboard why" says where.
One item is checked at a time, unless you allow more with --parallel-checks.

With --scope, CMD gets a token of its own, which ends with its lease. It reaches the item's group,
such as jobs/acme/** for 'jobs/*/**', and the patterns of --scope. That confines a model's tools, but
is no sandbox: CMD can still read the worker's files.

With --batch N, CMD runs once for up to N items. It reads a line of JSON for each, with "key", "value"
and "attempt", and prints {"key":…,"result":…} or {"key":…,"error":"…"} for each, in any order. An
error may add "park":true, "retry_after":"30s" or "pause_worker":"30s". Any answer may add what its
item has used, as in "counts":{"tokens":52}.
If CMD crashes or --time-limit is over, the answers that it has printed count and the other items
fail. On a later attempt, an item runs alone.
The line of an item with files has "in_dir" and "out_dir". To attach files to any other item, make
the directory $RAFTBOARD_OUT/LEASE, where LEASE is the "lease" of its line, or its last 255 characters if
it is longer.

The first Ctrl-C or SIGTERM lets running commands finish. The second, or --drain-timeout, stops them
and releases their items. With --until-empty, work exits with 0 when all items are done or cancelled,
and with 4 when only parked and stuck items remain. It stays while the queue is open or a job waits.

raftboard commands inside CMD use the same nodes, board, name and lease. CMD also gets these
variables, except that with --batch the facts about an item are in its line:
  RAFTBOARD_KEY, RAFTBOARD_ATTEMPT       the item's key, and the number of this attempt
  RAFTBOARD_AS, RAFTBOARD_SLOT           the worker's name, and which of its --jobs this is, from 0
  RAFTBOARD_LOOP, RAFTBOARD_GENERATION   the session that holds the lease, and the grant's number
  RAFTBOARD_URL, RAFTBOARD_LEASE         the nodes' URLs and the lease's handle, for HTTP calls
  RAFTBOARD_NODES_FILE                   a file from which clients read the nodes' addresses
  RAFTBOARD_NEEDS_FILE                   a file of prerequisites: key, tab, result's reference
  RAFTBOARD_IN, RAFTBOARD_OUT            the directories of this attempt's files, in TMPDIR
  RAFTBOARD_DEPTH                        how many triggers in a row led to the item
  RAFTBOARD_INPUT_WARNINGS               a line for each problem with the job's inputs
  RAFTBOARD_NOTE                         the note of whoever retried the item
  RAFTBOARD_EARLIER_RESULT               the reference of the result that the retry sent back
  RAFTBOARD_EARLIER_INPUT                the reference of that result's input, if it was edited
  TRACEPARENT, TRACESTATE                the trace context of whoever posted the item, if any`,
		Example: `raftboard post claims/greet hello --text
raftboard work 'claims/*' -j 4 --until-empty -- tr a-z A-Z
raftboard post claims/echo hello --text
raftboard work 'claims/*' --batch 32 --until-empty -- sed 's/"value":/"result":/'`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			switch {
			case c.ArgsLenAtDash() > 1 && git.Check+git.Setup != "":
				return exitcode.Usagef("--check 'make test'", "%q is left over; put PATTERN, --check and --setup in quotes", args[1])
			case c.ArgsLenAtDash() != 1 || len(args) < 2:
				return a.refuseShape(c)
			case opts.Concurrency < 1 || opts.Concurrency > maxJobs:
				return exitcode.Usagef("-j 4; start several workers for more", "--jobs %d is not between 1 and %d", opts.Concurrency, maxJobs)
			case c.Flags().Changed("retry-after") && (opts.RetryAfter <= 0 || opts.RetryAfter > state.MaxLeaseMs*time.Millisecond):
				return exitcode.Usagef("--retry-after 1ms retries at once", "--retry-after %v is not between 1ms and 24h", opts.RetryAfter)
			case c.Flags().Changed("drain-timeout") && opts.DrainTimeout <= 0:
				return exitcode.Usagef("--drain-timeout 20s, or leave it out for no limit", "--drain-timeout %v must be above zero", opts.DrainTimeout)
			case opts.Duration < time.Second: // such a lease would be lost again and again
				return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("--ttl %v is too short to be renewed; the minimum is 1s", opts.Duration), "--ttl 15s")
			}
			if err := checkRetryFor(c.Flags(), opts); err != nil {
				return err
			}
			if err := checkGitFlags(c.Flags(), git); err != nil {
				return err
			}
			if err := checkScopeFlags(c.Flags()); err != nil {
				return err
			}
			if c.Flags().Changed("batch") {
				if err := checkBatch(batch, &runner); err != nil {
					return err
				}
			}
			if !c.Flags().Changed("prompt") {
				runner.Prompt = runner.RequireFinish && (isAgentHost(args[1]) || runner.Instruction != "")
			}
			switch {
			case runner.Prompt && !runner.RequireFinish:
				return exitcode.Usagef("add --require-finish", "--prompt needs --require-finish, because the prompt tells the agent to complete its item itself")
			case runner.Instruction != "" && !runner.Prompt:
				return exitcode.Usagef("give --require-finish, and leave --prompt on", "--instruction is a part of an agent's prompt")
			}
			if err := output.check(c.Flags(), runner.RequireFinish); err != nil {
				return err
			}
			// These options are for agents. The board slows the worker down if it fails several items in a row. And each
			// item gets a loop (a session on the board) of its own, so that the locks that its job leaves behind end with
			// it. Under --git, each item gets its own loop whatever the command is.
			opts.Loop.Process = client.ThisProcess()
			opts.Loop.Process.BacksOffAlone = runner.RequireFinish
			opts.LoopPerItem = runner.RequireFinish || isAgentHost(args[1]) || git.Name != ""
			if err := checkTimeLimit(c.Flags(), opts.TimeLimit); err != nil {
				return err
			}
			opts.Pattern = cli.AsPattern(args[0])
			line := a.commandLineOf(c, opts.Pattern, args[1:])
			path, err := line.check()
			if err != nil {
				return err
			}
			if git.Name != "" { // the command runs in another directory, so its path must be absolute
				path = cli.FromRoot(path)
			}
			runner.Argv = append([]string{path}, args[2:]...)
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			// This read also makes the worker fail at its start if the cluster does not answer. Later on, the worker waits
			// out an outage.
			described, err := a.remote.Describe(ctx)
			if err != nil && exitcode.From(err) != exitcode.NotFound { // the first write may create the board
				return err
			}
			// The board will refuse a bare name that no namespace declares. The hint of that refusal corrects the whole
			// line, so no warning is needed then.
			if !advice.IsBareName(opts.Pattern) || isDeclared(described.GetHead().GetSettings(), opts.Pattern) {
				line.warnOfDoubts()
			}
			switch isGiven := c.Flags().Changed("max-attempts"); {
			case !isGiven && git.Name != "": // the branch needs the default before the worker starts
				opts.MaxAttempts = advice.AttemptLimit(opts.Pattern, described.GetHead().GetSettings())
			case isGiven && opts.MaxAttempts == 0 && opts.RetryFor == 0:
				opts.MaxAttempts = boardpb.NoAttemptLimit
			}
			return a.work(ctx, b, opts, batch, git, &runner, output, line)
		}})
	c.SetFlagErrorFunc(a.explainFlagError)
	declareReplace(c.Flags())
	c.Flags().IntVarP(&opts.Concurrency, "jobs", "j", 1, "run this many commands at once")
	c.Flags().IntVar(&batch, "batch", 0, "give each command up to this many items as JSON Lines (default: one item, as it is)")
	c.Flags().BoolVar(&opts.UntilEmpty, "until-empty", false, "exit once no item can still succeed and the queue is not open (default: wait for more)")
	c.Flags().Uint32Var(&opts.MaxAttempts, "max-attempts", 0,
		"park an item after this many attempts; 0 leaves that to the namespace (default: the namespace's max_attempts, or 3)")
	c.Flags().DurationVar(&opts.RetryFor, "retry-for", 0,
		"keep retrying a failed item until its pauses add up to this time (default: only --max-attempts counts)")
	c.Flags().DurationVar(&opts.RetryAfter, "retry-after", 0, "wait this long before retrying a failed item (default: 1s, doubling up to 5m)")
	c.Flags().DurationVar(&opts.Duration, "ttl", workLease, "how long a lease outlasts its last renewal; a crashed machine's items return after it")
	declareTimeLimit(c.Flags(), &opts.TimeLimit)
	c.Flags().DurationVar(&opts.DrainTimeout, "drain-timeout", 0,
		"stop the commands and give their items back this long after Ctrl-C or SIGTERM (default: let them finish)")
	acceptStrict(c.Flags())
	c.Flags().BoolVar(&opts.NoLogs, "no-logs", false, noLogsUsage)
	c.Flags().BoolVar(&runner.KeepFailed, "keep-failed", false, keepFailedUsage)
	declareHiddenOutput(c.Flags(), &runner.Hidden)
	output.declare(c.Flags())
	c.Flags().BoolVar(&runner.RequireFinish, "require-finish", false, requireFinishUsage)
	c.Flags().BoolVar(&runner.Prompt, "prompt", false,
		"with --require-finish, put a prompt with the item on stdin (default: if CMD is claude, codex, gemini or opencode)")
	c.Flags().StringVar(&runner.Instruction, "instruction", "", "with --require-finish, put this `text` into each item's prompt; it implies --prompt")
	declareScope(c.Flags(), &opts.Scope)
	declareGitFlags(c.Flags(), &git)
	return c
}
