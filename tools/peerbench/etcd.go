package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"raftboard/client/localcluster"
)

// etcd is three of its nodes.
type etcd struct {
	nodes       []*etcdNode
	admin       *clientv3.Client
	connections int
	atLeader    bool // callers connect to the leader only
	places      int  // so far, for their names
}

type etcdNode struct {
	process
	client, peer string // URLs
}

var errNoLeader = errors.New("no leader is known")

// startEtcd gives the nodes what a cluster needs and leaves all else as it comes.
func startEtcd(ctx context.Context, binary, home string, where site, connections int, atLeader bool) (_ *etcd, err error) {
	e := &etcd{connections: connections, atLeader: atLeader}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.close())
		}
	}()
	ports, err := localcluster.FreePorts(6)
	if err != nil {
		return nil, err
	}
	var members []string
	for i := range 3 {
		host, enter := where(i)
		at := func(i int) string { return fmt.Sprintf("http://%s:%d", host, ports[i]) }
		n := &etcdNode{process: process{name: fmt.Sprintf("etcd-%d", i+1), home: home, command: enter}, client: at(2 * i), peer: at(2*i + 1)}
		e.nodes, members = append(e.nodes, n), append(members, n.name+"="+n.peer)
	}
	for _, n := range e.nodes {
		n.command = append(n.command, binary, "--name", n.name, "--data-dir", filepath.Join(home, n.name),
			"--listen-client-urls", n.client, "--advertise-client-urls", n.client,
			"--listen-peer-urls", n.peer, "--initial-advertise-peer-urls", n.peer,
			"--initial-cluster", strings.Join(members, ","), "--initial-cluster-state", "new")
		if err := n.start(); err != nil {
			return nil, err
		}
	}
	if e.admin, err = dialEtcd(e.nodes); err != nil {
		return nil, err
	}
	_, err = e.leader(ctx)
	return e, err
}

func dialEtcd(nodes []*etcdNode) (*clientv3.Client, error) {
	var endpoints []string
	for _, n := range nodes {
		endpoints = append(endpoints, n.client)
	}
	return clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
}

// leads asks a node whether it leads. It is an error if the node knows no leader.
func (e *etcd) leads(ctx context.Context, n *etcdNode) (bool, error) {
	// gRPC waits a second after a refused connection, which would count as part of a restart.
	conn, err := net.DialTimeout("tcp", strings.TrimPrefix(n.client, "http://"), time.Second)
	if err != nil {
		return false, err
	}
	_ = conn.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s, err := e.admin.Status(ctx, n.client)
	if err != nil {
		return false, err
	}
	if s.Leader == 0 {
		return false, errNoLeader
	}
	return s.Leader == s.Header.MemberId, nil
}

func (e *etcd) pids() (out []int) {
	for _, n := range e.nodes {
		if n.alive() {
			out = append(out, n.cmd.Process.Pid)
		}
	}
	return out
}

// leader waits until every node knows a leader, and only one thinks that it leads.
func (e *etcd) leader(ctx context.Context) (found *etcdNode, err error) {
	err = await(ctx, "no leader of etcd was found", func(ctx context.Context) error {
		leaders := 0
		for _, n := range e.nodes {
			leads, err := e.leads(ctx, n)
			if err != nil {
				return err
			}
			if leads {
				found = n
				leaders++
			}
		}
		if leaders != 1 {
			return errNoLeader
		}
		return nil
	})
	return found, err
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
