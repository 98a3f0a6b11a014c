package main

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"raftboard/cmd/raftboard/bench"
)

const consumerName = "workers"

// makeQueue makes a work-queue stream with one replicated consumer, and returns a handle for each connection.
func (p *natsPlace) makeQueue(ctx context.Context) ([]jetstream.Consumer, error) {
	p.stream = p.name
	err := await(ctx, "the queue was not made", func(ctx context.Context) error {
		s, err := p.admin.CreateStream(ctx, jetstream.StreamConfig{Name: p.stream, Subjects: []string{p.name},
			Retention: jetstream.WorkQueuePolicy, Storage: jetstream.FileStorage, Replicas: len(p.cluster.nodes)})
		if err != nil {
			return err
		}
		// The default limits would hold many callers back.
		_, err = s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: consumerName, AckPolicy: jetstream.AckExplicitPolicy,
			MaxAckPending: -1, MaxWaiting: 2 * mostCallers})
		return err
	})
	if err != nil {
		return nil, err
	}
	leader, err := p.leader(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.moveConsumer(ctx, leader); err != nil {
		return nil, err
	}
	if err := p.connect(leader); err != nil {
		return nil, err
	}
	consumers := make([]jetstream.Consumer, len(p.clients))
	for i, c := range p.clients {
		if consumers[i], err = c.Consumer(ctx, p.stream, consumerName); err != nil {
			return nil, err
		}
	}
	return consumers, nil
}

// moveConsumer makes a server the leader of the consumer. A consumer elects its own leader. If that is not
// the stream's leader too, every message takes one more hop.
func (p *natsPlace) moveConsumer(ctx context.Context, to *natsNode) error {
	return await(ctx, "the consumer did not move to "+to.name, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // nobody answers during the election
		defer cancel()
		c, err := p.admin.Consumer(ctx, p.stream, consumerName)
		if err != nil {
			return err
		}
		if group := c.CachedInfo().Cluster; group != nil && group.Leader == to.name {
			return p.cluster.healthy(ctx)
		}
		answer, err := p.admin.Conn().RequestWithContext(ctx, "$JS.API.CONSUMER.LEADER.STEPDOWN."+p.stream+"."+consumerName,
			fmt.Appendf(nil, `{"placement":{"preferred":%q}}`, to.name))
		if err != nil {
			return err
		}
		return fmt.Errorf("its leader was asked to step down, and answered %s", answer.Data)
	})
}

// queue publishes one message, pulls one and waits until its acknowledgement is confirmed.
func (p *natsPlace) queue(ctx context.Context) (bench.Work, error) {
	consumers, err := p.makeQueue(ctx)
	if err != nil {
		return bench.Work{}, err
	}
	// An iterator keeps its subscription, whereas Fetch and Consumer.Next would make one for every message.
	pulls := make([]jetstream.MessagesContext, p.callers)
	for i := range pulls {
		if pulls[i], err = consumers[i%len(consumers)].Messages(jetstream.PullMaxMessages(1)); err != nil {
			return bench.Work{}, err
		}
		p.stops = append(p.stops, pulls[i].Stop)
	}
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		if _, err := p.clients[caller%len(p.clients)].Publish(ctx, p.name, p.value); err != nil {
			return err
		}
		msg, err := pulls[caller].Next(jetstream.NextContext(ctx))
		if err != nil {
			return err
		}
		return msg.DoubleAck(ctx)
	}}, nil
}

// prefetchedQueue lets each connection pull ahead in batches, as the client does by default. A caller
// then waits for one round trip for each message: that of the confirmed acknowledgement.
func (p *natsPlace) prefetchedQueue(ctx context.Context) (bench.Work, error) {
	consumers, err := p.makeQueue(ctx)
	if err != nil {
		return bench.Work{}, err
	}
	// All callers share what was pulled, so that none starves while another connection has messages.
	pulled, closed := make(chan jetstream.Msg, p.callers), make(chan struct{})
	p.stops = append(p.stops, func() { close(closed) })
	for _, c := range consumers[:min(len(consumers), p.callers)] {
		pulling, err := c.Consume(func(msg jetstream.Msg) {
			select {
			case pulled <- msg:
			case <-closed:
			}
		})
		if err != nil {
			return bench.Work{}, err
		}
		p.stops = append(p.stops, pulling.Stop)
	}
	return bench.Work{
		Ready: bench.Restock(p.callers, p.publishBatch),
		Do: func(ctx context.Context, _ int) error {
			select {
			case msg := <-pulled:
				return msg.DoubleAck(ctx)
			case <-ctx.Done():
				return ctx.Err()
			}
		}}, nil
}

// publishBatch sends n messages at once, and then waits for all the acknowledgements.
func (p *natsPlace) publishBatch(ctx context.Context, caller, _, n int) (err error) {
	acks := make([]jetstream.PubAckFuture, n)
	for i := range acks {
		if acks[i], err = p.clients[caller%len(p.clients)].PublishAsync(p.name, p.value, jetstream.WithStallWait(startWithin)); err != nil {
			return err
		}
	}
	for _, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
