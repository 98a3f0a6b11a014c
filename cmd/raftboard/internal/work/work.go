package work

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

type app struct {
	g         *cli.Globals
	console   *cli.Console
	remote    *cli.Remote
	completer cli.Completer
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, completer: cli.Completer{Remote: remote}}
	return []*cobra.Command{a.workerCommand(), a.claimCommand(), a.heartbeatCommand(), a.releaseCommand(),
		a.completeCommand(), a.failCommand(), remote.NotingNested(a.claimsCommand()),
		a.loopCommand(), a.runCommand(), a.progressCommand(), a.emitCommand(), a.stepCommand(), a.stepsCommand(), a.landingCommand(),
		a.waitsCommand(), a.answerCommand(), a.treeChangesCommand()}
}

// claimFlags are shared by claim and run.
type claimFlags struct {
	next     string
	ttl      time.Duration
	ttlSet   bool
	takeover bool
	after    uint64
	wait     time.Duration

	maxAttempts uint32
	timeLimit   time.Duration
}

func (f *claimFlags) declareWait(flags *pflag.FlagSet) {
	flags.DurationVar(&f.wait, "wait", 0, "wait in line for the key or an item, up to 10m or forever (default: do not wait)")
}

func (f *claimFlags) declareLimits(flags *pflag.FlagSet) {
	declareTimeLimit(flags, &f.timeLimit)
	flags.Uint32Var(&f.maxAttempts, "max-attempts", 0,
		"park the item once this many attempts have not completed it (default: the namespace's limit, or else 3 failures)")
}

func (a *app) claimCommand() *cobra.Command {
	var f claimFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "claim KEY… | claim --next PATTERN", Short: "Take a lease on a key, or on the next item of a queue",
		Long: `A lease is the exclusive right to a key for a limited time. It belongs to a loop, which is one
process's session on the board. Its generation rises with each grant, so the board can refuse an
earlier holder. Without --loop, claim opens a loop and prints its id: pass that as --loop to
heartbeat, complete, fail, release and set.

Several keys are claimed all or none. claim exits with 4 if a key is held, done or not ready, and
with 124 if there is nothing to claim or --wait runs out.`,
		Example: `raftboard claim claims/deploy --ttl 30s --wait 5m
raftboard post claims/review '"check the API"'
raftboard claim --next 'claims/*'`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			f.ttlSet = c.Flags().Changed("ttl")
			if (len(args) > 0) == (f.next != "") {
				return exitcode.Usagef(a.console.Hint("{claim KEY}, or {claim-next 'claims/*'}"),
					"claim needs either KEYs or --next PATTERN")
			}
			if err := checkTimeLimit(c.Flags(), f.timeLimit); err != nil {
				return err
			}
			return a.claim(ctx, args, f)
		}})
	c.Flags().StringVar(&f.next, "next", "", "claim the next ready item of this pattern: by priority, then in queue order")
	c.Flags().DurationVar(&f.ttl, "ttl", 0, "how long the lease lasts unless it is renewed (default: the namespace's lease time)")
	c.Flags().BoolVar(&f.takeover, "takeover", false, "take the lease even if another loop of yours holds it")
	c.Flags().Uint64Var(&f.after, "after", 0, "with --next, skip the items up to this queue position")
	f.declareWait(c.Flags())
	f.declareLimits(c.Flags())
	c.ValidArgsFunction = a.completer.Claims
	return c
}

// claim takes the leases and prints them. Leases belong to a loop, which is a session on the board. Without --loop, claim
// opens a loop, and closes it again if the claim fails.
func (a *app) claim(ctx context.Context, keys []string, f claimFlags) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	c := &cli.Taker{Remote: a.remote, Board: b, HandsOver: true}
	switch {
	case a.g.Loop != "":
		c.Loop = b.AttachLoop(a.g.Loop)
	case f.ttlSet:
		c.TTL = cli.LoopTTL(f.ttl)
	default:
		// Without --ttl, the namespace decides how long the lease lasts, and the loop's TTL must suit that.
		leaseTime := func() time.Duration { return a.defaultLease(ctx, cli.First(keys), cli.AsPattern(f.next)) }
		if err := c.SizeLoop(ctx, f.wait, leaseTime); err != nil {
			return err
		}
	}
	r, err := a.take(ctx, c, keys, f)
	if err != nil {
		c.Close(ctx)
		return err
	}
	a.g.Loop = c.Loop.ID()
	r.Loop = a.g.Loop
	// The hints below are deferred so that they are printed after the result.
	if !a.console.Out.Machine() {
		defer a.console.Suggest("to finish: {complete $key --loop $loop}\nto save partial work: {append YOUR_KEY TEXT --text --for-claim $key --loop $loop}",
			cmp.Or(cli.First(keys), r.GetKey()), r.Loop)
	}
	if len(keys) > 1 {
		var all []string
		for _, one := range r.GetResults() {
			one.Loop = a.g.Loop
			a.mentionUnposted(one)
			defer a.mentionFiles(ctx, b, one)
			all = append(all, claimedText(one))
		}
		return a.console.PrintResult(r, strings.Join(all, "\n"))
	}
	a.mentionUnposted(r)
	defer a.mentionFiles(ctx, b, r)
	return a.console.PrintResult(r, claimedText(r))
}

