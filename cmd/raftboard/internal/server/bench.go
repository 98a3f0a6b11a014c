package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/bench"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
)

func (a *app) benchCommand() *cobra.Command {
	o := bench.Options{}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "bench", Short: "Measure throughput, latency and CPU time under load",
		Long: `Without --endpoints, RAFTBOARD_ENDPOINTS or --profile, bench starts three temporary nodes; only then can it
report their CPU time. It works on a board that it deletes afterwards. If any operation is refused,
the workload gets no figures, and bench exits with 1.`,
		Example: `raftboard bench --workload set,get --callers 1,64,256`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			// A benchmark must not load a real cluster just because the user is logged in to it. So a profile counts only if the user
			// has typed --profile.
			namesProfile := a.g.Typed("profile") && a.g.Profile != profile.None && a.g.Profile != ""
			if c.Flags().Changed("endpoints") || namesProfile {
				if err := a.remote.SignIn(); err != nil {
					return err
				}
				o.Endpoints = a.g.Endpoints
			}
			var err error
			if o.TLS, err = a.g.Secure(); err != nil {
				return err
			}
			return a.bench(ctx, o)
		}})
	f := c.Flags()
	f.StringSliceVar(&o.Workloads, "workload", []string{"set"}, "run these workloads in turn: "+strings.Join(bench.Workloads(), ", "))
	f.IntSliceVar(&o.Callers, "callers", []int{16}, "run this many concurrent callers; several numbers run in turn")
	f.IntVar(&o.Connections, "connections", 8, "share this many connections among the callers")
	f.IntVar(&o.Watchers, "watchers", 100, "in the watch workload, run this many watchers of one writer")
	f.IntVar(&o.Stalled, "stalled", 0, "in the watch workload, let this many watchers never read")
	f.IntVar(&o.Loops, "loops", 1000, "in the hold workload, keep this many loops alive")
	f.IntVar(&o.Leases, "leases", 5, "in the hold workload, give each loop this many 30s leases; measure for longer than that")
	f.IntVar(&o.Items, "items", 100_000, "in the work and work-rules workloads, post and finish this many items, whatever --duration, --warmup and --rate say")
	f.IntVar(&o.Rate, "rate", 0, "send at most this many operations a second in total (default: no limit, or 5 in hold)")
	f.IntVar(&o.Size, "size", 256, "write values of this many bytes")
	f.DurationVar(&o.Duration, "duration", 10*time.Second, "measure each workload for this long")
	f.DurationVar(&o.Warmup, "warmup", 5*time.Second, "run each workload for this long before measuring")
	f.StringVar(&o.Dir, "dir", "", "keep the temporary nodes' data here (default: the temporary directory, if it is on a disk)")
	f.StringVar(&o.ProfileDir, "profile-dir", "", "write CPU profiles of the nodes and the client, each as long as --duration, to this directory")
	f.BoolVar(&o.Encrypt, "tls", false, "make the temporary nodes use TLS")
	f.StringArrayVar(&o.NodeFlags, "node-flag", nil, "pass this flag to the temporary nodes, as in --node-flag=--log-level=warn; repeatable")
	return c
}

func (a *app) bench(ctx context.Context, o bench.Options) error {
	var err error
	if o.As, err = a.g.WhoAmI(); err != nil {
		return err
	}
	if o.Binary, err = os.Executable(); err != nil {
		return err
	}
	if o.Dir != "" { // the nodes run in another directory
		if o.Dir, err = filepath.Abs(o.Dir); err != nil {
			return err
		}
	}
	if err := o.Validate(); err != nil {
		return exitcode.Usagef("raftboard bench --help", "%v", err)
	}
	if o.Endpoints != nil {
		c, err := a.remote.Connect(ctx)
		if err != nil {
			return err
		}
		you, err := c.Cluster().WhoAmI(ctx)
		if err != nil {
			return cli.Refused(err)
		}
		cfg, err := a.remote.ClientConfig()
		// The token is read once, now, because a profile's file may later hold the token of another cluster.
		if err == nil && cfg.TokenFunc != nil {
			cfg.Token, err = cfg.TokenFunc()
		}
		if err != nil {
			return err
		}
		o.As, o.Token, o.TokenFile = cmp.Or(you.ActingFor, you.Principal), cfg.Token, cfg.TokenFile
		a.console.Warn("the load goes to %s", strings.Join(o.Endpoints, ", "))
	}
	o.Progress = a.console.ShowProgress
	rows, err := bench.Run(ctx, o)
	o.Progress("")
	if len(rows) > 0 {
		err = errors.Join(err, a.console.Out.Print(benchView(rows)))
	}
	if err != nil {
		return cli.Refused(err)
	}
	for _, r := range rows {
		if err := r.Failed(); err != nil {
			return &exitcode.Error{Status: exitcode.Other, Msg: fmt.Sprintf("%s with %d callers: %v", r.Workload, r.Callers, err)}
		}
	}
	return nil
}

// benchView renders the rows for every output format. A row that failed has its errors in place of figures.
func benchView(rows []bench.Row) render.View {
	t := &render.Table{Columns: render.Cols("WORKLOAD", "CALLERS", "OPS/S", "P50 MS", "P90", "P99", "P99.9", "MAX", "NODE CPU US/OP", "CLIENT CPU", "NODE CORES", "ELECTIONS", "ERRORS")}
	v := render.View{Table: t}
	for _, r := range rows {
		o := render.Obj("workload", r.Workload, "callers", r.Callers, "ops", r.Ops, "seconds", hundredths(r.Seconds))
		cells := []string{r.Workload, fmt.Sprint(r.Callers)}
		if r.Failed() == nil {
			for _, f := range []struct {
				name   string
				value  float64
				format string
			}{
				{"ops_per_s", r.Rate(), "%.0f"},
				{"p50_ms", r.Millis(50), "%.2f"}, {"p90_ms", r.Millis(90), "%.2f"}, {"p99_ms", r.Millis(99), "%.2f"},
				{"p999_ms", r.Millis(99.9), "%.2f"}, {"max_ms", r.MaxMillis(), "%.2f"},
				{"node_cpu_us_per_op", r.NodeCPU(), "%.0f"}, {"client_cpu_us_per_op", r.SelfCPU(), "%.0f"},
				{"node_cores", r.NodeCores(), "%.2f"},
			} {
				if f.value < 0 { // the figure is unknown, because bench has not started the nodes itself
					cells = append(cells, "")
					continue
				}
				o.Add(f.name, hundredths(f.value))
				cells = append(cells, fmt.Sprintf(f.format, f.value))
			}
		} else {
			const lastColumns = 2 // ELECTIONS and ERRORS, which are filled below
			cells = append(cells, make([]string, len(t.Columns)-lastColumns-len(cells))...)
		}
		o.Add("elections", r.Elections)
		errs := render.Object{}
		for _, kind := range r.Kinds() {
			errs.Add(kind, r.Errors[kind])
		}
		o.Add("errors", errs)
		t.Row(append(cells, fmt.Sprint(r.Elections), cmp.Or(r.Reasons(), "0"))...)
		v.Lines = append(v.Lines, o)
		v.Names = append(v.Names, r.Workload)
	}
	return v
}

func hundredths(x float64) float64 { return float64(int64(x*100+0.5)) / 100 }
