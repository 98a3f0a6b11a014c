package main

import (
	"context"
	"slices"
	"sync"
	"time"

	wirepb "raftboard/transport/pb"
)

// otherViewsTimeout bounds the wait for other nodes. Each of them waits a second for its own peers.
const otherViewsTimeout = 4 * time.Second

// bestStatus asks the other endpoints and members after one node knew no leader. That node may be
// fresh or cut off while the cluster works. The view with the newest leader wins.
func (a *app) bestStatus(ctx context.Context, first *wirepb.StatusResponse) *wirepb.StatusResponse {
	addrs, asked := slices.Clone(a.g.endpoints), ""
	for _, n := range first.GetNodes() {
		addrs = append(addrs, n.GetGrpcAddr())
		if n.GetId() == first.GetNodeId() {
			asked = n.GetGrpcAddr()
		}
	}
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == "" || addr == asked })

	ctx, cancel := context.WithTimeout(ctx, min(otherViewsTimeout, a.g.timeout))
	defer cancel()
	views := make([]*wirepb.StatusResponse, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() { views[i] = a.statusAt(ctx, addr) })
	}
	asking.Wait()

	best := first
	for _, view := range views {
		switch {
		case view.GetClusterId() == "":
		case best.GetClusterId() == "",
			view.GetClusterId() == best.GetClusterId() && view.GetLeader().GetTerm() > best.GetLeader().GetTerm():
			best = view
		}
	}
	return best
}

// statusAt is the view of the node at one address, or nil if it gives none.
func (a *app) statusAt(ctx context.Context, addr string) *wirepb.StatusResponse {
	single := &app{g: a.g, stderr: a.stderr}
	single.g.endpoints, single.g.quiet = []string{addr}, true
	defer single.close()
	c, err := single.cluster(ctx)
	if err != nil {
		return nil
	}
	view, err := c.Status(ctx, false)
	if err != nil {
		return nil
	}
	return view
}