// mentionUnposted points out a claimed key without an item. It may be meant as a lock, or be a typing error.
func (a *app) mentionUnposted(grant *boardpb.Result) {
	hasNoItem := grant.GetVersion() == 0 && !grant.GetValueGone()
	if hasNoItem && !grant.GetRenewed() && !a.console.Out.Machine() {
		a.console.Warn("note: %s was never posted, or was removed; the claim works as a lock", grant.GetKey())
	}
}

// mentionFiles says how to fetch the files of a claimed item, and those of its prerequisites.
func (a *app) mentionFiles(ctx context.Context, b *client.Board, grant *boardpb.Result) {
	if !grant.GetHasAttachments() || a.g.Quiet || a.console.Out.Machine() {
		return
	}
	for query := (&wirepb.AttachmentsQuery{Item: grant.Key}); ; {
		answer, _, err := b.Attachments(ctx, query, client.ReadOptions{})
		if err != nil {
			a.console.Warn("warning: the files of %s could not be listed: %v", grant.Key, err)
		}
		for _, row := range answer.GetRows() {
			if row.Withheld {
				a.console.Warn("warning: your token does not reach the files of %s", row.Prerequisite)
			} else {
				a.console.Suggest("to fetch $files: {get $ref --download .}", transfer.Text(row.Attachments), row.Ref)
			}
		}
		query.After = answer.GetNext()
		if query.After == "" {
			return
		}
	}
}

// previousText lists the earlier holders of a granted item, with their partial work.
func previousText(r *boardpb.Result) (text string) {
	for _, p := range r.GetPrevious() {
		cause := exitcode.EnumWord(p.GetEndedBy().String(), "ENDED_BY_")
		if name := leaseinfo.Suspension(p); name != "" {
			cause = fmt.Sprintf("the wait %q", name)
		}
		text += fmt.Sprintf("\nbefore: %s, generation %d, ended by %s", p.GetOwner(), p.GetGeneration(), cause)
		if refs := p.GetPartialRefs(); len(refs) > 0 {
			text += "\n  partial work: " + strings.Join(refs, " ")
		}
		if ref := p.GetInputRef(); ref != "" {
			text += "\n  it had another input: " + ref
		}
		if refs := p.GetOutdatedRefs(); len(refs) > 0 {
			text += "\n  work on that input: " + strings.Join(refs, " ")
		}
		if n := p.GetPartialOmitted(); n > 0 {
			text += fmt.Sprintf(" (%d more not listed)", n)
		}
	}
	return text
}

func claimedText(r *boardpb.Result) string {
	text := fmt.Sprintf("claimed %s  generation %d  ttl %s  loop %s", r.GetKey(), r.GetGeneration(),
		render.Duration(r.GetDurationMs()), r.GetLoop())
	if r.GetRenewed() {
		text += "  renewed"
	}
	text += steeredText(r) + previousText(r)
	for _, warning := range marktext.InputWarnings(r.GetInputNotes()) {
		text += "\nwarning: " + warning
	}
	for _, need := range r.GetNeeds() {
		text += "\nneeds: " + need.GetKey()
		switch {
		case need.GetPurged():
			text += ", purged"
		case need.GetResultRef() == "":
			text += ", no result"
		default:
			text += ", result " + need.GetResultRef()
		}
	}
	if version := r.GetPostedVersion(); version > 0 {
		text += fmt.Sprintf("\ninput: %s@%d; the value below has replaced it", r.GetKey(), version)
	}
	if len(r.GetValue()) > 0 {
		text += "\n" + cli.OneLine(r.GetValue())
	}
	return text
}

func (a *app) heartbeatCommand() *cobra.Command {
	var lease cli.LeaseFlags
	var every time.Duration
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "heartbeat KEY", Short: "Renew a lease, and the loop that holds it",
		Example: `LOOP=$(raftboard claim claims/index -o 'template={{.loop}}')
raftboard heartbeat claims/index --loop $LOOP --extend 5m`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if every < 0 || c.Flags().Changed("every") && every == 0 {
				return exitcode.Usagef("--every 10s", "--every %v must be above zero", every)
			}
			op := &boardpb.Heartbeat{Key: args[0], Generation: lease.Of(args[0]), ExtendMs: cli.GivenMs(c.Flags(), "extend")}
			return a.heartbeat(ctx, op, every)
		}})
	lease.Declare(c.Flags())
	c.Flags().Duration("extend", 0, "renew the lease for this long (default: its own duration)")
	c.Flags().DurationVar(&every, "every", 0, "keep renewing at this interval until interrupted or refused (default: renew once)")
	c.ValidArgsFunction = a.completer.Claims
	return c
}

