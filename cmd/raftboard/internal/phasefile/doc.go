// Package phasefile converts between phase definitions and the document that `phase define @FILE` reads: an object
// "phases" that gives each phase its name, dependencies, expected_data and strict.
package phasefile
