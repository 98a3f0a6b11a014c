// Package insight answers the reads that explain a queue to a person: previews of values, failures by reason,
// the graph around an item, the workers, a time series, the time that is left, and who is there.
// It also gives an item's logs and counts, and the sums of a run, which is either a group of keys (runs.go) or a job with
// its descendants (tree.go).
//
// Everything here is derived from a published board and changes nothing, so it needs no feature level.
// Dashboards poll these reads. Each answer is bounded, and each walk uses an index or stops at its time window.
//
// The board's own clock stands still while nothing happens. The reads that look at a window of time therefore
// take the present as an argument, in Unix milliseconds.
//
// A worker's rate is measured from that worker's first event in the window. The number of items that were waiting at a past
// time is counted back from the present, and can be off after a purge.
package insight
