package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"raftboard/cmd/raftboard/bench"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "peerbench:", err)
		stop()
		os.Exit(1)
	}
}

// settings are what the command line says.
type settings struct {
	options
	nodeFlags []string
	dir       string
	keep      bool
	json      bool
	ours      string // binaries that are there; "": they are built
	theirs    string
}

func parse() (s settings, err error) {
	var callers, list, format string
	flag.IntVar(&s.rounds, "rounds", 5, "how often every workload runs on both sides")
	flag.DurationVar(&s.duration, "duration", 2*time.Second, "how long one side is measured")
	flag.DurationVar(&s.warmup, "warmup", time.Second, "before that")
	flag.StringVar(&callers, "callers", "1,64,256", "callers at the same time; every number is measured")
	flag.StringVar(&list, "workloads", strings.Join(workloads(), ","), "what is measured")
	flag.IntVar(&s.watchers, "watchers", 1000, "of the workloads watch and streams")
	flag.IntVar(&s.writes, "writes", 50_000, "of the workload restart, before a node is killed and started again")
	flag.IntVar(&s.connections, "connections", 8, "that callers share, on both sides")
	flag.StringVar(&s.dir, "dir", "", "where all data is kept meanwhile (default: for temporary files, if that is a disk)")
	flag.Float64Var(&s.foreign, "foreign", 0.08, "a round is dropped if others took more than this share of the processors")
	flag.StringVar(&s.ours, "raftboard", "", "a raftboard binary (default: built from this source)")
	flag.StringVar(&s.theirs, "etcd", "", "an etcd binary (default: built from the module that go.mod names)")
	flag.BoolVar(&s.keep, "keep", false, "leave data and logs behind")
	flag.StringVar(&format, "o", "table", "table (Markdown) or json")
	flag.Func("node-flag", "a flag of serve for the raftboard nodes, as --node-flag=--log-level=warn; may be repeated", func(f string) error {
		s.nodeFlags = append(s.nodeFlags, f)
		return nil
	})
	flag.Parse()
	s.json, s.workloads = format == "json", strings.Split(list, ",")
	for _, text := range strings.Split(callers, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > 10_000 {
			return s, fmt.Errorf("--callers %q: numbers from 1 to 10000, with commas between", callers)
		}
		s.callers = append(s.callers, n)
	}
	for _, w := range s.workloads {
		if !slices.Contains(workloads(), w) {
			return s, fmt.Errorf("--workloads: %q is none of %s", w, strings.Join(workloads(), ", "))
		}
	}
	switch {
	case flag.NArg() > 0:
		return s, fmt.Errorf("unexpected argument %q; --help lists the flags", flag.Arg(0))
	case format != "table" && format != "json":
		return s, fmt.Errorf("-o %q is neither table nor json", format)
	case s.rounds < 1 || s.duration <= 0 || s.warmup < 0 || s.watchers < 1 || s.writes < 1 || s.connections < 1:
		return s, errors.New("--rounds, --duration, --watchers, --writes and --connections must be above zero")
	}
	return s, nil
}

func run(ctx context.Context) (err error) {
	s, err := parse()
	if err != nil {
		return err
	}
	if s.dir == "" {
		if s.dir, err = bench.RealDisk(); err != nil {
			return err
		}
	}
	home, err := os.MkdirTemp(s.dir, "raftboard-peerbench-")
	if err != nil {
		return err
	}
	defer func() {
		if s.keep {
			fmt.Fprintln(os.Stderr, "data and logs are kept in", home)
		} else {
			err = errors.Join(err, os.RemoveAll(home))
		}
	}()
	shown := term.IsTerminal(int(os.Stderr.Fd()))
	r := &runner{o: s.options, progress: func(format string, args ...any) {
		if shown {
			fmt.Fprintf(os.Stderr, "\r\x1b[K"+format, args...)
		}
	}}
	err = r.measure(ctx, home, s)
	r.progress("")
	return errors.Join(err, r.report(s.json))
}

// measure starts both sides, lets them take turns, and ends them.
func (r *runner) measure(ctx context.Context, home string, s settings) error {
	if err := r.build(ctx, home, &s); err != nil {
		return err
	}
	r.progress("starting three nodes of each")
	b, err := startBoard(ctx, s.ours, home, r.o.connections, s.nodeFlags)
	if err != nil {
		return err
	}
	e, err := startEtcd(ctx, s.theirs, home, r.o.connections)
	if err != nil {
		return errors.Join(err, b.close())
	}
	r.ours, r.theirs = b, e
	return errors.Join(r.run(ctx), b.close(), e.close())
}

func (r *runner) report(asJSON bool) error {
	var rows []row
	var failed []string
	for _, one := range r.results {
		rows = append(rows, one.row())
		for _, why := range one.failures {
			failed = append(failed, fmt.Sprintf("%s with %d: %s", one.workload, one.callers, why))
		}
	}
	if len(rows) == 0 {
		return nil
	}
	print := printTable
	if asJSON {
		print = printJSON
	}
	if err := print(os.Stdout, rows); err != nil || len(failed) == 0 {
		return err
	}
	return errors.New("rounds that failed have no figures:\n" + strings.Join(failed, "\n"))
}

// build makes the binaries that were not given: ours of the source that this module stands in, with its
// own versions of libraries, and theirs of the module that go.mod names.
func (r *runner) build(ctx context.Context, home string, s *settings) error {
	if s.ours == "" {
		r.progress("building raftboard")
		source, err := goTool(ctx, "list", "-m", "-f", "{{.Dir}}", "raftboard")
		if err != nil {
			return err
		}
		s.ours = filepath.Join(home, "raftboard.bin")
		if _, err := goTool(ctx, "build", "-C", source, "-o", s.ours, "./cmd/raftboard"); err != nil {
			return err
		}
	}
	if s.theirs == "" {
		r.progress("building etcd, which takes some minutes the first time")
		s.theirs = filepath.Join(home, "etcd.bin")
		if _, err := goTool(ctx, "build", "-o", s.theirs, "go.etcd.io/etcd/server/v3"); err != nil {
			return err
		}
	}
	return nil
}

func goTool(ctx context.Context, args ...string) (string, error) {
	var words strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = &words
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%srun it in cmd/peerbench: go run -C cmd/peerbench .", strings.Join(args, " "), err, words.String())
	}
	return strings.TrimSpace(string(out)), nil
}
