package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"raftboard/deploy/localcluster"
)

// etcd is the other side.
type etcd struct {
	binary, home string
	nodes        []*etcdNode
	admin        *clientv3.Client
	connections  int
	places       int // so far, for their names
}

type etcdNode struct {
	name, client, peer string
	id                 uint64
	cmd                *exec.Cmd
	ended              chan struct{}
}

const (
	startWithin = 30 * time.Second
	lookEvery   = 50 * time.Millisecond
)

func startEtcd(ctx context.Context, binary, home string, connections int) (_ *etcd, err error) {
	e := &etcd{binary: binary, home: filepath.Join(home, "etcd"), connections: connections}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.close())
		}
	}()
	if err := os.Mkdir(e.home, 0o700); err != nil {
		return nil, err
	}
	ports, err := localcluster.FreePorts(6)
	if err != nil {
		return nil, err
	}
	at := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[i]) }
	for i := range 3 {
		e.nodes = append(e.nodes, &etcdNode{name: fmt.Sprintf("etcd-%d", i+1), client: at(2 * i), peer: at(2*i + 1)})
	}
	for _, n := range e.nodes {
		if err := e.start(n); err != nil {
			return nil, err
		}
	}
	if e.admin, err = e.dial(); err != nil {
		return nil, err
	}
	return e, e.await(ctx, "the etcd nodes did not form a cluster", func(ctx context.Context) bool {
		for _, n := range e.nodes {
			if e.leaderOf(ctx, n) == 0 {
				return false
			}
		}
		return true
	})
}

// start gives a node what a cluster needs and leaves all else as it comes.
func (e *etcd) start(n *etcdNode) error {
	var members []string
	for _, m := range e.nodes {
		members = append(members, m.name+"="+m.peer)
	}
	log, err := os.OpenFile(filepath.Join(e.home, n.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own copy
	cmd := exec.Command(e.binary, "--name", n.name, "--data-dir", filepath.Join(e.home, n.name),
		"--listen-client-urls", n.client, "--advertise-client-urls", n.client,
		"--listen-peer-urls", n.peer, "--initial-advertise-peer-urls", n.peer,
		"--initial-cluster", strings.Join(members, ","), "--initial-cluster-state", "new")
	cmd.Dir, cmd.Stdout, cmd.Stderr = e.home, log, log
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // nothing that would configure it
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	n.cmd, n.ended = cmd, make(chan struct{})
	go func() { // ends with the child, which kill ends at the latest
		defer close(n.ended)
		_ = cmd.Wait() // it is killed
	}()
	return nil
}

func (n *etcdNode) alive() bool {
	if n.cmd == nil {
		return false
	}
	select {
	case <-n.ended:
		return false
	default:
		return true
	}
}

func (n *etcdNode) kill() {
	if n.alive() && n.cmd.Process.Kill() == nil {
		<-n.ended
	}
}

func (e *etcd) dial() (*clientv3.Client, error) {
	var endpoints []string
	for _, n := range e.nodes {
		endpoints = append(endpoints, n.client)
	}
	return clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
}

// leaderOf asks a node who leads; 0: nobody, or it does not answer.
func (e *etcd) leaderOf(ctx context.Context, n *etcdNode) uint64 {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s, err := e.admin.Status(ctx, n.client)
	if err != nil {
		return 0
	}
	n.id = s.Header.MemberId
	return s.Leader
}

func (e *etcd) await(ctx context.Context, otherwise string, done func(context.Context) bool) error {
	for deadline := time.Now().Add(startWithin); !done(ctx); {
		if time.Now().After(deadline) {
			return fmt.Errorf("%s within %v; see the logs in %s with --keep", otherwise, startWithin, e.home)
		}
		select {
		case <-time.After(lookEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (e *etcd) pids() (out []int) {
	for _, n := range e.nodes {
		if n.alive() {
			out = append(out, n.cmd.Process.Pid)
		}
	}
	return out
}

func (e *etcd) appends() string { return put }

func (e *etcd) leader(ctx context.Context) (found *etcdNode, err error) {
	err = e.await(ctx, "no leader of etcd was found", func(ctx context.Context) bool {
		for _, n := range e.nodes {
			if leader := e.leaderOf(ctx, n); leader != 0 && leader == n.id {
				found = n
			}
		}
		return found != nil
	})
	return found, err
}

func (e *etcd) killLeader(ctx context.Context) (func(context.Context) error, error) {
	victim, err := e.leader(ctx)
	if err != nil {
		return nil, err
	}
	victim.kill()
	return func(ctx context.Context) error {
		if err := e.start(victim); err != nil {
			return err
		}
		return e.await(ctx, victim.name+" did not come back", func(ctx context.Context) bool { return e.leaderOf(ctx, victim) != 0 })
	}, nil
}

func (e *etcd) close() error {
	var err error
	if e.admin != nil {
		err = e.admin.Close()
	}
	for _, n := range e.nodes {
		n.kill()
	}
	return err
}
