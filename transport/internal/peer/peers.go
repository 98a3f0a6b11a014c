package peer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"raftboard/node"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/wire"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

const (
	// The metadata by which a node says that it belongs to the cluster. Peer calls other
	// than Hello, Intent and Join are refused without it (RAFT P26).
	clusterHeader = "raftboard-cluster"
	nodeHeader    = "raftboard-node"

	fenceTry = 2 * time.Second // for one call of Fence, so that a leader that is cut off holds up a read no longer
)

// Links holds this node's gRPC connections to the others. Each is made when it is first needed, and again when the address book
// has a new address.
type Links struct {
	self    string
	started time.Time
	cluster func() string
	book    *AddressBook
	wire    *wire.Wire

	// meter measures the traffic of all connections together. Only the connection to the leader carries more than a few bytes.
	meter transfer.Meter

	roundTrips func() map[string]time.Duration

	mu     sync.Mutex
	links  map[string]*peerLink
	closed bool

	greetings map[string]greeting
}

type peerLink struct {
	addr string
	conn *grpc.ClientConn
}

func newPeerLinks(self string, cluster func() string, roundTrips func() map[string]time.Duration, book *AddressBook, wire *wire.Wire) *Links {
	return &Links{self: self, started: time.Now(), cluster: cluster, book: book, wire: wire, links: map[string]*peerLink{},
		roundTrips: roundTrips, greetings: map[string]greeting{}}
}

// Known lists the nodes whose addresses this node has.
func (p *Links) Known() []string { return p.book.IDs() }

// to returns a client of a node's Peer service. It does not block.
func (p *Links) to(id string) (wirepb.PeerClient, error) {
	conn, err := p.Conn(id)
	if err != nil {
		return nil, err
	}
	return wirepb.NewPeerClient(conn), nil
}

// Conn returns the connection to a node, which may still be connecting.
func (p *Links) Conn(id string) (*grpc.ClientConn, error) {
	n := p.book.Node(id)
	if n.GetGrpcAddr() == "" {
		return nil, fmt.Errorf("no address is known for node %s", id)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, fmt.Errorf("this node is stopping")
	}
	link := p.links[id]
	if link != nil && link.addr == n.GrpcAddr {
		return link.conn, nil
	}
	conn, err := p.wire.MeteredPeer(n.GrpcAddr, &p.meter, grpc.WithPerRPCCredentials(addressee(id)))
	if err != nil {
		return nil, err
	}
	if link != nil {
		link.conn.Close()
	}
	p.links[id] = &peerLink{addr: n.GrpcAddr, conn: conn}
	return conn, nil
}

// reconnectNow ends gRPC's pause between two attempts to connect to a node, by dropping the connection so that the next call
// makes a new one. (ResetConnectBackoff reads a map of gRPC without its lock, which can end the process.)
func (p *Links) reconnectNow(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if link := p.links[id]; link != nil && link.conn.GetState() == connectivity.TransientFailure {
		link.conn.Close()
		delete(p.links, id)
	}
}

// withIdentity adds the ids of this cluster and node to an outgoing Peer call.
func (p *Links) withIdentity(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, clusterHeader, p.cluster(), nodeHeader, p.self)
}

func (p *Links) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, link := range p.links {
		link.conn.Close()
	}
}

// askPeers implements node.Peers, through which package node calls other nodes.
type askPeers struct {
	links *Links
	own   func(ctx context.Context, leader string) (node.Orphan, error) // tells whether this node itself has lost the leader
}

// Peers returns the calls that package node makes to other nodes.
func (e *Enlistment) Peers() node.Peers { return askPeers{e.Links, e.orphan} }

// Fence asks the leader for the log index that a linearizable read must wait for.
func (a askPeers) Fence(ctx context.Context, nodeID string) (uint64, error) {
	peer, err := a.links.to(nodeID)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, fenceTry)
	defer cancel()
	answer, err := peer.Fence(a.links.withIdentity(ctx), &wirepb.FenceRequest{From: a.links.self})
	if err != nil {
		return 0, err
	}
	if f := answer.Failure; f != nil {
		return 0, fmt.Errorf("node %s: %s", nodeID, f.Message)
	}
	return answer.Index, nil
}

// Digest asks a node for the checksum that its state had after the log entry at index.
func (a askPeers) Digest(ctx context.Context, nodeID string, index uint64) (sum [16]byte, known bool, err error) {
	peer, err := a.links.to(nodeID)
	if err != nil {
		return sum, false, err
	}
	answer, err := peer.Digest(a.links.withIdentity(ctx), &wirepb.DigestRequest{Index: index})
	if err != nil {
		return sum, false, err
	}
	return [16]byte(append(answer.Digest, make([]byte, 16)...)[:16]), answer.Known, nil
}

// checkPeer refuses a Peer call that does not come from a node of this cluster.
func checkPeer(ctx context.Context, cluster string, known func(id string) bool) error {
	md, _ := metadata.FromIncomingContext(ctx)
	clusters, nodes := md.Get(clusterHeader), md.Get(nodeHeader)
	if len(clusters) != 1 || len(nodes) != 1 {
		return status.Error(codes.PermissionDenied, "the Peer service is for nodes of this cluster only")
	}
	if clusters[0] != cluster {
		return status.Errorf(codes.PermissionDenied, "this is cluster %s, the call is from cluster %s",
			cluster, refusal.Clip(clusters[0], 64))
	}
	if !known(nodes[0]) {
		return status.Errorf(codes.PermissionDenied, "node %s is not known in this cluster as another node", refusal.Clip(nodes[0], 64))
	}
	return nil
}
