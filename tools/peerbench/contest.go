package main

import (
	"context"
	"slices"
	"time"

	"raftboard/cmd/raftboard/bench"
)

// system is raftboard or a peer, with its nodes running.
type system interface {
	// open gives a place of its own for keys, and connections that so many callers share.
	open(ctx context.Context, callers int) (place, error)
	// pids are the node processes that live.
	pids() []int
	close() error
}

// place is where one measurement happens.
type place interface {
	close(ctx context.Context) error
}

// store is a place that takes single operations.
type store interface {
	work(ctx context.Context, name string) (bench.Work, error)
	// failLeader strikes the node that leads this place. back undoes that, and waits until the node takes part.
	failLeader(ctx context.Context, how fault) (back func(context.Context) error, err error)
}

// workerQueue is a place of a system that takes part in the workload work.
type workerQueue interface{ Backlog(items int) bench.Backlog }

// commandRunner is a place of a system that takes part in the workload work-command.
type commandRunner interface {
	runCommands(ctx context.Context, n int) (time.Duration, error)
}

// watchable is a place of a system that takes part in the workload watch.
type watchable interface{ feed() bench.Feed }

// fault is how a leader fails.
type fault int

const (
	killed  fault = iota // SIGKILL closes its connections, as a crash does
	stopped              // SIGSTOP leaves them open and silent, as the loss of its host does
)

// The systems.
const (
	raftboard   = "raftboard"
	etcdPeer    = "etcd"
	natsSync    = "nats-sync" // with sync_interval: always
	natsDefault = "nats"      // acknowledges before it syncs
	riverPeer   = "river"     // on Postgres with two standbys
	xargsPeer   = "xargs"
	sqlitePeer  = "sqlite"
	earlier     = "earlier" // another build of raftboard
)

func peers() []string {
	return []string{etcdPeer, natsSync, natsDefault, riverPeer, xargsPeer, sqlitePeer, earlier}
}

// The workloads. Each system does its own equivalent of them, as doc.go describes.
const (
	set              = "set"
	setVsPut         = "set-vs-put"
	appends          = "append"
	claimComplete    = "claim-complete"
	get              = "get"
	watch            = "watch"
	failover         = "failover"
	restart          = "restart"
	httpSet          = "http-set"
	httpVsGRPC       = "http-vs-grpc"
	mcpVsGRPC        = "mcp-vs-grpc"
	streams          = "streams"
	queue            = "queue"
	completeAndClaim = "complete-and-claim"
	failoverStopped  = "failover-stopped"
	setLong          = "set-long"
	wholeWorkers     = "work"
	workCommand      = "work-command"
	workRules        = "work-rules"
	search           = "search"
	searchCommon     = "search-common"
	searchFirst      = "search-first"
)

// Works that are not workloads.
const (
	put           = "put"             // a write that does not compare
	underFailures = "write, anywhere" // the same, from clients that know every node
)

// contest compares one work of raftboard with one work of a peer, which may be raftboard itself.
type contest struct {
	workload     string
	peer         string
	ours, theirs string
}

// contests are in the order of the report. Scripts read that, so new ones go at the end.
func contests() []contest {
	alike := func(peer string, workloads ...string) (all []contest) {
		for _, w := range workloads {
			all = append(all, contest{w, peer, w, w})
		}
		return all
	}
	searches := func(peer string) []contest { // one turn measures all three
		return []contest{{search, peer, search, search}, {searchCommon, peer, search, search}, {searchFirst, peer, search, search}}
	}
	withNATS := []string{set, queue, completeAndClaim, failover, failoverStopped, setLong}
	return slices.Concat(
		[]contest{{set, etcdPeer, set, set}, {setVsPut, etcdPeer, set, put}, {appends, etcdPeer, appends, put}},
		alike(etcdPeer, claimComplete, get, watch, failover, restart),
		[]contest{{httpSet, etcdPeer, setOverHTTP, setOverHTTP}, {httpVsGRPC, raftboard, setOverHTTP, set}, {mcpVsGRPC, raftboard, setOverMCP, set}},
		alike(raftboard, streams),
		alike(etcdPeer, completeAndClaim, failoverStopped, setLong),
		alike(natsSync, withNATS...),
		alike(natsDefault, withNATS...),
		alike(riverPeer, wholeWorkers),
		alike(xargsPeer, workCommand),
		searches(sqlitePeer),
		searches(earlier),
		alike(earlier, set, get, completeAndClaim, workRules, failover, restart),
	)
}

// name is unique, so that a script that selects the rows named "set" gets only those of etcd.
func (c contest) name() string {
	if c.peer == natsSync || c.peer == natsDefault || c.peer == earlier {
		return c.workload + "-vs-" + c.peer
	}
	return c.workload
}

// chosenBy tells whether an element of --workloads, such as set or set:etcd, means this contest.
func (c contest) chosenBy(w string) bool { return w == c.workload || w == c.workload+":"+c.peer }

// baseline says what a workload is compared with, if that is not a peer.
func baseline(workload string) string {
	return map[string]string{httpVsGRPC: "gRPC", mcpVsGRPC: "gRPC", streams: "start"}[workload]
}

func workloads() []string {
	var names []string
	for _, c := range contests() {
		if !slices.Contains(names, c.workload) {
			names = append(names, c.workload)
		}
	}
	return names
}
