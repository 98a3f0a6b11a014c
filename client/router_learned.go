package client

import (
	"cmp"
	"crypto/tls"
	"net"
	"slices"
	"strconv"
	"time"

	"raftboard/client/profile"
	"raftboard/transport/egress"
)

// Beside the endpoints of its Config, a client uses those that it learns from the cluster or from Config.FindNodes.
// This file decides which of them are safe to use.

// findAgain bounds how often Config.FindNodes is asked while endpoints fail.
const findAgain = 100 * time.Millisecond

// findNodes adds the endpoints that Config.FindNodes knows, and returns the first of them, or nil.
func (r *router) findNodes() (first *endpoint) {
	r.mu.Lock()
	due := r.c.cfg.FindNodes != nil && time.Since(r.searched) >= findAgain
	if due {
		r.searched = time.Now()
	}
	r.mu.Unlock()
	if !due {
		return nil
	}
	found := r.c.cfg.FindNodes()
	r.mu.Lock()
	defer r.mu.Unlock()
	otherCluster := r.list.cluster != "" && r.list.cluster != found.ClusterID
	if r.closed || found.ClusterID == "" || otherCluster {
		return nil
	}
	r.clusterID.Store(found.ClusterID)
	for _, addr := range found.Endpoints {
		if r.find(addr, "") == nil && usable(addr) && r.room() {
			if ep, err := newEndpoint(r.c, addr); err == nil {
				r.all = append(r.all, ep)
			}
		}
		first = cmp.Or(first, r.find(addr, ""))
	}
	return first
}

// beginAtFoundNode makes a new client begin at a node that Config.FindNodes knows, so that it does not wait for configured nodes
// that are long gone.
func (r *router) beginAtFoundNode() {
	first := r.findNodes()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.home = max(0, slices.Index(r.all, first))
}

// mayLearn tells whether the client may use an address that the cluster has given. It refuses a loopback address if the cluster is
// on another machine, because that address means something else on this one.
func (r *router) mayLearn(addr string) bool {
	foreignLoopback := profile.IsLoopback(addr) && r.elsewhere.Load() && !slices.ContainsFunc(r.c.cfg.Endpoints, profile.IsLoopback)
	return usable(addr) && !foreignLoopback
}

// leavesMachine tells whether a connection goes to another machine. The address alone cannot tell, because a host name may stand for this one.
func leavesMachine(addr string, conn net.Conn) bool {
	remote, _ := conn.RemoteAddr().(*net.TCPAddr)
	local, _ := conn.LocalAddr().(*net.TCPAddr)
	if remote == nil || local == nil || profile.IsLoopback(addr) {
		return false
	}
	_, port, _ := net.SplitHostPort(addr)
	throughProxy := port != strconv.Itoa(remote.Port)
	return throughProxy || !remote.IP.IsLoopback() && !remote.IP.Equal(local.IP)
}

// tlsConfig returns Config.TLS. For a learned endpoint, it also demands that the node belongs to the client's cluster. A configured
// endpoint is not checked, because a recovery changes the cluster's ID.
func (e *endpoint) tlsConfig() (*tls.Config, error) {
	config, err := e.c.cfg.TLS()
	if id, _ := e.c.routes.clusterID.Load().(string); err == nil && !e.configured && id != "" {
		config = egress.DemandCluster(config, id)
	}
	return config, err
}
