package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/transfer"
)

// MaxWait is the longest that a claim may wait.
const MaxWait = 10 * time.Minute

// MaxNewsWait is the longest that any board lets a loop wait for news. It is 10 minutes unless the
// board's max_file_wait_ms says otherwise.
const MaxNewsWait = time.Hour

// heldTry bounds one try of a claim that waits: the node that is asked holds the call. After it
// the claim is sent again, perhaps to another node, and goes on where it was. That renews its loop
// too, which lives 30 s without.
const heldTry = 10 * time.Second

// WaitForNews waits until something concerns this loop: another loop changed a shared file that this
// one has not viewed since, at or under one of the paths if there are any; another member ended, of
// which a loop is told once; every member waits; or the board stops. The Result's Field says which:
// changed, own_ended, nobody_active, stopping; File.Numbers and File.Ended say more, and File.Text
// all of it in words. If nothing happens in time, or in as long as the board allows, the outcome is
// timeout. A wait of 0 is answered at once. It goes on across changes of the leader and lost connections.
func (l *Loop) WaitForNews(ctx context.Context, wait time.Duration, paths ...string) (*boardpb.Result, error) {
	return l.WaitForNewsAfter(ctx, 0, wait, paths...)
}

// WaitForNewsAfter is WaitForNews for more than files: kv:PATTERN and lease:PATTERN are
// keys and their leases, phase:PATTERN phases and desk:PATTERN desks that another loop changed behind a
// rev. File.Changed names ten of them at most, and File.More says that there are others. That rev is
// the one of an answer that showed the caller what there is, or of the last wait: then nothing is
// missed in between. With 0 only what comes counts.
func (l *Loop) WaitForNewsAfter(ctx context.Context, rev uint64, wait time.Duration, watch ...string) (*boardpb.Result, error) {
	wait = min(max(wait, 0), MaxNewsWait)
	return l.apply(ctx, &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: &boardpb.FileWait{Watch: watch, WaitMs: wait.Milliseconds(), AfterRev: rev}}})
}

// await sends a claim that stays on the board until what is in its way is gone, or a wait for news. Its identity is a
// key and not a seq: a seq that is open for minutes would hold back the floor of the loop, and
// with it the loop's other calls. With timed, the answer tells closely when a lease that it grants will end.
// inUse is for disown, if no answer comes.
func (l *Loop) await(ctx context.Context, cmd *boardpb.Command, timed bool, inUse func(grant) bool) (answer, error) {
	key, release := l.c.keyFor(ctx)
	cmd.Loop, cmd.IdempotencyKey = l.id, key
	l.b.address(ctx, cmd)
	until := time.Now().Add(waitOf(cmd))
	// Every answer earns a new deadline, because the grace of an election may stretch the wait.
	ask := func() (answer, error) {
		ctx, cancel := transfer.WithTimeout(ctx, max(time.Until(until), 0)+l.c.cfg.Timeout)
		defer cancel()
		return l.b.resubmit(ctx, cmd)
	}
	ans, err := ask()
	onBoard := err == nil
	for n := 0; err == nil && ans.result.Outcome == boardpb.Outcome_OUTCOME_PENDING; n++ {
		if time.Since(ans.sentAt) > time.Second {
			n = 0
		} else if l.c.rest(ctx, backoff(n, 50*time.Millisecond, time.Second)) != nil { // a node that is stopping holds nothing
			err = unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, ctx.Err(), "it still waits on the board")
			break
		}
		ans, err = ask()
	}
	if timed && err == nil && len(granted(cmd, ans.result)) > 0 && time.Since(ans.sentAt) > timeToEnd(ans.result)/10 {
		// The lease began somewhere within that time, and only the board knows where. The same
		// command again answers what is left of it.
		first := granted(cmd, ans.result)
		ctx = withoutValues(ctx, cmd)
		if ans, err = ask(); err == nil {
			for _, g := range granted(cmd, ans.result) {
				if i := slices.IndexFunc(first, g.same); i >= 0 && g.res.ValueGone && g.res.Version == first[i].res.Version {
					g.res.Value, g.res.ValueGone = first[i].res.Value, first[i].res.ValueGone
				}
			}
		}
	}
	if onBoard && (errors.Is(err, ErrNotDone) || errors.Is(err, ErrLimitRequests)) {
		err = unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, errors.Unwrap(err), "it waited on the board, and then no node told what became of it")
	}
	if err != nil && !errors.Is(err, ErrNotDone) {
		l.disownLater(cmd, inUse, release)
		return ans, err
	}
	if release(); err == nil {
		l.check(ans.result)
	}
	return ans, err
}

