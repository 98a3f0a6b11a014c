package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"golang.org/x/sync/errgroup"

	clientv3 "go.etcd.io/etcd/client/v3"

	"raftboard/cmd/raftboard/bench"
)

// etcdPlace is a prefix of its own in etcd.
type etcdPlace struct {
	cluster *etcd
	prefix  string
	clients []*clientv3.Client
	callers int
	value   string
	leader  string // its URL
	http    *http.Client
}

// callerKeys is how many keys a caller goes round, as on our side.
const callerKeys = 8

func (e *etcd) open(ctx context.Context, callers int) (place, error) {
	e.places++
	p := &etcdPlace{cluster: e, prefix: fmt.Sprintf("p%d/", e.places), callers: callers, value: string(bytes.Repeat([]byte("x"), valueSize))}
	leader, err := e.leader(ctx)
	if err != nil {
		return nil, err
	}
	p.leader, p.http = leader.client, newHTTPClient(callers)
	nodes := e.nodes
	if e.atLeader {
		nodes = []*etcdNode{leader}
	}
	for range e.connections {
		c, err := dialEtcd(nodes)
		if err != nil {
			return nil, errors.Join(err, p.close(ctx))
		}
		p.clients = append(p.clients, c)
	}
	return p, nil
}

// close deletes the keys and their history, as deleting a board does, so that they do not burden later turns.
func (p *etcdPlace) close(ctx context.Context) error {
	p.http.CloseIdleConnections()
	admin := p.cluster.admin
	err := await(ctx, "the keys were not deleted", func(ctx context.Context) error { // many keys outlast etcd's time for a request
		ctx, cancel := context.WithTimeout(ctx, 4*startWithin)
		defer cancel()
		if _, err := admin.Put(ctx, p.prefix, ""); err != nil { // a revision can be compacted only once
			return err
		}
		deleted, err := admin.Delete(ctx, p.prefix, clientv3.WithPrefix())
		if err == nil {
			_, err = admin.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical())
		}
		return err
	})
	for _, c := range p.clients {
		err = errors.Join(err, c.Close())
	}
	return err
}

func (p *etcdPlace) failLeader(ctx context.Context, how fault) (func(context.Context) error, error) {
	victim, err := p.cluster.leader(ctx)
	if err != nil {
		return nil, err
	}
	return victim.fail(how, func(ctx context.Context) error {
		leads, err := p.cluster.leads(ctx, victim)
		if leads && how == stopped {
			return errors.New("it has not heard of its successor")
		}
		return err
	})
}

func (p *etcdPlace) client(caller int) *clientv3.Client { return p.clients[caller%len(p.clients)] }

// own is what a caller knows.
type own struct {
	next      int
	keys      [callerKeys]string
	revisions [callerKeys]int64 // of the last change of each key
}

func (o *own) turn() int {
	n := o.next
	o.next = (n + 1) % callerKeys
	return n
}

func owners(prefix string, callers int) []own {
	all := make([]own, callers)
	for i := range all {
		for n := range callerKeys {
			all[i].keys[n] = fmt.Sprintf("%sc%d/%d", prefix, i, n)
		}
	}
	return all
}

func (p *etcdPlace) work(ctx context.Context, name string) (bench.Work, error) {
	all := owners(p.prefix, p.callers)
	switch name {
	case put:
		return p.puts(all), nil
	case underFailures:
		for _, c := range p.clients {
			c.SetEndpoints(p.cluster.admin.Endpoints()...)
		}
		return p.puts(all), nil
	case set:
		return bench.Work{Do: func(ctx context.Context, caller int) (err error) {
			o := &all[caller]
			n := o.turn()
			o.revisions[n], err = p.swap(ctx, caller, o.keys[n], o.revisions[n])
			return err
		}}, nil
	case setOverHTTP:
		return p.gatewaySets(all), nil
	case completeAndClaim:
		return p.chainedSteps(), nil
	case claimComplete:
		return p.twoSteps(all), nil
	case get:
		return p.gets(ctx, all)
	}
	return bench.Work{}, fmt.Errorf("etcd has no work %q", name)
}

