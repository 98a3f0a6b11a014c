package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/riverqueue/river"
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
	chart     string   // where to draw it; "": nowhere
	from      []string // saved reports, which take the place of a run

	raftboard, etcd, nats string // binaries that are there; "": they are built
	earlier               string // the binary of that peer; "": it is left out
	alsoRTT               time.Duration
	etcdAtLeader          bool
	postgres              string // the directory of its programs; "": it is searched for
	riverCooldown         time.Duration
}

const mostCallers = 10_000

func parse() (s settings, err error) {
	var callers, list, against, format string
	flag.IntVar(&s.rounds, "rounds", 5, "how often every workload runs on every side")
	flag.DurationVar(&s.duration, "duration", 2*time.Second, "how long one side is measured")
	flag.DurationVar(&s.warmup, "warmup", time.Second, "before that")
	flag.StringVar(&callers, "callers", "1,64,256", "callers at the same time; every number is measured")
	flag.StringVar(&list, "workloads", strings.Join(workloads(), ","), "what is measured; set:etcd compares a workload with that peer only")
	flag.StringVar(&against, "peers", strings.Join(peers(), ","), "what raftboard is compared with; nats-sync syncs every write, and nats does not")
	flag.IntVar(&s.longRounds, "long-rounds", 1, "--rounds of the workload restart, and of set-long, which runs with the largest number of callers")
	flag.DurationVar(&s.longDuration, "long-duration", time.Minute, "--duration of the workload set-long")
	flag.IntVar(&s.watchers, "watchers", 1000, "of the workloads watch and streams")
	flag.IntVar(&s.writes, "writes", 50_000, "of the workload restart, before a node is killed and started again")
	flag.IntVar(&s.items, "items", 100_000, "of the workloads work and work-rules, which run with the largest number of callers")
	flag.IntVar(&s.entries, "entries", 100_000, "of the workloads of search")
	flag.IntVar(&s.commands, "commands", 2000, "how often the workload work-command runs cat")
	flag.IntVar(&s.connections, "connections", 8, "that callers share, on every side")
	flag.StringVar(&s.dir, "dir", "", "where all data is kept meanwhile (default: for temporary files, if that is a disk)")
	flag.Float64Var(&s.foreign, "foreign", 0.08, "a round is dropped if others took more than this share of the processors")
	flag.StringVar(&s.raftboard, "raftboard", "", "a raftboard binary (default: built from this source)")
	flag.Func("earlier", "a raftboard binary of 0.4.0 or later, for the peer earlier (default: that peer is left out)", func(path string) (err error) {
		s.earlier, err = filepath.Abs(path) // the nodes run in other directories
		return err
	})
	flag.StringVar(&s.etcd, "etcd", "", "an etcd binary (default: built from the module that go.mod names)")
	flag.StringVar(&s.nats, "nats", "", "a nats-server binary (default: built from the module that go.mod names)")
	flag.StringVar(&s.postgres, "postgres", "", "the directory with initdb and postgres, for River (default: the PATH, then "+debianPostgres+")")
	flag.DurationVar(&s.riverCooldown, "river-cooldown", riverCooldown, "River's FetchCooldown")
	flag.BoolVar(&s.etcdAtLeader, "etcd-at-leader", false, "connect etcd's callers to its leader only (default: to all nodes, as its client does)")
	flag.DurationVar(&s.rtt, "rtt", 0, "the round trip between any two nodes, such as 80ms; it needs root, and measures set and get with 1, 16 and 256 callers by default")
	flag.DurationVar(&s.alsoRTT, "also-rtt", 0, "at the end, measure set and get again with this --rtt")
	flag.StringVar(&s.chart, "chart", "", "also draw the ratios into this SVG file")
	flag.Func("from", "measure nothing, and report these saved outputs of -o json, with commas between; later rows replace earlier ones", func(paths string) error {
		s.from = append(s.from, strings.Split(paths, ",")...)
		return nil
	})
	flag.BoolVar(&s.keep, "keep", false, "leave data and logs behind")
	flag.StringVar(&format, "o", "table", "table (Markdown) or json")
	flag.Func("node-flag", "a flag of serve for the raftboard nodes, as --node-flag=--log-level=warn; may be repeated", func(f string) error {
		s.nodeFlags = append(s.nodeFlags, f)
		return nil
	})
	flag.Parse()
	chosen := list != flag.Lookup("workloads").DefValue
	if s.rtt > 0 {
		given := map[string]bool{}
		flag.Visit(func(f *flag.Flag) { given[f.Name] = true })
		if !given["callers"] {
			callers = "1,16,256"
		}
		if !given["workloads"] {
			list = set + "," + get
		}
	}
	s.json, s.workloads = format == "json", strings.Split(list, ",")
	for _, text := range strings.Split(callers, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > mostCallers {
			return s, fmt.Errorf("--callers %q: numbers from 1 to 10000, with commas between", callers)
		}
		s.callers = append(s.callers, n)
	}
	for _, w := range s.workloads {
		if w, _, _ := strings.Cut(w, ":"); !slices.Contains(workloads(), w) {
			return s, fmt.Errorf("--workloads: %q is none of %s", w, strings.Join(workloads(), ", "))
		}
	}
	s.peers = strings.Split(against, ",")
	for _, p := range s.peers {
		if !slices.Contains(peers(), p) {
			return s, fmt.Errorf("--peers: %q is none of %s", p, strings.Join(peers(), ", "))
		}
	}
	if s.earlier == "" {
		if slices.Contains(s.peers, earlier) && against != flag.Lookup("peers").DefValue {
			return s, errors.New("--peers: give the binary of the peer earlier with --earlier")
		}
		s.peers = slices.DeleteFunc(s.peers, func(p string) bool { return p == earlier })
	}
	if chosen {
		for _, w := range s.workloads {
			if !slices.ContainsFunc(s.plan(), func(r *result) bool { return r.chosenBy(w) }) {
				return s, fmt.Errorf("--workloads: %s is not compared with any of --peers %s (the peer earlier needs --earlier)", w, strings.Join(s.peers, ","))
			}
		}
	}
	switch {
	case s.alsoRTT != 0 && (s.alsoRTT < 0 || s.alsoRTT > time.Second || s.rtt != 0 || len(s.farWorkloads()) == 0):
		return s, errors.New("--also-rtt takes a time up to 1s, needs set or get in --workloads, and cannot go with --rtt")
	case s.rtt < 0 || s.rtt > time.Second:
		return s, fmt.Errorf("--rtt %v: give a time from 0 to 1s", s.rtt)
	case s.rtt > 0 && slices.ContainsFunc(s.plan(), func(r *result) bool { return r.peer == riverPeer || r.peer == xargsPeer || r.peer == sqlitePeer }):
		return s, errors.New("--rtt delays only raftboard, etcd and NATS: leave work, work-command and the searches out of --workloads")
	case s.rtt > 0 && len(s.plan()) == 0:
		return s, errors.New("--rtt delays only raftboard, etcd and NATS: name etcd, nats-sync or nats in --peers")
	case s.rtt+s.alsoRTT > 0 && os.Geteuid() != 0:
		return s, errors.New("--rtt creates network namespaces: run peerbench as root")
	case s.longRounds < 1 || s.longDuration <= 0:
		return s, errors.New("--long-rounds and --long-duration must be above zero")
	case s.items < 1 || s.entries < 1 || s.commands < 1:
		return s, errors.New("--items, --entries and --commands must be above zero")
	case s.riverCooldown < river.FetchCooldownMin:
		return s, fmt.Errorf("--river-cooldown %v: River takes %v or more", s.riverCooldown, river.FetchCooldownMin)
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
	if s.from != nil {
		rows, err := loadRows(s.from)
		if err != nil {
			return err
		}
		return s.report(rows)
	}
	if err := s.locatePostgres(debianPostgres, os.Stderr); err != nil {
		return err
	}
	if s.dir == "" {
		if s.dir, err = bench.RealDisk(); err != nil {
			return err
		}
	}
	if s.dir, err = filepath.Abs(s.dir); err != nil { // the nodes run in other directories
		return err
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
	r := &runner{o: s.options, results: s.plan(), systems: map[string]system{}, progress: func(format string, args ...any) {
		if shown {
			fmt.Fprintf(os.Stderr, "\r\x1b[K"+format, args...)
		}
	}}
	err = r.measure(ctx, home, &s)
	r.progress("")
	var rows []row
	for _, one := range r.results {
		if len(one.pairs)+one.dropped+len(one.failures) > 0 { // a run that ends early does not reach all
			rows = append(rows, one.row())
		}
	}
	if err == nil && s.alsoRTT > 0 {
		var far []row
		far, err = s.measureFar(ctx, home)
		rows = append(rows, far...)
	}
	if len(rows) == 0 {
		return err
	}
	return errors.Join(err, s.report(rows))
}

// locatePostgres finds the programs that River needs. Without them it leaves River out and says so, unless
// nothing else is to be measured.
func (s *settings) locatePostgres(pattern string, warnings io.Writer) (err error) {
	if !slices.ContainsFunc(s.plan(), func(r *result) bool { return r.peer == riverPeer }) {
		return nil
	}
	if s.postgres, err = findPostgres(s.postgres, pattern); !errors.Is(err, errNoPostgres) {
		return err
	}
	s.peers = slices.DeleteFunc(s.peers, func(p string) bool { return p == riverPeer })
	if len(s.plan()) == 0 {
		return err
	}
	_, err = fmt.Fprintln(warnings, "peerbench: River is left out, because", err)
	return err
}

// measure starts the systems that are needed, lets them take turns, and ends them.
func (r *runner) measure(ctx context.Context, home string, s *settings) (err error) {
	needed := []string{raftboard}
	for _, one := range r.results {
		if !slices.Contains(needed, one.peer) {
			needed = append(needed, one.peer)
		}
	}
	if err := r.build(ctx, home, needed, s); err != nil {
		return err
	}
	where := onLoopback
	if s.rtt > 0 {
		if os.Getenv(isolatedVariable) == "" {
			return s.runIsolated(ctx, home, os.Stdout)
		}
		s.nodeFlags = append(s.nodeFlags, "--unsafe-no-auth-on-network") // nobody else can reach these namespaces
		if where, err = farSites(s.rtt); err != nil {
			return err
		}
	}
	defer func() {
		for _, one := range r.systems {
			err = errors.Join(err, one.close())
		}
	}()
	for _, name := range needed {
		r.progress("starting %s", name)
		started, err := s.start(ctx, name, filepath.Join(home, name), where)
		if err != nil {
			return err
		}
		r.systems[name] = started
	}
	return r.run(ctx)
}

func (s settings) start(ctx context.Context, name, home string, where site) (system, error) {
	if err := os.Mkdir(home, 0o700); err != nil {
		return nil, err
	}
	switch name {
	case raftboard:
		return startBoard(ctx, s.raftboard, home, where, s.connections, s.rtt > 0, s.nodeFlags)
	case earlier:
		return startBoard(ctx, s.earlier, home, where, s.connections, s.rtt > 0, s.nodeFlags)
	case sqlitePeer:
		return sqlite{home}, nil
	case etcdPeer:
		return startEtcd(ctx, s.etcd, home, where, s.connections, s.etcdAtLeader || s.rtt > 0)
	case riverPeer:
		c, err := startPostgres(ctx, s.postgres, home)
		return &riverQueue{postgresCluster: c, connections: s.connections, cooldown: s.riverCooldown}, err
	case xargsPeer:
		return xargs{home}, nil
	}
	return startNATS(ctx, s.nats, home, where, s.connections, name == natsSync)
}

func (s settings) report(rows []row) error {
	print := printTable
	if s.json {
		print = printJSON
	}
	if err := print(os.Stdout, rows); err != nil {
		return err
	}
	if s.chart != "" {
		image, err := drawChart(rows)
		if err == nil {
			err = os.WriteFile(s.chart, image, 0o644)
		}
		if err != nil {
			return err
		}
	}
	var failed []string
	for _, r := range rows {
		for _, why := range r.Failures {
			failed = append(failed, fmt.Sprintf("%s with %d: %s", r.Workload, r.Callers, why))
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return errors.New("rounds that failed have no figures:\n" + strings.Join(failed, "\n"))
}

// build makes the binaries that were not given: ours of the source that this module stands in, with its
// own versions of libraries, and the peers' of the modules that go.mod names.
func (r *runner) build(ctx context.Context, home string, needed []string, s *settings) (err error) {
	for _, name := range needed {
		binary, pkg := &s.nats, "github.com/nats-io/nats-server/v2"
		switch name {
		case raftboard:
			binary, pkg = &s.raftboard, "./cmd/raftboard"
		case etcdPeer:
			binary, pkg = &s.etcd, "go.etcd.io/etcd/server/v3"
		case riverPeer, xargsPeer, sqlitePeer, earlier: // their programs are installed
			continue
		}
		if *binary != "" {
			continue
		}
		r.progress("building %s, which takes some minutes the first time", name)
		source := "."
		if name == raftboard {
			if source, err = goTool(ctx, "list", "-m", "-f", "{{.Dir}}", "raftboard"); err != nil {
				return err
			}
		}
		*binary = filepath.Join(home, name+".bin")
		if _, err := goTool(ctx, "build", "-C", source, "-o", *binary, pkg); err != nil {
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
		return "", fmt.Errorf("go %s: %w\n%srun `go run -C tools/peerbench .` at the top of the repository", strings.Join(args, " "), err, words.String())
	}
	return strings.TrimSpace(string(out)), nil
}
