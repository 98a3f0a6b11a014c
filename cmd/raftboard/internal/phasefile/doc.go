// Package phasefile converts between phase definitions and the document of phase define @FILE: an object
// "phases" that gives each phase its name, dependencies, expected_data and strict.
package phasefile
