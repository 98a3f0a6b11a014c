package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"raftboard/cmd/raftboard/bench"
	"raftboard/tools/peerbench/internal/rig"
)

const (
	bullMQ     = "bullmq"
	allClients = "go,python,python-async,typescript," + bullMQ
)

type settings struct {
	current, earlier           string // directories that tools/jobs.sh has filled
	manual, dir                string
	clients, steps             []string
	rounds, jobs, slots, nodes int
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "jobs:", err)
		os.Exit(1)
	}
}

func parse() (s settings, err error) {
	flag.StringVar(&s.current, "current", "", "the directory with this tree's binary and clients (set by tools/jobs.sh)")
	flag.StringVar(&s.earlier, "earlier", "", "the same for an earlier release (set by tools/jobs.sh from $RELEASE)")
	flag.StringVar(&s.manual, "manual", "docs", "the directory whose Markdown files give the prose")
	flag.StringVar(&s.dir, "dir", "", "where all data is kept meanwhile (default: for temporary files, if that is a disk)")
	flag.IntVar(&s.rounds, "rounds", 5, "how many turns of each side are measured")
	flag.IntVar(&s.jobs, "jobs", 1000, "the jobs of one turn")
	flag.IntVar(&s.slots, "slots", 32, "how many jobs a worker runs at once")
	flag.IntVar(&s.nodes, "nodes", 1, "the nodes of each raftboard cluster; Redis always runs alone")
	clients := flag.String("clients", allClients, "the clients to measure")
	steps := flag.String("steps", "0,5", "the steps of a job: 0, 5 or both")
	flag.Parse()
	s.clients, s.steps = strings.Split(*clients, ","), strings.Split(*steps, ",")
	switch {
	case s.current == "":
		return s, errors.New("run tools/jobs.sh, which builds the clients")
	case flag.NArg() > 0:
		return s, fmt.Errorf("unexpected argument %q; --help lists the flags", flag.Arg(0))
	case min(s.rounds, s.jobs, s.slots, s.nodes) < 1:
		return s, errors.New("--rounds, --jobs, --slots and --nodes must be above zero")
	}
	return s, errors.Join(rig.CheckChoice("clients", s.clients), rig.CheckChoice("steps", s.steps))
}

func run(ctx context.Context) error {
	s, err := parse()
	if err != nil {
		return err
	}
	text, err := readProse(s.manual)
	if err != nil {
		return err
	}
	if s.dir == "" {
		if s.dir, err = bench.RealDisk(); err != nil {
			return err
		}
	}
	fmt.Print(tableHead)
	for _, steps := range s.steps {
		sides := s.sides(steps)
		if err := s.measure(ctx, sides, text); err != nil {
			return err
		}
		fmt.Print(tableRows(sides))
	}
	if s.earlier == "" {
		return nil
	}
	return s.measureOneSlot(ctx, text)
}

// measureOneSlot compares the time of jobs without steps that run one after the other.
func (s settings) measureOneSlot(ctx context.Context, text prose) error {
	s.slots, s.jobs = 1, max(1, s.jobs/4) // each takes a commit of its own
	sides := slices.DeleteFunc(s.sides("0"), func(one *side) bool { return one.name == bullMQ })
	if err := s.measure(ctx, sides, text); err != nil {
		return err
	}
	fmt.Print(oneSlotHead, oneSlotRows(sides))
	return nil
}

// sides lists the contestants: each client of this tree, and the same client of the earlier release if there is one.
func (s settings) sides(steps string) (sides []*side) {
	for _, name := range s.clients {
		sides = append(sides, &side{name: name, steps: steps, programs: s.current})
		if s.earlier != "" && name != bullMQ {
			sides = append(sides, &side{name: name, steps: steps, programs: s.earlier, isEarlier: true})
		}
	}
	return sides
}

// measure gives each side one turn in each round. A turn is one batch of jobs.
func (s settings) measure(ctx context.Context, sides []*side, text prose) (err error) {
	defer func() {
		for _, one := range sides {
			err = errors.Join(err, one.close())
		}
	}()
	for _, one := range sides {
		if err := one.start(ctx, s); err != nil {
			return fmt.Errorf("starting %s: %w", one, err)
		}
	}
	order := slices.Clone(sides)
	for round := range s.rounds + 1 {
		work := text.batch(round, s.jobs)
		for _, one := range order {
			spent, err := one.turn(ctx, work)
			if err != nil {
				return fmt.Errorf("%s with %s steps: %w", one, one.steps, err)
			}
			if round > 0 { // round 0 only warms the processes up
				one.costs = append(one.costs, spent)
			}
		}
		slices.Reverse(order)
	}
	return nil
}
