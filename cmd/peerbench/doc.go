// Command peerbench runs the same work on raftboard and on etcd, and prints how they compare.
//
//	go run -C cmd/peerbench . --rounds 5
//
// One figure says little: the same machine differs by a fifth from one minute to the next. So both
// systems run beside each other, three nodes each with their data on one disk, and take turns. In each
// round one is measured right after the other, the order changes from round to round, and what is
// printed is the median of the rounds' ratios with their spread. A round in which other processes took
// the processor is dropped, and counted.
//
// The load is that of `raftboard bench`, and its callers share as many connections on both sides. etcd is
// built from its published source, runs with its default settings and is asked through its own client.
// It is a module of its own, so that raftboard depends on nothing of this.
//
// The files: contest.go says which work is compared with which, rounds.go takes turns, etcd.go and
// raftboard.go are the two sides, failover.go kills leaders, restart.go starts them again, report.go prints.
// faces.go, httpwork.go and streams.go measure the HTTP port.
package main
