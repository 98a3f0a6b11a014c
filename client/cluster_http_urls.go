package client

import (
	"context"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// HTTPURLs asks every node where it serves HTTP, and returns the URLs sorted. It leaves out nodes without an HTTP port,
// nodes that answer much later than the first, and URLs that may mean something else on this machine.
func (cl *Cluster) HTTPURLs(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(cl.c.outgoing(ctx), cl.c.cfg.Timeout)
	defer cancel()
	began := time.Now()
	// After the first answer, the other nodes get a second plus three times as long as that answer took. The first node was probably
	// connected already, whereas the others also need the round trips of a handshake.
	first := sync.OnceFunc(func() { time.AfterFunc(time.Second+3*time.Since(began), cancel) })
	s := &httpSearch{routes: cl.c.routes, answered: first, asked: map[*endpoint]bool{}}
	s.askNew(ctx)
	s.pending.Wait()
	slices.Sort(s.urls)
	return slices.Compact(s.urls)
}

// httpSearch asks the endpoints of a client, and those that their answers add.
type httpSearch struct {
	routes   *router
	pending  sync.WaitGroup
	answered func() // starts the time that the other nodes have

	asked map[*endpoint]bool // guarded by routes.mu, like urls
	urls  []string
}

func (s *httpSearch) askNew(ctx context.Context) {
	s.routes.mu.Lock()
	defer s.routes.mu.Unlock()
	for _, ep := range s.routes.all {
		if !s.asked[ep] {
			s.asked[ep] = true
			s.pending.Go(func() { s.ask(ctx, ep) })
		}
	}
}

func (s *httpSearch) ask(ctx context.Context, ep *endpoint) {
	if ep.enter() != nil {
		return
	}
	answer, err := recordedMembers(ctx, ep)
	ep.exit()
	if err != nil {
		return
	}
	s.answered()
	s.routes.mu.Lock()
	s.routes.take(answer)
	if at := httpURLFrom(ep.addr, answer); at != "" && answer.ClusterId == s.routes.list.cluster {
		s.urls = append(s.urls, at)
	}
	s.routes.mu.Unlock()
	s.askNew(ctx)
}

// recordedMembers asks a node for the cluster's members. It asks again while the node has a leader but is not among the members yet.
// A new node serves calls in that state, but only its entry in the list tells whether the caller reached it at its own port.
func recordedMembers(ctx context.Context, ep *endpoint) (*wirepb.MembersResponse, error) {
	for {
		answer, err := wirepb.NewClusterClient(ep.conn).Members(ctx, &wirepb.MembersRequest{}, grpc.MaxCallRecvMsgSize(membersBytes))
		if err != nil || !awaitsOwnRecord(answer) || concurrent.Sleep(ctx, 50*time.Millisecond) != nil {
			return answer, err
		}
	}
}

func awaitsOwnRecord(answer *wirepb.MembersResponse) bool {
	return answer.HttpUrl != "" && answer.Leader != nil && ownRecord(answer) < 0
}

// ownRecord is the index of the answering node among the members, or -1.
func ownRecord(answer *wirepb.MembersResponse) int {
	return slices.IndexFunc(answer.Members, func(n *boardpb.Node) bool { return n.Id == answer.NodeId })
}

// httpURLFrom returns the HTTP URL of a node for a client that reached the node at the address dialed. It returns "" if it cannot be
// sure, because a wrong guess could send the client's token and writes to another cluster.
func httpURLFrom(dialed string, answer *wirepb.MembersResponse) string {
	at, err := url.Parse(answer.HttpUrl)
	self := ownRecord(answer)
	if err != nil || at.Port() == "" || self < 0 {
		return ""
	}
	host, port, _ := net.SplitHostPort(dialed)
	_, ownPort, _ := net.SplitHostPort(answer.Members[self].GrpcAddr)
	switch {
	case port != ownPort: // a tunnel or a mapped port, which says nothing of the node's other ports
		return ""
	// The node gives no host that others can dial, so the dialed host takes its place.
	case !usable(at.Host):
		at.Host = net.JoinHostPort(host, at.Port())
	// The node serves HTTP only to its own machine, and the client may be on another.
	case isLoopback(at.Hostname()) && !isLoopback(host):
		return ""
	}
	return at.String()
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
