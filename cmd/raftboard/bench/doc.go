// Package bench measures a cluster under load, and says nothing it did not see.
//
// A load is closed: so many callers, each with one operation on its way, the next one as soon as the
// last is answered. Figures come from a window behind a warm-up. An operation counts if it began in
// the window, whenever it ended, so that a stall at the end is seen whole. What was refused or not
// answered is counted by kind, and a workload that had any of that has no figures: an error rate is
// no speed.
//
// The workload work has no window of a fixed length. It posts a backlog, lets whole workers finish it,
// and then checks that every result is stored.
//
// Load knows no system: anything that can be called can be measured with it. Board gives it the
// workloads of a raftboard cluster, on a board of its own that is deleted afterwards. Callers share
// a few connections, as the goroutines of a process do. Run is the command: it starts three nodes on
// this machine if no cluster is named, and runs workloads in turn.
package bench
