package terms

// These are values of history.Kind.
const (
	// Step is one call of Lease.Step, with the step's name in Args.Place. Args.Value is what its function
	// made, and is empty if that did not run. Result.Value is what the job got.
	Step = "step"
	// StoreSteps stores or forgets a step directly, without the client's own check of the lease.
	StoreSteps = "store_steps"
)

// These are values of check.State: situations that a run must meet to have tested steps.
const (
	ResumedAfterExpiry = "step skipped after its lease expired"
	RanAfterForgetting = "step run again after it was forgotten"
	StepFenced         = "step of an earlier holder refused"
	ResumedResult      = "result from the steps of several attempts"
)
