package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"raftboard/tools/peerbench/features/faces"
	"raftboard/tools/peerbench/features/input"
	"raftboard/tools/peerbench/internal/rig"
)

const longestTurn = 2 * time.Minute

// contest is one node, and a client for each face.
type contest struct {
	settings
	home    string
	nodes   rig.Nodes
	clients map[string]rig.Client
	boards  int
}

// row is a task with one size of input.
type row struct {
	task
	size  int
	cells map[string]cell // by face; a face without the feature has none
}

func (r row) String() string { return fmt.Sprintf(r.title, r.size) }

// cell is what one turn has taken, in milliseconds.
type cell struct {
	wall, starts       float64 // starts is the part of the wall time that goes to starting commands
	clientCPU, nodeCPU float64
}

func (c *contest) start(ctx context.Context) (err error) {
	if c.nodes, err = rig.StartNodes(ctx, filepath.Join(c.programs, "raftboard"), c.home, 1); err != nil {
		return err
	}
	c.clients = map[string]rig.Client{}
	for _, face := range c.faces {
		program, isScript := map[string][]string{"python": {"python", "client.py"}, "typescript": {"node", "client.mjs"}}[face]
		if !isScript {
			program = []string{"./features", "--serve", face}
		}
		environment := append(c.nodes.Environment(), "RAFTBOARD_AS="+face)
		if c.clients[face], err = rig.StartClient(ctx, c.programs, c.home, environment, program...); err != nil {
			return fmt.Errorf("starting the client for %s: %w", face, err)
		}
	}
	return nil
}

func (c *contest) close() {
	for _, client := range c.clients {
		client.Close()
	}
	if c.nodes.Cluster != nil {
		c.nodes.Close()
	}
}

// measure fills the cells of a row.
func (c *contest) measure(ctx context.Context, r *row) (err error) {
	ctx, stop := context.WithCancel(ctx) // It ends the worker of the row.
	defer stop()
	c.boards++
	name := fmt.Sprint("row-", c.boards)
	s := &stage{size: r.size, source: input.NewSource(c.seed, r.String()), dir: filepath.Join(c.home, name)}
	defer func() { err = errors.Join(err, os.RemoveAll(s.dir)) }()
	if err := s.createBoard(ctx, c.nodes.Client, name); err != nil {
		return err
	}
	nextTurn, err := r.prepare(ctx, s)
	if err != nil {
		return err
	}

	r.cells = map[string]cell{}
	order := slices.Clone(c.faces)
	for round := range c.rounds {
		for _, face := range order {
			t := nextTurn(face, fmt.Sprint(face, "-", round))
			t.order.Board = name
			took, err := c.take(ctx, c.clients[face], t)
			if errors.Is(err, errNotOffered) {
				continue
			} else if err != nil {
				return fmt.Errorf("%s: %w", face, err)
			}
			if round == 0 || took.wall < r.cells[face].wall {
				r.cells[face] = took
			}
		}
		slices.Reverse(order)
	}
	return nil
}

var errNotOffered = errors.New("the face lacks the feature")

// take lets a client take a turn, and checks its answer.
func (c *contest) take(ctx context.Context, client rig.Client, t turn) (cell, error) {
	ctx, cancel := context.WithTimeout(ctx, longestTurn)
	defer cancel()
	defer client.KillWhenDone(ctx)()

	var isOffered bool
	if err := ask(client, string(faces.Encode(t.order)), &isOffered); err != nil {
		return cell{}, err
	} else if !isOffered {
		return cell{}, errNotOffered
	}
	if t.before != nil {
		if err := t.before(); err != nil {
			return cell{}, err
		}
	}
	took, err := c.time(client)
	if err != nil {
		return cell{}, err
	}
	answer, err := client.Ask("answer")
	if err != nil {
		return cell{}, err
	}
	return took, t.check(answer)
}

func (c *contest) time(client rig.Client) (cell, error) {
	clientBefore, nodeBefore, errBefore := c.spent(client)
	began := time.Now()
	var children faces.Children
	if err := ask(client, "run", &children); err != nil {
		return cell{}, err
	}
	wall := time.Since(began).Seconds() * 1000
	clientAfter, nodeAfter, errAfter := c.spent(client)
	return cell{wall, children.StartMillis, clientAfter - clientBefore + children.CPUMillis, nodeAfter - nodeBefore}, errors.Join(errBefore, errAfter)
}

func (c *contest) spent(client rig.Client) (byClient, byNode float64, _ error) {
	byClient, clientErr := rig.CPUMillis(client.PID())
	byNode, nodeErr := rig.CPUMillis(c.nodes.PIDs()...)
	return byClient, byNode, errors.Join(clientErr, nodeErr)
}

func ask(client rig.Client, line string, answer any) error {
	text, err := client.Ask(line)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}
