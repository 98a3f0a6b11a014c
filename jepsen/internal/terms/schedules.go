package terms

import "time"

// ScheduledInput is the input of an item that a schedule has posted.
type ScheduledInput struct {
	Trigger string    `json:"trigger"`
	Due     time.Time `json:"due"`
	Missed  int64     `json:"missed"`
}

// These are values of check.State: situations that a run must meet to have tested schedules.
const (
	MergedDueTimes       = "item for several due times"
	ScheduledAfterParked = "scheduled item after a parked one"
	ScheduledAfterPause  = "scheduled item after a pause"
)