func (p *etcdPlace) puts(all []own) bench.Work {
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		o := &all[caller]
		_, err := p.client(caller).Put(ctx, o.keys[o.turn()], p.value)
		return err
	}}
}

var errMoved = errors.New("the key is at another revision than expected")

// swap puts the value if the key was last changed at a revision; 0: if it does not exist.
func (p *etcdPlace) swap(ctx context.Context, caller int, key string, at int64) (int64, error) {
	res, err := p.client(caller).Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", at)).
		Then(clientv3.OpPut(key, p.value)).Commit()
	if err != nil {
		return at, err
	}
	if !res.Succeeded {
		return at, errMoved
	}
	return res.Header.Revision, nil
}

// twoSteps claims an item by creating its key, and finishes it by a change that nobody came before.
func (p *etcdPlace) twoSteps(all []own) bench.Work {
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		o := &all[caller]
		o.next++
		key := fmt.Sprintf("%sitem-%d-%d", p.prefix, caller, o.next)
		at, err := p.swap(ctx, caller, key, 0)
		if err != nil {
			return err
		}
		_, err = p.swap(ctx, caller, key, at)
		return err
	}}
}

// chainedSteps finishes one item and claims the next in one transaction.
func (p *etcdPlace) chainedSteps() bench.Work {
	held := make([]struct{ item, revision int64 }, p.callers)
	key := func(caller int, item int64) string { return fmt.Sprintf("%sitem-%d-%d", p.prefix, caller, item) }
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		h := &held[caller]
		this, next := key(caller, h.item), key(caller, h.item+1)
		res, err := p.client(caller).Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(this), "=", h.revision), clientv3.Compare(clientv3.ModRevision(next), "=", 0)).
			Then(clientv3.OpPut(this, p.value), clientv3.OpPut(next, p.value)).Commit()
		if err != nil {
			return err
		}
		if !res.Succeeded {
			return errMoved
		}
		h.item, h.revision = h.item+1, res.Header.Revision
		return nil
	}}
}

func (p *etcdPlace) gets(ctx context.Context, all []own) (bench.Work, error) {
	set := p.puts(all)
	var written errgroup.Group
	for i := range all {
		written.Go(func() error {
			for range callerKeys {
				if err := set.Do(ctx, i); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return bench.Work{Do: func(ctx context.Context, caller int) error {
		o := &all[caller]
		res, err := p.client(caller).Get(ctx, o.keys[o.turn()])
		if err == nil && (len(res.Kvs) != 1 || len(res.Kvs[0].Value) != len(p.value)) {
			return errors.New("what was read is not what was written")
		}
		return err
	}}, written.Wait()
}

func (p *etcdPlace) feed() bench.Feed {
	key, at := p.prefix+"feed", int64(0)
	return bench.Feed{
		Write: func(ctx context.Context) (err error) {
			at, err = p.swap(ctx, 0, key, at)
			return err
		},
		Watch: func(ctx context.Context, watcher int) (func(context.Context) (uint64, error), error) {
			changes := p.client(watcher).Watch(ctx, key, clientv3.WithCreatedNotify())
			if first, ok := <-changes; !ok || first.Err() != nil || !first.Created {
				return nil, fmt.Errorf("the watch was not opened: %w", errors.Join(first.Err(), ctx.Err()))
			}
			var waiting []*clientv3.Event
			return func(ctx context.Context) (uint64, error) {
				for len(waiting) == 0 {
					select {
					case more, ok := <-changes:
						if !ok || more.Err() != nil {
							return 0, errors.Join(errors.New("the watch ended"), more.Err())
						}
						waiting = more.Events
					case <-ctx.Done():
						return 0, ctx.Err()
					}
				}
				event := waiting[0]
				waiting = waiting[1:]
				return uint64(event.Kv.Version), nil
			}, nil
		},
	}
}