// withoutValues spares the link the values of what one command is granted.
func withoutValues(ctx context.Context, cmd *boardpb.Command) context.Context {
	return context.WithValue(ctx, omitValuesKey, cmd)
}

// settle finds out what became of a claim whose caller left. One that waits is ended.
func (l *Loop) settle(cmd *boardpb.Command) (answer, error) {
	if waitOf(cmd) == 0 {
		return l.b.resubmit(l.c.ctx, cmd)
	}
	ans, err := l.cancelWait(cmd)
	if err != nil || ans.result.Code != boardpb.Code_CODE_NOT_FOUND {
		return ans, err
	}
	// It may still be on its way. Once it has an answer it cannot begin to wait any more.
	ctx, cancel := transfer.WithTimeout(l.c.ctx, firstTry)
	defer cancel()
	if ans, err = l.b.resubmit(ctx, cmd); err == nil && ans.result.Outcome == boardpb.Outcome_OUTCOME_PENDING {
		return l.cancelWait(cmd)
	}
	return ans, err
}

// cancelWait ends a claim that waits and answers what it came to before, if it did.
func (l *Loop) cancelWait(cmd *boardpb.Command) (answer, error) {
	op := &boardpb.WaitCancel{IdempotencyKey: cmd.IdempotencyKey}
	ans, err := l.submit(l.c.ctx, l.c.ctx, &boardpb.Command{Op: &boardpb.Command_WaitCancel{WaitCancel: op}})
	if err == nil && cmd.GetLockPaths() != nil && ans.result.Outcome == boardpb.Outcome_OUTCOME_OK {
		return l.b.resubmit(l.c.ctx, cmd) // only the request's own answer lists the locks
	}
	return ans, err
}

// checkWait refuses a wait that no server takes, also where nothing would be waited for.
func checkWait(wait time.Duration) error {
	if wait >= 0 && wait <= MaxWait {
		return nil
	}
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "wait_ms", Limit: uint64(MaxWait.Milliseconds()),
		Message: fmt.Sprintf("wait: %v is too long, or below 0; at most %v", wait, MaxWait), Hint: "wait less, and ask again"}}
}

// waitOf is how long a command may wait on the board: the server then holds its call for as long as
// the call lasts.
func waitOf(cmd *boardpb.Command) time.Duration {
	return time.Duration(max(cmd.GetClaim().GetWaitMs(), cmd.GetClaimNext().GetWaitMs(), cmd.GetFileWait().GetWaitMs(),
		cmd.GetLockPaths().GetWaitMs())) * time.Millisecond
}

// waiting is a claim that was answered, to be sent again as a new command that waits so long.
func waiting(cmd *boardpb.Command, wait time.Duration) *boardpb.Command {
	cmd = proto.CloneOf(cmd)
	cmd.Seq, cmd.Floor, cmd.IdempotencyKey = 0, 0, ""
	switch op := cmd.Op.(type) {
	case *boardpb.Command_Claim:
		op.Claim.WaitMs = wholeMillis(wait)
	case *boardpb.Command_ClaimNext:
		op.ClaimNext.WaitMs = wholeMillis(wait)
	}
	return cmd
}

// passes tells that what is in the way of a claim may go by itself, so that waiting helps.
func passes(res *boardpb.Result) bool {
	switch res.GetOutcome() {
	case boardpb.Outcome_OUTCOME_HELD:
		return true
	case boardpb.Outcome_OUTCOME_TIMEOUT:
		return res.Field != boardpb.FieldFinished && !res.PassedOver()
	case boardpb.Outcome_OUTCOME_NOT_READY:
		switch res.Field {
		case "blocked", boardpb.FieldPaused, boardpb.FieldRunningLimit, boardpb.FieldRateLimit, boardpb.FieldBudget, boardpb.FieldBudgetReserved:
			return true
		case boardpb.FieldCancelled, boardpb.FieldAssigned:
			return false
		}
		return res.RetryAfterMs > 0 // delayed, not parked
	}
	return false
}
