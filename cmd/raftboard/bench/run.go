package bench

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"raftboard/client/localcluster"
	"raftboard/fsm/state"
	"raftboard/internal/platform"
)

// Options of Run.
type Options struct {
	Workloads   []string
	Callers     []int // each workload runs with each of these numbers
	Connections int
	Watchers    int // of the workload watch
	Stalled     int // of them, that never read
	Loops       int // of the workload hold
	Leases      int // of each of them
	Items       int // of the workload work
	Rate        int // operations a second at most; 0: as fast as they are answered
	Size        int // bytes of a value
	Warmup      time.Duration
	Duration    time.Duration
	As          string // the principal: keys of its own have its name
	Token       string // or TokenFile: as client.Config has them
	TokenFile   string

	Endpoints []string                    // of a cluster that runs; nil: three nodes are started
	Binary    string                      // this program, for the nodes
	Dir       string                      // for their data; "": RealDisk finds one
	Encrypt   bool                        // the nodes that are started speak TLS
	TLS       func() (*tls.Config, error) // with nodes that run; nil is plaintext
	NodeFlags []string                    // of serve, "--log-store=boltdb", for every node

	ProfileDir string // gets CPU profiles of the nodes and of this process; "": none are taken

	Progress func(string) // what is under way
}

// Validate says what cannot be run.
func (o *Options) Validate() error {
	for _, w := range o.Workloads {
		if !slices.Contains(Workloads(), w) {
			return fmt.Errorf("--workload %q is none of %s", w, strings.Join(Workloads(), ", "))
		}
	}
	for _, n := range o.Callers {
		if n < 1 || n > 10_000 {
			return fmt.Errorf("--callers %d: it takes 1 to 10000", n)
		}
	}
	switch {
	case len(o.Workloads) == 0 || len(o.Callers) == 0:
		return errors.New("--workload and --callers name at least one each")
	case o.Connections < 1 || o.Connections > 1000:
		return fmt.Errorf("--connections %d: it takes 1 to 1000", o.Connections)
	case o.Watchers < 1 || o.Watchers > 10_000:
		return fmt.Errorf("--watchers %d: it takes 1 to 10000", o.Watchers)
	case o.Stalled < 0 || o.Stalled >= o.Watchers:
		return fmt.Errorf("--stalled %d: somebody of %d watchers has to read", o.Stalled, o.Watchers)
	case o.Loops < 1 || o.Loops > heldAtMost || o.Leases < 0 || o.Leases > state.MaxTxn:
		return fmt.Errorf("--loops %d --leases %d: it takes 1 to %d loops, of up to %d leases", o.Loops, o.Leases, heldAtMost, state.MaxTxn)
	case o.Items < 1 && slices.ContainsFunc(o.Workloads, isBacklog):
		return fmt.Errorf("--items %d: it takes 1 or more", o.Items)
	case o.Rate < 0:
		return fmt.Errorf("--rate %d: it takes 0 or more", o.Rate)
	case o.Size < 2 || o.Size > 64<<10:
		return fmt.Errorf("--size %d: a value has 2 to %d bytes", o.Size, 64<<10)
	case o.Duration <= 0 || o.Warmup < 0:
		return fmt.Errorf("--duration %v --warmup %v: there must be a time to measure", o.Duration, o.Warmup)
	case o.Encrypt && o.Endpoints != nil:
		return errors.New("--tls is for nodes that are started here; those of --endpoints (or RAFTBOARD_ENDPOINTS: unset it) are asked with --cacert")
	case o.ProfileDir != "" && o.Endpoints != nil:
		return errors.New("--profile-dir is for nodes that are started here; ask those of --endpoints at /debug/pprof/ on their admin port")
	case o.ProfileDir != "" && o.Duration < time.Second:
		return errors.New("--profile-dir needs a --duration of at least 1s")
	case len(o.NodeFlags) > 0 && o.Endpoints != nil:
		return errors.New("--node-flag is for nodes that are started here, and --endpoints names others")
	}
	return nil
}

func isBacklog(workload string) bool { return workload == "work" || workload == "work-rules" }

// Row is what one workload did.
type Row struct {
	Workload  string
	Callers   int
	Elections int // terms that began under the load, warm-up included: without a fault there should be none
	*Sample
}

