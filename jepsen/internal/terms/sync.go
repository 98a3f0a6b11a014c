package terms

// These are values of history.Kind. Args.Identity is the request's idempotency key, Args.Value is its []SyncPart as JSON,
// and Result.Value is the []SyncOutcome of its answer.
const (
	// Sync is a request of the route sync, with all its tries.
	Sync = "sync"
	// SyncRepeat sends an answered request once more, before the worker's next one.
	SyncRepeat = "sync_repeat"
	// SyncLateCopy sends it once more after later ones.
	SyncLateCopy = "sync_late_copy"
)

// IsSync tells whether a kind is one of the three.
func IsSync[K ~string](kind K) bool {
	return kind == Sync || kind == SyncRepeat || kind == SyncLateCopy
}

// These are values of check.State: situations that a run must meet to have tested sync.
const (
	RepeatAnswered  = "repeat of sync answered"
	LateCopyRefused = "late copy of sync refused"
	GrantWithSteps  = "grant with stored steps"
	StepInBatch     = "step stored in a batch"
	GrantLost       = "grant lost before its answer" // no run needs this one
)

// These are the values of SyncPart.Do, and the members of a part on the wire.
const (
	DoComplete = "complete"
	DoFail     = "fail"
	DoRelease  = "release"
	DoSteps    = "steps"
	DoReport   = "report"
)

// A SyncPart is one part of a request.
type SyncPart struct {
	Do         string `json:"do,omitempty"` // "" if it only claims
	Key        string `json:"key,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
	Step       string `json:"step,omitempty"`
	Value      string `json:"value,omitempty"` // of the step, which is forgotten without one, or the result
	Total      int    `json:"total,omitempty"` // what the attempt has paid so far; 0: the part has no counts
	Claim      int    `json:"claim,omitempty"`
}

// A SyncOutcome is what the worker was told of a part.
type SyncOutcome struct {
	Answer  string      `json:"answer"` // "ok", or a code
	Grants  []SyncGrant `json:"grants,omitempty"`
	Refusal string      `json:"refusal,omitempty"` // the code, if one kept the part from getting more items
}

// A SyncGrant is an item that a part has claimed.
type SyncGrant struct {
	Key        string            `json:"key"`
	Generation uint64            `json:"generation"`
	Steps      map[string]string `json:"steps"` // nil if the grant does not say which steps the item has
}
