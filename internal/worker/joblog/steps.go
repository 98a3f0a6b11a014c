package joblog

import boardpb "raftboard/fsm/pb"

// SkippedStep says why an attempt does not run a step. A name that the same attempt has used is most often a mistake in a loop.
func SkippedStep(step *boardpb.JobStep, generation uint64) string {
	if step.Generation == generation {
		return "the step " + step.Name + " has already run in this attempt, and gives that result; give each step its own name"
	}
	return "the step " + step.Name + " has run before, so its stored result is used"
}
