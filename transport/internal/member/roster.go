package member

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// Roster holds the addresses of the cluster's nodes at one moment. Sessions and watches send each new roster to their
// clients, because a client that only waits would otherwise know no address once its nodes have been replaced.
type Roster struct {
	List     *wirepb.MembersResponse // shared by all streams; nil until this node belongs to a cluster
	HTTP     *inprocess.Members      // the same for clients of the HTTP port
	Outdated chan struct{}           // closed when there is a newer roster

	nodes []*boardpb.Node // the records that List was made from
}

// Roster returns the current roster.
func (m *Local) Roster() *Roster {
	if m.roster.Load() == nil {
		m.roster.CompareAndSwap(nil, &Roster{Outdated: make(chan struct{})})
	}
	return m.roster.Load()
}

// UpdateRoster replaces the roster if a node has joined, left or moved. Only one goroutine may call it.
func (m *Local) UpdateRoster(view *state.View) {
	old, nodes := m.Roster(), view.Cluster().Nodes
	isPlaceholder := old.HTTP == nil // the empty roster that the method Roster makes before the first update
	if !isPlaceholder && slices.EqualFunc(old.nodes, nodes, sameInRoster) {
		return
	}
	list := &wirepb.MembersResponse{NodeId: m.Self.Id, Applied: view.Applied()}
	list.ClusterId, _ = m.Identity()
	for _, n := range nodes {
		if !n.Removed {
			list.Members = append(list.Members, &boardpb.Node{Id: n.Id, GrpcAddr: n.GrpcAddr, HttpUrl: n.HttpUrl})
		}
	}
	next := &Roster{List: list, Outdated: make(chan struct{}), nodes: nodes}
	next.HTTP = m.httpMembers(next)
	m.roster.Store(next)
	close(old.Outdated)
}

// sameInRoster tells whether two records of a node agree in all that a roster shows.
func sameInRoster(a, b *boardpb.Node) bool {
	if a == b {
		return true
	}
	sameAddresses := a.GrpcAddr == b.GrpcAddr && a.HttpUrl == b.HttpUrl
	return a.Id == b.Id && sameAddresses && a.Removed == b.Removed
}

func (m *Local) httpMembers(r *Roster) *inprocess.Members {
	members := &inprocess.Members{ClusterID: r.List.ClusterId, Applied: r.List.Applied, URL: m.URL, URLs: []string{}, Outdated: r.Outdated}
	for _, n := range r.nodes {
		if n.Id == m.Self.Id {
			members.Removed = n.Removed
		}
		if !n.Removed && n.HttpUrl != "" {
			members.URLs = append(members.URLs, n.HttpUrl)
		}
	}
	slices.Sort(members.URLs)
	members.URLs = slices.Compact(members.URLs)
	sum := sha256.Sum256([]byte(members.ClusterID + " " + strings.Join(members.URLs, " ")))
	members.Version = hex.EncodeToString(sum[:8])
	return members
}
