package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"raftboard/tools/peerbench/internal/rig"
)

// side is one contestant of the benchmark: a client process with its own servers.
type side struct {
	name, steps string
	programs    string // the directory with the binary and the clients
	isEarlier   bool
	costs       []cost // of each round

	home    string
	servers servers
	client  rig.Client
}

// cost has the CPU time of both ends, and the time that has passed, in milliseconds.
type cost struct{ client, server, elapsed float64 }

func (c cost) total() float64 { return c.client + c.server }

func (s *side) String() string {
	if s.isEarlier {
		return s.name + ", earlier"
	}
	return s.name
}

func (s *side) start(ctx context.Context, o settings) (err error) {
	if s.home, err = os.MkdirTemp(o.dir, "raftboard-jobs-"); err != nil {
		return err
	}
	home, err := filepath.Abs(s.home) // the servers run in other directories
	if err != nil {
		return err
	}
	if s.name == bullMQ {
		s.servers, err = startRedis(ctx, home)
	} else {
		var started nodes
		started.Nodes, err = rig.StartNodes(ctx, filepath.Join(s.programs, "raftboard"), home, o.nodes)
		s.servers = started
	}
	if err != nil {
		return err
	}
	program := map[string][]string{
		"go":           {"./goclient"},
		"python":       {"python", "client.py", "threads"},
		"python-async": {"python", "client.py", "asyncio"},
		"typescript":   {"node", "client.mjs"},
		bullMQ:         {"node", "bullmq/bullmq.mjs"},
	}[s.name]
	s.client, err = rig.StartClient(ctx, s.programs, home, s.servers.Environment(), append(program, s.steps, strconv.Itoa(o.slots))...)
	return err
}

func (s *side) close() error {
	s.client.Close()
	if s.servers != nil {
		s.servers.Close()
	}
	return os.RemoveAll(s.home)
}

// turn lets the client post and run one batch, checks the results, and returns the mean cost of a job.
func (s *side) turn(ctx context.Context, work batch) (cost, error) {
	// A client whose jobs fail would never answer.
	ctx, cancel := context.WithTimeout(ctx, time.Minute+time.Duration(len(work.items))*time.Second)
	defer cancel()
	defer s.client.KillWhenDone(ctx)()

	items, _ := json.Marshal(work.items) // every string has an encoding
	if _, err := s.client.Ask(string(items)); err != nil {
		return cost{}, err
	}
	before, err := s.spent()
	if err != nil {
		return cost{}, err
	}
	began := time.Now()
	if _, err := s.client.Ask("run"); err != nil {
		return cost{}, err
	}
	if err := s.servers.awaitResults(ctx, work.pattern); err != nil {
		return cost{}, err
	}
	elapsedMs := time.Since(began).Seconds() * 1000
	after, err := s.spent()
	if err != nil {
		return cost{}, err
	}
	results, err := s.client.Ask(work.pattern)
	if err != nil {
		return cost{}, err
	}
	jobs := float64(len(work.items))
	return cost{(after.client - before.client) / jobs, (after.server - before.server) / jobs, elapsedMs / jobs}, work.check(results)
}

func (s *side) spent() (cost, error) {
	client, clientErr := rig.CPUMillis(s.client.PID())
	server, serverErr := rig.CPUMillis(s.servers.PIDs()...)
	return cost{client: client, server: server}, errors.Join(clientErr, serverErr)
}
