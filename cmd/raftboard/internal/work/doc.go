// Package work has the commands of a worker: they claim, complete, fail and release items, and run programs under a lease.
// Package job runs the programs, and package backlog posts the items and collects their results.
package work
