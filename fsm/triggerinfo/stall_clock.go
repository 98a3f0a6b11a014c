package triggerinfo

import (
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A trigger on stalls posts a notice if the items of its pattern have work to do and none is completed for a set time.
// Its clock (boardpb.Stall) says when that time is up. NextStall updates the clock after each commit.

const (
	// StallGrainMs is the precision of the clock. However many items complete, it is stored once in that time.
	StallGrainMs = 1000
	// MaxStallTextBytes is more than the cause and the reason of any stall take.
	MaxStallTextBytes = 2048

	// toleratedFailures is how many items may fail their first attempt after the last completion before parking counts as
	// a stall. A healthy run also ends by parking its bad items, but nearly all of those first failed earlier.
	toleratedFailures = 5
)

// StallItems counts the items of a pattern. An item is in at most one of Ready, Held, Delayed, Parked, Cancelled, Blocked, Later and
// Questions, and a done one in none. So Retrying <= Delayed, Blocking <= Parked, and Failed + Postponed <= Due().
type StallItems struct {
	Ready, Held       int
	Delayed           int // delayed by a worker; an item that was posted for later is not due
	Retrying          int // those of the delayed ones that pause under retry_for_ms
	Failed, Postponed int // those of Ready, Held and Delayed whose last attempt failed, or was released
	Parked            int
	Blocking          int // parked ones that other items need
	Cancelled         int // cancelled ones that other items need; those others may be cancelled too
	Blocked, Later    int // Blocked: by prerequisites; Later: posted with a delay, or asleep
	Questions         int // ready ones, which do not count as Ready because no worker takes them

	// AskingWaits counts the jobs that now wait for a question or another assigned item. No item shows that, so Add leaves it alone.
	AskingWaits int
}

// Add counts an item, or with sign -1 takes it away.
func (c *StallItems) Add(l *boardpb.Lease, sign int) {
	switch status := l.Status(); {
	case !l.Posted:
		return
	case l.Sleeping:
		c.Later += sign
		return
	case status == boardpb.ItemStatus_ITEM_STATUS_READY && l.Question:
		c.Questions += sign
		return
	case status == boardpb.ItemStatus_ITEM_STATUS_READY:
		c.Ready += sign
	case status == boardpb.ItemStatus_ITEM_STATUS_HELD:
		c.Held += sign
	case status == boardpb.ItemStatus_ITEM_STATUS_DELAYED && l.Retries != nil && l.EndedBy != boardpb.EndedBy_ENDED_BY_RELEASED:
		c.Delayed += sign
		c.Retrying += sign
	case status == boardpb.ItemStatus_ITEM_STATUS_DELAYED && (l.EndedBy == boardpb.EndedBy_ENDED_BY_FAILED || l.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED):
		c.Delayed += sign
	case status == boardpb.ItemStatus_ITEM_STATUS_PARKED:
		c.Parked += sign
		c.Blocking += sign * int(min(l.Dependents, 1))
		return
	case status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		c.Cancelled += sign * int(min(l.Dependents, 1))
		return
	case status == boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		c.Later += sign
		return
	case status == boardpb.ItemStatus_ITEM_STATUS_BLOCKED && l.Unmet > 0:
		c.Blocked += sign
		return
	default:
		return
	}
	// Only the items that are due get here: the ready ones, the held ones, and those that a worker has delayed.
	switch {
	// An item without an ended attempt, or whose job has only waited for other items, is neither failed nor postponed.
	case len(l.Previous) == 0, leaseinfo.Suspension(l.Previous[0]) != "":
	case l.Previous[0].EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED:
		c.Postponed += sign
	default:
		c.Failed += sign
	}
}

// Due is how many items run, or could run without a person's help.
func (c *StallItems) Due() int { return c.Ready + c.Held + c.Delayed }

// HasWork tells whether any items are due, or stuck behind others that have failed.
func (c *StallItems) HasWork() bool {
	needCancelled := c.Cancelled > 0 && c.Blocked > 0 && c.Later+c.Questions == 0
	return c.Due()+c.Blocking > 0 || needCancelled
}

// AwaitsAnswer tells whether a question holds up a job.
func (c *StallItems) AwaitsAnswer() bool { return c.Questions > 0 && c.AskingWaits > 0 }

func (c *StallItems) unfinished() bool { return c.HasWork() || c.AwaitsAnswer() }

// StallNews is what one commit did to the items of a pattern.
type StallNews struct {
	// Each of these is true if it holds for any item, so several can be. Ended is about an attempt that failed, expired or was released.
	Completed, Ended, Parked bool
	// FirstFailures counts the attempts that failed or expired as the first since their item was posted or reopened. It is 0 unless
	// Ended is true.
	FirstFailures uint32
}

// NextStall returns the clock of a trigger after a commit. That is t.Stall itself if nothing needs storing, and nil if the clock stops.
func NextStall(t *boardpb.Trigger, items *StallItems, news StallNews, nowMs, wallMs int64) *boardpb.Stall {
	s := t.Stall
	now := (nowMs + StallGrainMs - 1) / StallGrainMs * StallGrainMs // rounded up
	dueTMs := now + t.StalledForMs
	// Without unfinished items, a running clock matters only for a notice that the run has ended by parking items.
	mayReportParking := s != nil && !news.Completed && items.Parked != 0
	switch {
	case !items.unfinished() && !mayReportParking:
		return nil
	case news.Completed && !isJustRestarted(s, dueTMs):
		s = &boardpb.Stall{SinceWallMs: wallMs, CheckTMs: dueTMs, Tolerated: toleratedFailures}
	// The clock starts for the first work. It also starts again if work is due long after a run has ended, because that is a new
	// run, which deserves its own notice.
	case s == nil, items.Due() > 0 && hadEnded(s) && now-s.EndedTMs >= t.StalledForMs:
		s = &boardpb.Stall{SinceWallMs: wallMs, CheckTMs: dueTMs}
	}
	// Each first failure uses up some of the tolerance. Once none is left, parking an item counts towards a stall.
	tolerated := s.Tolerated - min(s.Tolerated, news.FirstFailures)
	parked := s.Parked || news.Parked && tolerated == 0
	if !items.unfinished() && !parked {
		return nil
	}
	hasNewEndTime := news.Ended && s.EndedTMs != now
	if hasNewEndTime || tolerated != s.Tolerated || parked != s.Parked {
		s = proto.CloneOf(s)
		s.EndedTMs, s.Tolerated, s.Parked = now, tolerated, parked
	}
	return s
}

// hadEnded tells whether a stall was last found with a cause that ends a run.
func hadEnded(s *boardpb.Stall) bool { return s.Cause == "parked" || s.Cause == "blocked" }

// isJustRestarted tells whether an earlier completion in the same StallGrainMs has left the clock as a new one would.
func isJustRestarted(s *boardpb.Stall, dueTMs int64) bool {
	return s.GetCheckTMs() == dueTMs && s.Tolerated == toleratedFailures && s.Cause == ""
}
