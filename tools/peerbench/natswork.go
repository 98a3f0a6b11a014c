package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"raftboard/cmd/raftboard/bench"
)

// natsPlace is the fresh key-value bucket or work queue on which one measurement runs. Either is one stream,
// with three replicas on files.
type natsPlace struct {
	cluster *natsCluster
	name    string
	callers int
	value   []byte
	admin   jetstream.JetStream
	stream  string // the name of the stream, once the method work has created it
	clients []jetstream.JetStream
	stops   []func() // these stop the consumers that pull messages
}

func (c *natsCluster) open(_ context.Context, callers int) (place, error) {
	c.places++
	admin, err := c.dial(c.nodes[0])
	return &natsPlace{cluster: c, name: fmt.Sprint("p", c.places), callers: callers, value: bytes.Repeat([]byte("x"), valueSize), admin: admin}, err
}

// dial connects to one server. The client turns to the others if it loses that one.
func (c *natsCluster) dial(first *natsNode) (jetstream.JetStream, error) {
	addrs := []string{first.client}
	for _, n := range c.nodes {
		if n != first {
			addrs = append(addrs, n.client)
		}
	}
	conn, err := nats.Connect(strings.Join(addrs, ","), nats.DontRandomize())
	if err != nil {
		return nil, err
	}
	return jetstream.New(conn)
}

// connect spreads the callers' connections over some servers.
func (p *natsPlace) connect(nodes ...*natsNode) error {
	for i := range max(p.cluster.connections, len(nodes)) {
		c, err := p.cluster.dial(nodes[i%len(nodes)])
		if err != nil {
			return err
		}
		p.clients = append(p.clients, c)
	}
	return nil
}

func (p *natsPlace) close(ctx context.Context) error {
	defer p.admin.Conn().Close()
	for _, stop := range p.stops {
		stop()
	}
	for _, c := range p.clients {
		c.Conn().Close()
	}
	if p.stream == "" {
		return nil
	}
	return await(ctx, "the stream was not deleted", func(ctx context.Context) error {
		if err := p.admin.DeleteStream(ctx, p.stream); !errors.Is(err, jetstream.ErrStreamNotFound) {
			return err
		}
		return nil
	})
}

// leader waits until the stream has a leader and all servers are up to date.
func (p *natsPlace) leader(ctx context.Context) (leader *natsNode, err error) {
	err = await(ctx, "the stream was not ready", func(ctx context.Context) error {
		s, err := p.admin.Stream(ctx, p.stream)
		if err != nil {
			return err
		}
		for _, n := range p.cluster.nodes {
			if group := s.CachedInfo().Cluster; group != nil && group.Leader == n.name {
				leader = n
				return p.cluster.healthy(ctx)
			}
		}
		return errNoLeader
	})
	return leader, err
}

func (p *natsPlace) failLeader(ctx context.Context, how fault) (func(context.Context) error, error) {
	victim, err := p.leader(ctx)
	if err != nil {
		return nil, err
	}
	return victim.fail(how, p.cluster.healthy)
}

func (p *natsPlace) work(ctx context.Context, name string) (bench.Work, error) {
	switch name {
	case set:
		return p.updates(ctx)
	case underFailures:
		return p.puts(ctx)
	case queue:
		return p.queue(ctx)
	case completeAndClaim:
		return p.prefetchedQueue(ctx)
	}
	return bench.Work{}, fmt.Errorf("NATS has no work %q", name)
}

// makeBucket creates the bucket, and returns a handle for each connection. With atLeader, all connections go
// to the leader, which saves a hop. Otherwise they are spread over all servers.
func (p *natsPlace) makeBucket(ctx context.Context, atLeader bool) ([]jetstream.KeyValue, error) {
	p.stream = "KV_" + p.name
	err := await(ctx, "the bucket was not made", func(ctx context.Context) error { // a young cluster may not know all its servers yet
		_, err := p.admin.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: p.name, History: jetstream.KeyValueMaxHistory,
			Storage: jetstream.FileStorage, Replicas: len(p.cluster.nodes)})
		return err
	})
	if err != nil {
		return nil, err
	}
	leader, err := p.leader(ctx)
	if err != nil {
		return nil, err
	}
	nodes := p.cluster.nodes
	if atLeader {
		nodes = []*natsNode{leader}
	}
	if err := p.connect(nodes...); err != nil {
		return nil, err
	}
	buckets := make([]jetstream.KeyValue, len(p.clients))
	for i, c := range p.clients {
		if buckets[i], err = c.KeyValue(ctx, p.name); err != nil {
			return nil, err
		}
	}
	return buckets, nil
}

func (p *natsPlace) updates(ctx context.Context) (bench.Work, error) {
	const atLeader = true
	buckets, err := p.makeBucket(ctx, atLeader)
	all := owners("", p.callers) // each caller has keys of its own, and writes them in turn
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		o := &all[caller]
		n := o.turn()
		for {
			revision, err := buckets[caller%len(buckets)].Update(ctx, o.keys[n], p.value, uint64(o.revisions[n]))
			if err == nil {
				o.revisions[n] = int64(revision)
				return nil
			}
			// Only one refusal is retried. It says that a write to the key is in flight, which can be the caller's own, already acknowledged.
			if refused, ok := errors.AsType[*jetstream.APIError](err); !ok || refused.ErrorCode != jetstream.JSErrCodeStreamWrongLastSequenceConstant {
				return err
			}
		}
	}}, err
}

// puts is the workload during a failover. It connects to all servers, because a client takes minutes to leave a server
// that has gone silent. The measured pause in writes is then the cluster's, not the client's.
func (p *natsPlace) puts(ctx context.Context) (bench.Work, error) {
	const atLeader = false
	buckets, err := p.makeBucket(ctx, atLeader)
	all := owners("", p.callers)
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		o := &all[caller]
		_, err := buckets[caller%len(buckets)].Put(ctx, o.keys[o.turn()], p.value)
		return err
	}}, err
}
