package main

import (
	"context"
	"slices"
)

// The workloads of the HTTP port. Only the first compares raftboard with etcd.
const (
	httpSet    = "http-set"
	httpVsGRPC = "http-vs-grpc"
	mcpVsGRPC  = "mcp-vs-grpc"
	streams    = "streams"
)

// baseline says what a workload is compared with, if that is not etcd.
func baseline(workload string) string {
	return map[string]string{httpVsGRPC: "gRPC", mcpVsGRPC: "gRPC", streams: "start"}[workload]
}

// faces measures one round of them.
func (r *runner) faces(ctx context.Context, round int) error {
	for _, c := range []contest{{httpSet, setOverHTTP, setOverHTTP}, {httpVsGRPC, setOverHTTP, "set"}, {mcpVsGRPC, setOverMCP, "set"}} {
		if !slices.Contains(r.o.workloads, c.workload) {
			continue
		}
		other, counts := r.theirs, r.o.callers
		if baseline(c.workload) != "" {
			other, counts = r.ours, []int{1}
		}
		for _, callers := range counts {
			err := r.turns(ctx, round, r.result(c.workload, callers), func(side system) (outcome, error) {
				if side == r.ours {
					return r.load(ctx, r.ours, c.ours, callers)
				}
				return r.load(ctx, other, c.theirs, callers)
			})
			if err != nil {
				return err
			}
		}
	}
	if round == r.o.rounds-1 && slices.Contains(r.o.workloads, streams) { // once, since other processes do not disturb memory
		r.progress("%d event streams for a minute", r.o.watchers)
		to := r.result(streams, r.o.watchers)
		if m, err := r.streams(ctx); err != nil {
			to.failures = append(to.failures, err.Error())
		} else {
			to.pairs = append(to.pairs, pair{{mib: m.peak}, {mib: m.first}})
		}
	}
	return ctx.Err()
}
