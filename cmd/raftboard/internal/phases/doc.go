// Package phases has the commands under "phase" and "execution": locks, writes, conflicts and the audit of phases.
//
// file.go converts between phase definitions and the document that `phase define @FILE` reads: an object
// "phases" that gives each phase its name, dependencies, expected_data and strict.
package phases
