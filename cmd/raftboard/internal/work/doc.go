// Package work has the commands of a worker: they claim, complete, fail and release items, and run programs under a lease.
// Package job runs the programs, and package backlog posts the items and collects their results.
//
// A worker shows a failure once, with a count, when many attempts fail in the same way (repeats_folder.go).
// Its memory for that is bounded. Whatever it has no room to remember is shown again, so a bound never hides anything.
package work
