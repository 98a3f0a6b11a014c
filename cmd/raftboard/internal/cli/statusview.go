package cli

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"

	wirepb "raftboard/transport/pb"
)

// otherViewsTimeout bounds the wait for the status of other nodes. Each needs a new connection, and itself waits 1 to 3.5 seconds
// for peers that are down.
const otherViewsTimeout = 6 * time.Second

// bestStatus asks the other endpoints and members after one node knew no leader. That node may be
// fresh or cut off while the cluster works. The view with the newest leader wins.
func (rem *Remote) bestStatus(ctx context.Context, first *wirepb.StatusResponse) *wirepb.StatusResponse {
	addrs := slices.Clone(rem.g.Endpoints)
	asked := "" // the address of the node that gave the first view
	for _, n := range first.GetNodes() {
		addrs = append(addrs, n.GetGrpcAddr())
		if n.GetId() == first.GetNodeId() {
			asked = n.GetGrpcAddr()
		}
	}
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == "" || addr == asked })

	ctx, cancel := context.WithTimeout(ctx, min(otherViewsTimeout, rem.g.Timeout))
	defer cancel()
	views := make([]*wirepb.StatusResponse, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() { views[i] = rem.statusAt(ctx, addr) })
	}
	asking.Wait()

	best := first
	for _, view := range views {
		if view.GetClusterId() == "" { // the node gave no answer, or belongs to no cluster yet
			continue
		}
		hasNewerLeader := view.GetClusterId() == best.GetClusterId() && view.GetLeader().GetTerm() > best.GetLeader().GetTerm()
		if best.GetClusterId() == "" || hasNewerLeader {
			best = view
		}
	}
	return best
}

// statusAt is the view of the node at one address, or nil if it gives none.
func (rem *Remote) statusAt(ctx context.Context, addr string) *wirepb.StatusResponse {
	g := *rem.g
	g.Endpoints = []string{addr}
	g.login.endpoints = false // the endpoints no longer come from the profile
	g.Quiet = true
	single := NewRemote(&g, NewConsole(&g), rem.version)
	defer single.Close()
	c, err := single.Cluster(ctx)
	if err != nil {
		return nil
	}
	const local = false // the node may ask its peers
	view, err := c.Status(ctx, local)
	if err != nil {
		return nil
	}
	return view
}

// AskStatus returns the status of the cluster. With local, it returns one node's own view, for which that node asks no others.
func (rem *Remote) AskStatus(ctx context.Context, local bool) (*wirepb.StatusResponse, error) {
	c, err := rem.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	s, err := c.Status(ctx, local)
	if err != nil {
		return nil, Refused(err)
	}
	if !local && s.GetLeader().GetNodeId() == "" {
		s = rem.bestStatus(ctx, s)
	}
	sort.Slice(s.GetNodes(), func(i, j int) bool { return s.GetNodes()[i].GetName() < s.GetNodes()[j].GetName() })
	return s, nil
}
