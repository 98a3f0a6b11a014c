package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// A command whose work grows with a board may run on the cluster as a background job, which has nothing to do with a worker's job.
// Until the background job has ended, the nodes answer "unavailable", and the client sends the command again.

// outwaitsJob tells whether an answer means that the client repeats the command until the background job has ended.
// That holds only for a command of the cluster: a write to a paused board keeps its usual timeout.
func (r request) outwaitsJob(res *boardpb.Result) bool {
	return res.WaitsForJob() && r.apply.GetCommand().GetBoard() == ""
}

// callPastJob repeats a call while the cluster says that a background job is running. Config.Timeout bounds the time between two
// such answers, and only the context bounds the whole call.
func (c *Client) callPastJob(ctx context.Context, req request) (answer, error) {
	ans, err := c.call(ctx, req)
	// uncertain becomes true once any try may have taken effect.
	uncertain := false
	for err == nil && req.outwaitsJob(ans.result) {
		last := ans.result
		uncertain = uncertain || ans.uncertain || last.RunsAsJob()
		if err = c.rest(ctx, shortestTry); err == nil {
			ans, err = c.call(ctx, req)
		}
		if err == nil && !hidesEarlierTries(req.apply.Command, ans.result) {
			continue // the new answer is true of all tries, so it stands
		}
		// The new try has failed, or its refusal leaves open whether an earlier try ran. The error must then say what the earlier
		// tries have shown. If they have shown nothing, the new answer or error stands.
		switch {
		case last.RunsAsJob():
			// The command has begun as a background job, which goes on without this caller.
			return answer{}, &Error{Result: last, cause: contextError(ctx)}
		case uncertain:
			return answer{}, unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, contextError(ctx), "an answer was lost, and then: %s", last.Message)
		case err != nil && CodeOf(err) == boardpb.Code_CODE_UNSPECIFIED:
			// The error has no code, as when ctx has ended, so the cluster's last answer explains more.
			return answer{}, &Error{Result: last, cause: err}
		}
	}
	return ans, err
}
