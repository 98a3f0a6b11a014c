package client

import "time"

// majorityKnownAfter is how soon a node notices that it no longer reaches a majority.
const majorityKnownAfter = 3 * time.Second

// leaderWait ends a call after Config.NoLeader if nobody leads, and lets one go on whose leader is only slow.
// The two look alike until the leader's lease has run out, so one try ends early enough for its answer to decide.
type leaderWait struct {
	usual, limit time.Duration // Config.NoLeader, and that with the time which a far election adds
	start        time.Time
	electing     string        // the last node that asked for more than the usual time
	leaderless   bool          // the last node that was not silent knew no leader, or could not be reached
	shortened    bool          // the deciding try has begun
	owed         time.Duration // the time that this try would have had, and that the next one gets
}

func (w *leaderWait) left() time.Duration { return w.limit - time.Since(w.start) }

func (w *leaderWait) over() bool { return w.leaderless && w.left() <= 0 }

// fitPause leaves room for one more try at the end.
func (w *leaderWait) fitPause(pause time.Duration) time.Duration {
	if w.leaderless {
		return min(pause, w.left())
	}
	return pause
}

// fitTry returns the time for a repeated try that would otherwise get d, in a call that must end at until.
func (w *leaderWait) fitTry(d time.Duration, held bool, until time.Time) (try, grace time.Duration) {
	switch left := w.left(); {
	case w.leaderless:
		return min(d, max(left, shortestTry)), wayBack
	case !w.shortened && !held && shortestTry < left && left < d:
		w.shortened, w.owed = true, d
		return left, wayBack
	}
	d, w.owed = max(d, min(w.owed, time.Until(until))), 0
	return d, 0
}

// note takes in a try that failed. elected says that the client has heard of a new leader meanwhile.
func (w *leaderWait) note(ans answer, v verdict, elected bool) {
	w.start = w.start.Add(ans.excused)
	// An early answer may come from a node that has yet to notice the loss of its majority. One that is cut off
	// says nothing about the others.
	late := time.Since(w.start) >= min(w.usual*3/4, majorityKnownAfter)
	if ans.electionDelay > 0 && late || ans.electionDelay == 0 && ans.from == w.electing {
		w.limit, w.electing = w.usual+ans.electionDelay, ans.from
	}
	switch {
	case ans.led:
		if w.leaderless = false; late { // one dead endpoint must not end a call that is only slow
			w.start, w.shortened = time.Now(), true
		}
	case v == unknown && ans.result == nil: // silence tells nothing new
		w.leaderless = w.leaderless && !elected
	default:
		w.leaderless = v == notDone || v == unknown
	}
}
