package state

import "errors"

// WorkPerStep is how much of a job one log entry prepares. A unit is a record that was looked at, or
// bytesPerWork bytes that were hashed or decoded. No result depends on these numbers.
const (
	WorkPerStep  = 12_288
	bytesPerWork = 128
	leaseWork    = 16 // on top, for a lease: it is copied, and moves in several orders
)

// meter counts work, and suspends the preparation of a job when its step is used up. Every loop that
// a job runs over a whole board must reach spend, as hashing and access to a Table do.
type meter struct {
	spent uint64
	until uint64              // the end of the step; 0 outside a step
	yield func(struct{}) bool // of the job's coroutine
}

// errAbandoned unwinds the coroutine of a job whose result nobody needs.
var errAbandoned = errors.New("the job was abandoned")

// spend does nothing for readers, who have no meter.
func (m *meter) spend(units int) {
	if m != nil {
		if m.spent += uint64(units); m.until != 0 {
			m.suspendIfUsedUp()
		}
	}
}

// spendLittle is for round i of a loop that only moves a few words.
func (m *meter) spendLittle(i int) {
	if i%32 == 0 {
		m.spend(1)
	}
}

func (m *meter) suspendIfUsedUp() {
	if m.spent >= m.until && !m.yield(struct{}{}) {
		panic(errAbandoned)
	}
}

// Work is how many units of work this State has done. It is not replicated.
func (s *State) Work() uint64 { return s.meter.spent }
