package duetimes

import "time"

// Input is the input of an item that a schedule has posted.
type Input struct {
	Trigger string    `json:"trigger"`
	Due     time.Time `json:"due"`
	Missed  int64     `json:"missed"`
}

// These are values of check.State.
const (
	Merged      = "item for several due times"
	AfterParked = "scheduled item after a parked one"
	AfterPause  = "scheduled item after a pause"
)
