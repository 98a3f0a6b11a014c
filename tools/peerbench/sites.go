package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftboard/jepsen/wan"
)

// site tells where a node runs: its address, and the command that starts a program there.
type site func(node int) (host string, enter []string)

func onLoopback(int) (string, []string) { return "127.0.0.1", nil }

// isolatedVariable tells the process that runIsolated starts that it has a network namespace of its own.
const isolatedVariable = "PEERBENCH_ISOLATED"

// runIsolated repeats this command in a new network namespace, so that the machine's own routes stay as they are.
func (s settings) runIsolated(ctx context.Context, home string, stdout io.Writer, flags ...string) error {
	// The namespace has no way to download modules, so it gets the finished binaries.
	args := append(os.Args[1:], "--dir", home, "--raftboard", s.raftboard, "--etcd", s.etcd, "--nats", s.nats)
	cmd := exec.CommandContext(ctx, "/proc/self/exe", append(args, flags...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), isolatedVariable+"=1"), stdout, os.Stderr
	cmd.SysProcAttr = inNewNamespace()
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd.Run()
}

// measureFar measures the workloads set and get again, if they were chosen, with the round-trip time of --also-rtt between the nodes.
func (s settings) measureFar(ctx context.Context, home string) (rows []row, err error) {
	var report bytes.Buffer
	err = s.runIsolated(ctx, home, &report, "--rtt", s.alsoRTT.String(), "--also-rtt=0", "--chart=", "-o=json", "--workloads", strings.Join(s.farWorkloads(), ","))
	err = errors.Join(err, json.Unmarshal(report.Bytes(), &rows))
	return rows, err
}

func (s settings) farWorkloads() []string {
	return slices.DeleteFunc(slices.Clone(s.workloads), func(w string) bool {
		w, _, _ = strings.Cut(w, ":")
		return w != set && w != get
	})
}

func inNewNamespace() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
}

// farSites makes three network namespaces, one for each node, with a round-trip time of rtt between them. They last as long as this
// process. The benchmark's callers reach each node without delay, as if they ran beside whichever node leads.
func farSites(rtt time.Duration) (site, error) {
	const nodeCount = 3           // the nodes are the hosts 0 to 2
	const callersHost = nodeCount // the callers run in this process, which is host 3
	network := wan.New(func(from, to int) wan.Shape {
		if from == callersHost || to == callersHost {
			return wan.Shape{}
		}
		return wan.Shape{Delay: rtt / 2}
	})
	var pids []int
	for range nodeCount {
		holder := exec.Command("sleep", "infinity") // a namespace lasts only while a process is in it
		holder.SysProcAttr = inNewNamespace()
		if err := holder.Start(); err != nil {
			return nil, err
		}
		pids = append(pids, holder.Process.Pid)
	}
	pids = append(pids, os.Getpid())
	address := func(host int) string { return fmt.Sprintf("10.79.0.%d", host+1) }
	namespace := func(host int) string { return fmt.Sprintf("/proc/%d/ns/net", pids[host]) }
	for host := range pids {
		if err := network.Attach(namespace(host), address(host)); err != nil {
			return nil, errors.Join(err, network.Close())
		}
	}
	return func(node int) (string, []string) {
		return address(node), []string{"nsenter", "--net=" + namespace(node)}
	}, nil
}