func (a *app) heartbeat(ctx context.Context, op *boardpb.Heartbeat, every time.Duration) error {
	if err := a.remote.FillGenerations(ctx, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: op}}); err != nil {
		return err
	}
	for {
		r, err := a.remote.ApplyInLoop(ctx, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: op}})
		if err != nil {
			return err
		}
		text := fmt.Sprintf("renewed %s  generation %d  left %s", op.GetKey(), r.GetGeneration(),
			render.Duration(r.GetExpiresInMs()))
		if err := a.console.PrintResult(r, text); err != nil || every == 0 {
			return err
		}
		if err := concurrent.Sleep(ctx, every); err != nil {
			return err
		}
	}
}

func (a *app) releaseCommand() *cobra.Command {
	var lease cli.LeaseFlags
	var force bool
	var reason string
	var retryAfter, pause, atMost time.Duration
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "release KEY", Short: "Give a claimed item back unfinished",
		Long: `--retry-after postpones the item. --pause-worker leaves it to other workers while this one rests,
which is the answer to a provider's 429; without a worker, it postpones the item. Neither uses an
attempt. Both take a duration, or the seconds or the date of HTTP's header Retry-After.
Inside a command of work or run, KEY defaults to the command's item.

After --force, the board refuses whatever the old holder still sends. With --gen, --force frees the
lease only if it still has that generation.`,
		Example: `LOOP=$(raftboard claim claims/lint -o 'template={{.loop}}')
raftboard release claims/lint --loop $LOOP`,
		Args: cli.KeyOrOwnItem,
		Run: func(ctx context.Context, args []string) error {
			key := cli.KeyOf(args)
			postpones := c.Flags().Changed("retry-after")
			pauses := c.Flags().Changed("pause-worker")
			// A delay of 0 would count as none, so each flag that was given gets a small delay at least.
			if postpones {
				retryAfter = cmp.Or(retryAfter, time.Millisecond)
			}
			if pauses {
				pause = cmp.Or(pause, time.Second)
			}
			if atMost != 0 {
				retryAfter, pause = min(retryAfter, atMost), min(pause, atMost)
			}
			switch {
			case (postpones || pauses) && force:
				return exitcode.Usagef("leave out one of them", "--force excludes --retry-after and --pause-worker")
			case min(retryAfter, pause) < 0 || max(retryAfter, pause) > client.MaxRetryAfter:
				return exitcode.Usagef("--retry-after 30s", "--retry-after, --pause-worker and --at-most take a time between 0 and 24h")
			case force:
				op := &boardpb.ForceRelease{Key: key, Reason: a.g.Mask(reason), IfGeneration: lease.Given()}
				return a.lease(ctx, "released by force", key, &boardpb.Command{Op: &boardpb.Command_ForceRelease{ForceRelease: op}})
			}
			op := &boardpb.Release{Key: key, Generation: lease.Of(key), RetryAfterMs: retryAfter.Milliseconds(),
				PauseWorkerMs: pause.Milliseconds(), Reason: a.g.Mask(reason)}
			did := "released"
			if postpones || pauses {
				did = "postponed"
			}
			return a.lease(ctx, did, key, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
		}})
	lease.Declare(c.Flags())
	cli.DelayVar(c.Flags(), &retryAfter, "retry-after", "keep the item from being claimed for this long, and do not count the attempt")
	cli.DelayVar(c.Flags(), &pause, "pause-worker", "give this worker no item for this long, where 0 means 1s, and do not count the attempt")
	c.Flags().DurationVar(&atMost, "at-most", 0, "shorten --retry-after and --pause-worker to this time, whatever a provider asks for")
	c.Flags().BoolVar(&force, "force", false, "free the lease whoever holds it; needs the operator role")
	c.Flags().StringVar(&reason, "reason", "", "say why the item goes back; the first 512 bytes are kept")
	c.ValidArgsFunction = a.completer.Claims
	return c
}