// Run measures the workloads in turn, each on a board of its own, and deletes everything it made.
// Rows that were measured are returned with an error too.
func Run(ctx context.Context, o Options) (rows []Row, err error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	measure := o.measure
	var pids func() []int
	if o.Endpoints == nil {
		o.Progress("starting three nodes")
		cluster, end, err := startNodes(ctx, &o)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, end()) }()
		o.Endpoints, o.TLS = cluster.Endpoints(0), cluster.TLS
		if o.ProfileDir != "" {
			measure = func(ctx context.Context, workload string, l Load) ([]Row, error) {
				return o.measureWithProfiles(ctx, cluster, workload, l)
			}
		}
		pids = func() (out []int) {
			for _, n := range cluster.Nodes {
				out = append(out, n.PID())
			}
			return out
		}
	}
	for _, workload := range o.Workloads {
		for _, callers := range o.Callers {
			if (workload == "watch" || workload == "hold") && callers != o.Callers[0] {
				continue // it has one caller, however many others have
			}
			extent := fmt.Sprint(o.Warmup + o.Duration)
			if isBacklog(workload) {
				extent = fmt.Sprint(o.Items, " items")
			}
			o.Progress(fmt.Sprintf("%s with %d callers for %s", workload, callers, extent))
			l := Load{Callers: callers, Rate: o.Rate, Warmup: o.Warmup, Duration: o.Duration, Nodes: pids, Kind: Kind}
			more, err := measure(ctx, workload, l)
			if err != nil {
				return rows, fmt.Errorf("%s: %w", workload, err)
			}
			rows = append(rows, more...)
		}
	}
	return rows, nil
}

func startNodes(ctx context.Context, o *Options) (c *localcluster.Cluster, end func() error, err error) {
	parent := o.Dir
	if parent == "" {
		if parent, err = RealDisk(); err != nil {
			return nil, nil, err
		}
	}
	home, err := os.MkdirTemp(parent, "raftboard-bench-")
	if err != nil {
		return nil, nil, err
	}
	c, err = localcluster.Start(ctx, localcluster.Options{Binary: o.Binary, Dir: home, Nodes: 3, TLS: o.Encrypt, As: "bench", Flags: o.NodeFlags,
		Say: func(string, string) {}})
	if err == nil {
		err = c.AwaitLevel(ctx)
	}
	end = func() error {
		c.Close()
		return platform.WhenNotInUse(func() error { return os.RemoveAll(home) })
	}
	if err != nil {
		return nil, nil, errors.Join(err, end())
	}
	return c, end, nil
}

// measure runs one workload on a new board.
func (o *Options) measure(ctx context.Context, workload string, l Load) (rows []Row, err error) {
	b, err := OpenBoard(ctx, Target{Endpoints: o.Endpoints, TLS: o.TLS, As: o.As, Token: o.Token, TokenFile: o.TokenFile,
		Connections: o.Connections, Callers: l.Callers, Size: o.Size})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	before, err := b.term(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		after, failed := b.term(ctx)
		if failed == nil && after < before {
			failed = errors.New("no leader is known any more")
		}
		if err = errors.Join(err, failed); failed != nil {
			return
		}
		for i := range rows {
			rows[i].Elections = int(after - before)
		}
	}()
	switch workload {
	case "watch":
		if err := b.Stall(ctx, o.Stalled); err != nil {
			return nil, err
		}
		writes, deliveries, err := l.Fanout(ctx, o.Watchers-o.Stalled, b.Feed())
		if err != nil {
			return nil, err
		}
		return []Row{{Workload: "watch: writes", Callers: 1, Sample: writes},
			{Workload: "watch: events", Callers: o.Watchers - o.Stalled, Sample: deliveries}}, nil
	case "work", "work-rules":
		backlog := b.Backlog
		if workload == "work-rules" {
			backlog = b.BacklogWithRules
		}
		s, err := l.Drain(ctx, backlog(o.Items))
		if err != nil {
			return nil, err
		}
		return []Row{{Workload: workload, Callers: l.Callers, Sample: s}}, nil
	case "hold":
		s, err := b.hold(ctx, l, o.Loops, o.Leases)
		if err != nil {
			return nil, err
		}
		return []Row{{Workload: "hold: keepalives", Callers: o.Loops, Sample: s}}, nil
	}
	work, err := b.Work(ctx, workload)
	if err != nil {
		return nil, err
	}
	s, err := l.Run(ctx, work)
	if err != nil {
		return nil, err
	}
	return []Row{{Workload: workload, Callers: l.Callers, Sample: s}}, nil
}

// RealDisk finds a directory for data whose syncs are to count: one for temporary files may be kept
// in memory.
func RealDisk() (string, error) {
	for _, dir := range []string{os.TempDir(), "/var/tmp", "."} {
		if platform.OnDisk(dir) {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%s is kept in memory, where a sync costs nothing: name a directory on a disk with --dir", os.TempDir())
}
