package work

import (
	"strings"

	"raftboard/client"
	"raftboard/fsm/marktext"
)

// warningsVariable is set for a job. It has one line for each problem that the board has noted about the job's inputs.
const warningsVariable = "RAFTBOARD_INPUT_WARNINGS"

func inputWarnings(held *client.Lease) []string {
	warnings := marktext.InputWarnings(held.InputNotes())
	if ofScope := held.ScopeWarning(); ofScope != "" {
		warnings = append(warnings, ofScope)
	}
	return warnings
}

func warningsEnv(held *client.Lease) string {
	return warningsVariable + "=" + strings.Join(inputWarnings(held), "\n")
}

// warnOfInputs puts the warnings on standard error and into the attempt's log.
func (f jobFiles) warnOfInputs() {
	for _, warning := range inputWarnings(f.lease) {
		f.warn("%s: %s", f.lease.Key(), warning)
	}
}