func (a *app) completeCommand() *cobra.Command {
	var lease cli.LeaseFlags
	var result, resultsKey string
	var text bool
	var cites []string
	var attach transfer.Attach
	c := cli.Leaf(cli.Verb{Use: "complete KEY", Short: "Finish a claimed item and store its result",
		Long: `Nobody can claim a finished item until it is retried. Inside a command of work or run, KEY
defaults to the command's item. Its result then also gets the files in $RAFTBOARD_OUT. If the store
stays unavailable, complete postpones that item and fails. Files that can never fit park it,
and so do hidden ones, unless --hidden of this command or of the worker settles them.`,
		Example: `LOOP=$(raftboard claim claims/test -o 'template={{.loop}}')
raftboard complete claims/test --loop $LOOP --result '{"ok":true}'`,
		Args: cli.KeyOrOwnItem,
		Run: func(ctx context.Context, args []string) error {
			key := cli.KeyOf(args)
			op := &boardpb.Complete{Key: key, Generation: lease.Of(key), ResultsKey: resultsKey, Cites: cites}
			if a.isJobOf(key) {
				a.console.In.Allow(job.LongestOutput) // the worker keeps a result that is too large
			}
			if result != "" {
				v := cli.ValueFlags{Text: text, Field: "result", Flag: "--result"}
				raw, err := v.Read(a.console.In, []string{result})
				if err != nil {
					return err
				}
				op.Result = raw
			}
			return a.complete(ctx, op, attach)
		}})
	lease.Declare(c.Flags())
	transfer.AttachFlag(c.Flags(), &attach)
	cli.CiteFlag(c.Flags(), &cites)
	c.Flags().StringVar(&result, "result", "", "store this result: JSON, @FILE, or - for standard input")
	c.Flags().StringVar(&resultsKey, "results-key", "", "store the result under this key of yours (default: the item's key)")
	c.Flags().BoolVar(&text, "text", false, "store the result as one JSON string")
	cli.FromEnv(c.Flags(), "text")
	c.ValidArgsFunction = a.completer.Claims
	return c
}

func (a *app) failCommand() *cobra.Command {
	var lease cli.LeaseFlags
	var reason string
	var retryAfter time.Duration
	var park bool
	c := cli.Leaf(cli.Verb{Use: "fail KEY", Short: "Give a claimed item back as failed, to retry later or to park",
		Long: `The attempt counts; "raftboard release --retry-after" postpones an item without using one.
--retry-after also takes the seconds or the date of HTTP's header Retry-After.
Inside a command of work or run, KEY defaults to the command's item.`,
		Example: `LOOP=$(raftboard claim claims/fetch -o 'template={{.loop}}')
raftboard fail claims/fetch --loop $LOOP --reason "timeout" --retry-after 5m`,
		Args: cli.KeyOrOwnItem,
		Run: func(ctx context.Context, args []string) error {
			key := cli.KeyOf(args)
			did := "failed"
			if park {
				if retryAfter != 0 {
					return exitcode.Usagef("leave out one of them", "--park and --retry-after exclude each other")
				}
				did = "parked"
			}
			return a.lease(ctx, did, key, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: key,
				Generation: lease.Of(key), Reason: a.g.Mask(reason), RetryAfterMs: retryAfter.Milliseconds(), Park: park}}})
		}})
	lease.Declare(c.Flags())
	c.Flags().StringVar(&reason, "reason", "", "tell whoever claims the item next why it failed; the first 512 bytes are kept")
	cli.DelayVar(c.Flags(), &retryAfter, "retry-after", "keep the item from being claimed for this long (default: it is ready at once)")
	c.Flags().BoolVar(&park, "park", false, "take the item out of the queue until it is retried")
	c.ValidArgsFunction = a.completer.Claims
	return c
}

// lease sends a command about one leased key and prints its answer. did is the verb for that line, such as "completed".
func (a *app) lease(ctx context.Context, did, key string, cmd *boardpb.Command) error {
	if err := a.remote.FillGenerations(ctx, cmd); err != nil {
		return err
	}
	send := a.remote.ApplyInLoop
	// A forced release does not come from the lease's holder, so it needs no loop.
	if cmd.GetForceRelease() != nil {
		send = a.remote.Apply
	}
	r, err := send(ctx, cmd)
	if err != nil {
		return err
	}
	if r.GetKey() == "" {
		r.Key = key
	}
	if cmd.GetRelease().GetPauseWorkerMs() > 0 && r.GetMessage() != "" {
		a.console.Warn("note: %s", r.GetMessage())
	}
	if cmd.GetComplete() != nil {
		a.console.WarnOfWrite(r)
	}
	// Under work --git, a completion is only an offer. It counts once the worker has merged the job's changes.
	if queuetext.Offered(r) {
		return a.console.PrintResult(r, "offered "+key+"; "+queuetext.AfterOffer)
	}
	text := fmt.Sprintf("%s %s  generation %d  rev %d", did, key, r.GetGeneration(), r.GetRev())
	if r.GetResultRef() != "" {
		text += "  result " + r.GetResultRef()
	}
	return a.console.PrintResult(r, text)
}
