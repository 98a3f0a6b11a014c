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

	"raftboard/cmd/raftboard/bench"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
)

func (a *app) benchCommand() *cobra.Command {
	o := bench.Options{}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "bench", Short: "Measure a cluster under load: operations a second, latencies, CPU time",
		Long: "Callers do one operation after the other over shared connections, on a board that is deleted afterwards. Without\n" +
			"--endpoints or RAFTBOARD_ENDPOINTS it starts three nodes on this machine, with their data on a disk, and removes\n" +
			"them. A workload with refusals has no figures, and the exit status is 1. CPU is that of all nodes, and of this\n" +
			"process, for one operation; of nodes that it did not start it is not known.",
		Examples: [2]string{`raftboard bench --workload set,get --callers 1,64,256`, `raftboard bench --workload hold --loops 10000 --leases 5 --duration 1m`},
		Args:     cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if c.Flags().Changed("endpoints") {
				o.Endpoints = a.g.Endpoints
			}
			var err error
			if o.TLS, err = a.g.Secure(); err != nil {
				return err
			}
			return a.bench(ctx, o)
		}})
	f := c.Flags()
	f.StringSliceVar(&o.Workloads, "workload", []string{"set"}, strings.Join(bench.Workloads(), ", ")+"; several run in turn")
	f.IntSliceVar(&o.Callers, "callers", []int{16}, "each has one operation on its way; several numbers run in turn")
	f.IntVar(&o.Connections, "connections", 8, "that the callers share")
	f.IntVar(&o.Watchers, "watchers", 100, "of the workload watch, which has one writer")
	f.IntVar(&o.Stalled, "stalled", 0, "of the watchers, that never read")
	f.IntVar(&o.Loops, "loops", 1000, "of the workload hold, which times a keepalive while clients keep them alive; an expired lease is an error")
	f.IntVar(&o.Leases, "leases", 5, "that each of these loops holds, for 30 s from a renewal: measure for longer")
	f.IntVar(&o.Rate, "rate", 0, "operations a second of all callers, at most (default: as fast as they are answered; hold: 5)")
	f.IntVar(&o.Size, "size", 256, "bytes of a value")
	f.DurationVar(&o.Duration, "duration", 10*time.Second, "how long is measured")
	f.DurationVar(&o.Warmup, "warmup", 5*time.Second, "before that")
	f.StringVar(&o.Dir, "dir", "", "where the nodes that it starts keep their data (default: for temporary files, if that is a disk)")
	f.StringVar(&o.ProfileDir, "profile-dir", "", "write CPU profiles of the leader, the followers and this client here, for each workload")
	f.BoolVar(&o.Encrypt, "tls", false, "let the nodes that it starts speak TLS")
	f.StringArrayVar(&o.NodeFlags, "node-flag", nil, "a flag of serve for the nodes that it starts, as --node-flag=--log-level=warn")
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
		o.As, o.Token, o.TokenFile = cmp.Or(you.ActingFor, you.Principal), a.g.Token, a.g.TokenFile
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

// benchView is the rows in every form. One that failed has its errors in place of figures.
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
				if f.value < 0 { // not known: the nodes are somebody else's
					cells = append(cells, "")
					continue
				}
				o.Add(f.name, hundredths(f.value))
				cells = append(cells, fmt.Sprintf(f.format, f.value))
			}
		} else {
			cells = append(cells, make([]string, len(t.Columns)-2-len(cells))...)
		}
		o.Add("elections", r.Elections)
		errs := render.Object{}
		for _, kind := range r.Kinds() {
			errs.Add(kind, r.Errors[kind])
		}
		o.Add("errors", errs)
		t.Row(append(cells, fmt.Sprint(r.Elections), cmp.Or(r.Reasons(), "0"))...)
		v.Lines, v.Names = append(v.Lines, o), append(v.Names, r.Workload)
	}
	return v
}

func hundredths(x float64) float64 { return float64(int64(x*100+0.5)) / 100 }
