package terms

// These are values of history.Kind.
const (
	// Wait is one WaitFor, for items or for the clock.
	Wait = "wait_for"
	// ReadWait reads all pages of a wait that is over. Args.Place is its name, and Result.Value is a WaitAnswer in JSON.
	ReadWait = "read_wait"
)

// Parents matches the items whose jobs wait.
const Parents = "parents/*"

// WaitAnswer is what a job learns from a wait.
type WaitAnswer struct {
	Rows   []WaitRow `json:"rows"`
	Failed bool      `json:"failed,omitempty"` // the board says that results are lacking
}

// WaitRow is what a job learns about one item.
type WaitRow struct {
	Key    string `json:"key"`
	Status string `json:"status"`
	Result string `json:"result,omitempty"`
	By     string `json:"by,omitempty"`
}

// These are values of WaitRow.Status.
const (
	Done      = "done"
	Parked    = "parked"
	Cancelled = "cancelled"
	TimedOut  = "timed_out"
	Missing   = "missing"
)

// These are values of check.State: situations that a run must meet to have tested waits.
const (
	Woken          = "parent woken by its children"
	Slept          = "job woken from a sleep"
	SawParked      = "answer with a parked child"
	SawCancelled   = "answer with a cancelled child"
	SawTimeout     = "answer after a timeout"
	KeptAnswer     = "answer kept after a child was retried"
	WaitFenced     = "wait of an earlier holder refused"
	AcrossElection = "wait across an election"
)
