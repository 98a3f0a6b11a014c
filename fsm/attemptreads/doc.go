// Package attemptreads answers the reads about attempts: an item's logs and counts, the processes that work, and the sums of a run,
// which is either a group of keys (runs.go) or a job with its descendants (tree.go).
// Like fsm/insight, it derives everything from a published board, so it needs no feature level.
package attemptreads
