package gateway

import (
	"container/list"
	"sync"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/transport/inprocess"
)

const maxIdleClients = 4096 // callers that a node remembers; a forgotten one starts new lanes

// clientPool keeps one client for each caller. A client numbers its idempotency keys in a few
// series, of which the board remembers little. A new client for each request would leave a key on
// the board for each write.
type clientPool struct {
	mu      sync.Mutex
	clients map[identity]*pooledClient
	idle    list.List // of *pooledClient, the longest unused first
	maxIdle int
}

type identity struct {
	credential, principal, actingFor string
	roles                            uint64 // a bit for each
	job                              uint64 // tells the credentials of jobs apart
}

type pooledClient struct {
	client *client.Client
	id     identity
	users  int
	idle   *list.Element
}

func newClientPool() *clientPool {
	return &clientPool{clients: map[identity]*pooledClient{}, maxIdle: maxIdleClients}
}

// acquire returns the client of an actor that conn has just authenticated.
func (p *clientPool) acquire(conn inprocess.Conn, actor *boardpb.Actor) *pooledClient {
	id := identity{actor.Credential, actor.Principal, actor.ActingFor, 0, actor.Job.GetId()}
	for _, role := range actor.Roles {
		id.roles |= 1 << role
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.clients[id]
	if c == nil {
		c = &pooledClient{client: client.InProcess(caller.Track(conn)), id: id}
		p.clients[id] = c
	} else if c.users == 0 {
		p.idle.Remove(c.idle)
	}
	c.users++
	return c
}

func (p *clientPool) release(c *pooledClient) {
	p.mu.Lock()
	c.users--
	if c.users == 0 {
		c.idle = p.idle.PushBack(c)
	}
	p.mu.Unlock()
	p.evict()
}

// close closes the idle clients now, and the others when their last request ends.
func (p *clientPool) close() {
	p.mu.Lock()
	p.maxIdle = 0
	p.mu.Unlock()
	p.evict()
}

func (p *clientPool) evict() {
	var closing sync.WaitGroup
	p.mu.Lock()
	for p.idle.Len() > p.maxIdle {
		c := p.idle.Remove(p.idle.Front()).(*pooledClient)
		delete(p.clients, c.id)
		closing.Go(func() { _ = c.client.Close() }) // only a gRPC connection can fail to close
	}
	p.mu.Unlock()
	closing.Wait()
}
