package boardpb

// StepsUse is a label in the report on what fills a board. The report has a row for each namespace, and this label marks the
// row for the stored steps of jobs.
const StepsUse = "steps of jobs"

// The limits of a job's steps.
const (
	MaxStepNameBytes = 256
	MaxStepsAtOnce   = 256 // the most that one StoreSteps stores, or one read asks for by name
)

// The limits of a Report, in which a worker sends the output, progress and counts of its jobs.
const (
	LogTailBytes     = 32 << 10  // what the board keeps of each stream of an attempt
	MaxLogPieces     = 128       // of one attempt
	MaxReports       = 1024      // attempts in one Report
	MaxReportBytes   = 512 << 10 // output in one Report
	MaxProgressBytes = 512
	MaxCountNames    = 16 // of one item
)

// Values of Result.Field.
const (
	FieldLogsOff      = "logs_off"       // the board took a Report without its output
	FieldLeftToOthers = "left_to_others" // the ready items wait for a worker that has not failed them
	FieldBackingOff   = "backing_off"    // the worker has failed several items in a row, and must pause

	// Only a worker whose WorkerPolicy asks for them gets these three. Each slot of a worker runs one job at a time.
	FieldLeftToOtherSlots = "left_to_other_slots" // another slot of the worker may get an item
	FieldRidingOut        = "riding_out"          // no job has succeeded since the ready items failed
	FieldSlotPaused       = "slot_paused"         // this slot keeps failing, and pauses; another slot may get an item
)

// PassedOver tells that items are ready, but not for the worker that claimed. Such a claim cannot join the claims that wait
// for an item.
func (x *Result) PassedOver() bool {
	switch x.GetField() {
	case FieldLeftToOthers, FieldBackingOff, FieldLeftToOtherSlots, FieldRidingOut, FieldSlotPaused:
		return x.Outcome == Outcome_OUTCOME_TIMEOUT
	}
	return false
}
