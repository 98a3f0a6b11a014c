package main

import (
	"context"

	"raftboard/cmd/raftboard/bench"
)

// system is one of the two sides, with its nodes running.
type system interface {
	// open gives a place of its own for keys, and connections that so many callers share.
	open(ctx context.Context, callers int) (place, error)
	// pids are the node processes that live.
	pids() []int
	// appends names the work that adds what was not there.
	appends() string
	// killLeader kills the node that leads and returns how to bring it back, which waits until it
	// takes part.
	killLeader(ctx context.Context) (back func(context.Context) error, err error)
	close() error
}

// place is where one measurement happens.
type place interface {
	work(ctx context.Context, name string) (bench.Work, error)
	feed() bench.Feed
	close(ctx context.Context) error
}

// contest is one work of ours with what its user would do with etcd instead.
type contest struct {
	workload string
	ours     string
	theirs   string
}

// The works of etcd.
const (
	put           = "put"             // whatever is there
	compareAndPut = "compare-and-put" // a transaction that names the revision its caller read
	twoSteps      = "create, then compare-and-put"
	get           = "get" // linearizable, the default
)

// Workloads that are no contest of two works.
const (
	watch    = "watch"
	failover = "failover"
	restart  = "restart"
)

func contests() []contest {
	return []contest{
		{"set", "set", compareAndPut},
		{"set-vs-put", "set", put},
		{"append", "append", put},
		{"claim-complete", "claim-complete", twoSteps},
		{"get", "get", get},
	}
}

func workloads() []string {
	var names []string
	for _, c := range contests() {
		names = append(names, c.workload)
	}
	return append(names, watch, failover, restart, httpSet, httpVsGRPC, mcpVsGRPC, streams)
}
