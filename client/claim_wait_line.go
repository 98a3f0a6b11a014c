package client

import (
	"context"
	"strings"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
)

// This file decides how a claim waits: on the board while that has room for it, and otherwise by polling.
// Its functions pass a second context, work, on to Loop.submit. When work ends, whatever the claim was granted is let go.

const (
	// maxWaitsPerPattern is how many claims of one Board handle may wait on the board for the same pattern. The board limits the
	// number of waiting claims, and this leaves half of that number to other clients.
	maxWaitsPerPattern = 512
	pollEvery          = time.Second
	// pollSpacing slows polling down when claims poll for many different patterns, to about 500 commands a second.
	pollSpacing = 2 * time.Millisecond
)

// waitLine stands for the claims of one Board that wait for the same pattern or keys. Those that cannot wait on the
// board queue here, and only the first of them polls, so idle workers cost the cluster little.
type waitLine struct {
	onBoard turn // a semaphore with maxWaitsPerPattern places
	polling turn // held by the one claim that polls
	members int  // guarded by waitLines.mu
}

type waitLines struct {
	mu       sync.Mutex
	byTarget map[string]*waitLine
}

func (ws *waitLines) join(cmd *boardpb.Command) (line *waitLine, leave func()) {
	target := cmd.GetClaimNext().GetPattern() + " " + cmd.GetClaim().GetKey() + strings.Join(cmd.GetClaim().GetKeys(), " ")
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if line = ws.byTarget[target]; line == nil {
		line = &waitLine{onBoard: make(turn, maxWaitsPerPattern), polling: newTurn()}
		ws.byTarget[target] = line
	}
	line.members++
	return line, func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		line.members--
		if line.members == 0 {
			delete(ws.byTarget, target)
		}
	}
}

func (ws *waitLines) pollInterval() time.Duration {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return max(pollEvery, time.Duration(len(ws.byTarget))*pollSpacing)
}

// claimWithin is the path of Claim, ClaimAll and ClaimNext. It first claims without waiting, because the grant to a waiting claim
// takes another commit to confirm. It waits only if that answer shows that waiting can help.
func (l *Loop) claimWithin(ctx, work context.Context, cmd *boardpb.Command, wait time.Duration) (answer, error) {
	if wait > 0 && stringFrom(ctx, identityKey) != "" { // only one claim may go under the caller's key
		return l.waitOnBoard(ctx, work, cmd, wait)
	}
	ans, err := l.submit(ctx, work, cmd)
	if wait == 0 {
		return ans, err
	}
	cause := awaitedIn(ctx) // remembers the first obstacle that the claim waits for
	until := time.Now().Add(wait)
	// An answer "passes" if what is in the claim's way may go away by itself.
	for err == nil && passes(ans.result) {
		cause.begin(ans.result)
		ans, err = l.waitInLine(ctx, work, cmd, until, ans.result.Open)
		if err != nil || !lapsed(ans.result) {
			break
		}
		// The wait got a grant, but the grant ended before it was confirmed. It came while this program was suspended or cut off, or
		// a newer takeover has ended it. Claim again, but do not take the key from its new holder.
		cmd = waiting(cmd, 0) // a copy that does not wait
		if cmd.GetClaim() != nil {
			cmd.GetClaim().Takeover = false
		}
		ans, err = l.submit(ctx, work, cmd)
	}
	return cause.unlessDeleted(ctx, ans), err
}

// waitInLine waits on the board if there is room, and otherwise polls. wasOpen says that the first claim
// found the queue open, which means that more items may be posted.
func (l *Loop) waitInLine(ctx, work context.Context, cmd *boardpb.Command, until time.Time, wasOpen bool) (answer, error) {
	line, leave := l.b.lines.join(cmd)
	defer leave()
	// maxWaitsPerPattern applies only to claims of the next item. A claim of a named key always tries to wait on the board, which
	// keeps the order of arrival.
	limited := cmd.GetClaimNext() != nil
	if !limited || line.onBoard.tryTake() {
		ans, err := l.waitOnBoard(ctx, work, cmd, max(time.Until(until), time.Millisecond))
		if limited {
			line.onBoard.give()
		}
		if err != nil || !noRoomToWait(ans.result) {
			return ans, err
		}
	}
	return l.poll(ctx, work, cmd, line, until, wasOpen)
}

func noRoomToWait(res *boardpb.Result) bool {
	return res.Code == boardpb.Code_CODE_LIMIT_WAITS && res.Field == "board" || res.Code == boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS
}

// poll repeats a claim until it is decided or the time is up. It always asks once more at the end,
// so that the outcome timeout describes the board as it is then.
func (l *Loop) poll(ctx, work context.Context, cmd *boardpb.Command, line *waitLine, until time.Time, wasOpen bool) (answer, error) {
	wait, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	// The client sends no keepalives for a manual loop. Only its own polls keep it alive, so it does not wait for its turn to poll.
	if !l.manual {
		select {
		case line.polling <- struct{}{}:
			defer line.polling.give()
		case <-wait.Done():
		case <-l.ended:
		}
	}
	for {
		ans, err := l.submit(ctx, work, waiting(cmd, 0))
		if err != nil || !passes(ans.result) {
			return ans, err
		}
		wasOpen = wasOpen || ans.result.Open
		closedMeanwhile := wasOpen && !ans.result.Open
		if closedMeanwhile && l.markFinished(ctx, cmd, ans.result) {
			return ans, nil
		}
		if !time.Now().Before(until) {
			ans.result.Outcome = boardpb.Outcome_OUTCOME_TIMEOUT
			return ans, nil
		}
		_ = l.c.rest(wait, l.b.lines.pollInterval()) // the next claim reports a context or client that ended
	}
}

// markFinished checks whether the queue is finished and empty. If so, it changes res into the answer that the board gives to the
// claims that wait there, and returns true.
func (l *Loop) markFinished(ctx context.Context, cmd *boardpb.Command, res *boardpb.Result) bool {
	pattern := cmd.GetClaimNext().GetPattern()
	queue, _, err := l.b.Queue(ctx, pattern, ReadOptions{})
	if err != nil || MoreToCome(queue) { // after an error, the next poll asks again
		return false
	}
	res.Field, res.Hint, res.HintWording = boardpb.FieldFinished, "", nil
	res.Message = "the queue " + pattern + " is finished, and its last item has ended"
	return true
}
