package gateway

import (
	"fmt"
	"testing"
	"testing/synctest"

	boardpb "raftboard/fsm/pb"
)

// The bubble also fails the test if the goroutine of any client outlives the pool.
func TestThePoolDropsOnlyIdleClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newClientPool()
		use := func(a *boardpb.Actor) *pooledClient {
			c := p.acquire(nil, a)
			p.release(c)
			return c
		}
		ada := &boardpb.Actor{Principal: "ada", Credential: "a"}
		busy := p.acquire(nil, ada)
		for i := range 2 * maxIdleClients {
			use(&boardpb.Actor{Principal: fmt.Sprint("w", i)})
		}
		if len(p.clients) != maxIdleClients+1 || use(ada) != busy {
			t.Errorf("the pool has %d clients, or it dropped the busy one", len(p.clients))
		}
		if use(&boardpb.Actor{Principal: "ada", Credential: "b"}) == busy || use(&boardpb.Actor{Principal: "ada", Credential: "a", ActingFor: "bob"}) == busy {
			t.Error("two identities share a client")
		}
		p.close()
		p.release(busy)
	})
}
