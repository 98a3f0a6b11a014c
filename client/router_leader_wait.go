package client

import "time"

// majorityKnownAfter is how soon a node notices that it no longer reaches a majority.
const majorityKnownAfter = 3 * time.Second

// leaderWait decides how long one call waits for a leader. It ends the call after Config.NoLeader if nobody leads,
// and lets it go on if the leader is only slow. The two cases look alike until the leader's lease has run out. So one try,
// the deciding try, is shortened to end with that time, and its answer shows which case it is.
type leaderWait struct {
	usual, limit time.Duration // usual is Config.NoLeader; limit adds the extra time of an election among distant nodes
	start        time.Time
	electing     string        // the last node that asked for more than the usual time
	leaderless   bool          // the call ends when its time is up, because the last try found no leader
	toldNoLeader bool          // the last node that answered knew no leader
	shortened    bool          // the deciding try has begun
	owed         time.Duration // the time that the deciding try would have had, which the next try gets
}

// left is how much longer the call may wait for a leader.
func (w *leaderWait) left() time.Duration { return w.limit - time.Since(w.start) }

func (w *leaderWait) over() bool { return w.leaderless && w.left() <= 0 }

// fitPause shortens a pause between tries while nobody leads, so that the last try begins when the time is up at the latest.
func (w *leaderWait) fitPause(pause time.Duration) time.Duration {
	if w.leaderless {
		return min(pause, w.left())
	}
	return pause
}

// fitTry returns how long a repeated try may take. d is the try's usual time, and until is when the call must end. grace is how
// much later the try's answer may still arrive. While there may be a leader, fitTry shortens a try only if another try can follow it.
func (w *leaderWait) fitTry(d time.Duration, req request, until time.Time) (try, grace time.Duration) {
	left := w.left()
	// repeat means that the request can safely be sent again. held means that the server may take as long as the try lasts.
	mayShorten := !w.shortened && req.repeat && !req.held
	switch {
	case w.leaderless:
		return min(d, max(left, shortestTry)), wayBack
	case mayShorten && shortestTry < left && left < d:
		// This is the deciding try.
		w.shortened = true
		w.owed = d
		return left, wayBack
	}
	// The try after the deciding one gets the time that is owed, as far as that leaves the call a quarter of its remaining time.
	d = max(d, min(w.owed, time.Until(until)*3/4))
	w.owed = 0
	return d, 0
}

// note records a failed try, with its answer and the verdict v on it. elected says that the client has heard of a new leader
// meanwhile.
func (w *leaderWait) note(ans answer, v verdict, elected bool) {
	// Time in which the connection was moving data does not count.
	w.start = w.start.Add(ans.excused)
	// Only a late answer is trusted, because an early one may come from a node that has yet to notice the loss of its majority.
	late := time.Since(w.start) >= min(w.usual*3/4, majorityKnownAfter)
	// A node can ask for more time for an election. Only the same node can take that back, because a node that is cut off says
	// nothing about the others.
	asksForTime := ans.electionDelay > 0 && late
	takesRequestBack := ans.electionDelay == 0 && ans.from == w.electing
	if asksForTime || takesRequestBack {
		w.limit = w.usual + ans.electionDelay
		w.electing = ans.from
	}
	// The node still knows a leader, so the call is only slow. Its time begins anew, or one dead endpoint could end it.
	if ans.led && late {
		w.start = time.Now()
		w.shortened = true // this answer has decided, so no later try is shortened to find out
	}
	switch {
	// The node has answered. It knew no leader if it named none, and the call was not done or has an unknown outcome.
	case ans.result != nil:
		w.toldNoLeader = !ans.led && (v == notDone || v == unknown)
		w.leaderless = w.toldNoLeader
	// The node is silent, which a slow link explains as well. What the last answer said still holds, unless a leader was elected
	// since.
	case v == unknown:
		w.toldNoLeader = w.toldNoLeader && !elected
		w.leaderless = w.toldNoLeader
	// The node cannot be reached.
	default:
		w.leaderless = true
	}
}
