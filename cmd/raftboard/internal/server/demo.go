package server

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"raftboard/cmd/raftboard/demo"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/transport"
)

func (a *app) demoCommand() *cobra.Command {
	o := demo.Options{}
	var interactive bool
	c := cli.Leaf(cli.Verb{Use: "demo", Short: "Watch a local cluster finish a queue while nodes and workers fail",
		Long: `The demo kills the leader, kills a worker, and pauses another past its lease. It exits with 0 only
if nothing was lost or done twice, a late write was refused, and the totals match.`,
		Example: `raftboard demo
raftboard demo --ui`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			return a.demo(ctx, o, interactive)
		}})
	c.Flags().StringVar(&o.Dir, "dir", "", "work on the files below this directory (default: built-in short texts)")
	c.Flags().IntVar(&o.Workers, "workers", 4, "start this many worker processes")
	c.Flags().IntVar(&o.Nodes, "nodes", 3, "start this many nodes, 3 or 5")
	c.Flags().BoolVar(&o.TLS, "tls", false, "encrypt all traffic, with certificates made for the run")
	c.Flags().StringVar(&o.Auth, "auth", transport.AuthOff, "how workers prove who they are: off, or token, which needs --tls")
	c.Flags().BoolVar(&o.Keep, "keep", false, "keep the data directories and logs, and print where they are")
	c.Flags().BoolVar(&interactive, "interactive", false, "cause the faults yourself: k kills the leader, r restarts it, w adds a worker, q quits")
	c.Flags().BoolVar(&o.UI, "ui", false, "show slow failovers in the dashboard until Ctrl-C, and check nothing")
	c.Flags().StringVar(&o.Inject, "inject", "", "plant a bug, double or loss, to see that the demo catches it")
	return c
}

func (a *app) demo(ctx context.Context, o demo.Options, interactive bool) error {
	var err error
	if o.Binary, err = os.Executable(); err != nil {
		return err
	}
	talk := &demoTalk{a: a}
	o.Say, o.Progress = talk.say, talk.progress
	if err := o.Validate(); err != nil {
		return exitcode.Usagef("raftboard demo --help", "%v", err)
	}
	if interactive && o.UI {
		return exitcode.Usagef("raftboard demo --ui", "--ui breaks things by itself, so it does not go with --interactive")
	}
	if interactive {
		if !a.console.StdinTerminal {
			return exitcode.Usagef("raftboard demo", "--interactive needs a terminal")
		}
		state, err := term.MakeRaw(int(os.Stdin.Fd()))
		if err != nil {
			return err
		}
		talk.restore = func() { term.Restore(int(os.Stdin.Fd()), state) }
		defer talk.restore() // also when the demo panics
		o.Keys = keys(a.console.Stdin)
	}
	r, err := demo.Run(ctx, o)
	a.console.ShowProgress("")
	if talk.restore != nil {
		talk.restore()
	}
	if o.UI && ctx.Err() != nil {
		return nil // Ctrl-C is its regular end
	}
	if err != nil {
		return err
	}
	if err := a.console.Out.Print(demoView(r, interactive)); err != nil || r.Passed() {
		return err
	}
	return &exitcode.Error{Status: exitcode.Other, Msg: "the demo failed: " + strings.Join(r.Problems, "; "),
		Hint: "raftboard demo --keep leaves the logs behind"}
}

// keys reads single keys until standard input ends; the process may exit while that goroutine still reads.
func keys(r io.Reader) <-chan byte {
	out := make(chan byte)
	go func() {
		defer close(out)
		buf := make([]byte, 1)
		for {
			if _, err := r.Read(buf); err != nil {
				return
			}
			out <- buf[0]
		}
	}()
	return out
}

// demoTalk writes events line by line, and the progress as one line that is drawn again, on terminals only.
type demoTalk struct {
	a       *app
	restore func() // ends the terminal's raw mode, in which lines need a carriage return; nil if it is not raw
}

func (t *demoTalk) say(who, what string) {
	if t.a.g.Quiet {
		return
	}
	t.a.console.ShowProgress("")
	end := "\n"
	if t.restore != nil {
		end = "\r\n"
	}
	line := fmt.Sprintf("%s  %-9s %s", time.Now().Format("15:04:05"), who, what)
	if t.a.console.StderrTerminal {
		line = render.Safe(line)
	}
	_, _ = fmt.Fprint(t.a.console.Stderr, line+end)
}

func (t *demoTalk) progress(done, items int, note string) {
	t.a.console.ShowProgress(fmt.Sprintf("%d of %d items done  %s", done, items, note))
}

// demoView renders the report for every output format.
func demoView(r *demo.Report, interactive bool) render.View {
	faults := "at least 1"
	if interactive { // the user chose the faults, so the demo demands no minimum
		faults = ""
	}
	o := render.Obj("items", r.Items, "completed", r.Completed, "completed_twice", r.CompletedTwice, "lost", r.Lost,
		"fenced_writes", r.FencedWrites, "reclaims", r.Reclaims, "leader_changes", r.LeaderChanges,
		"longest_pause_ms", r.LongestPauseMS, "conflict_rate", r.ConflictRate, "writes_per_s", round(r.WritesPerS),
		"totals_match", r.TotalsMatch, "passed", r.Passed(), "writes", r.Writes, "seconds", round(r.Seconds),
		"disk_syncs_per_s", round(r.DiskSyncsPerS), "lines", r.Totals.Lines, "words", r.Totals.Words, "bytes", r.Totals.Bytes,
		"problems", append([]string{}, r.Problems...))
	t := &render.Table{Columns: render.Cols("WHAT", "COUNT", "MUST BE")}
	row := func(what string, value any, must string) { t.Row(what, fmt.Sprint(value), must) }
	row("items", r.Items, "")
	row("completed", r.Completed, fmt.Sprint(r.Items))
	row("completed twice", r.CompletedTwice, "0")
	row("lost", r.Lost, "0")
	row("refused late writes", r.FencedWrites, faults)
	row("reclaims", r.Reclaims, faults)
	row("leader changes", r.LeaderChanges, faults)
	row("totals match", r.TotalsMatch, "true")
	row("longest write pause", fmt.Sprintf("%.1f s", float64(r.LongestPauseMS)/1000), "")
	row("conflict rate", fmt.Sprintf("%.1f %%", 100*r.ConflictRate), "")
	row("acknowledged writes", fmt.Sprintf("%d (%.0f a second)", r.Writes, r.WritesPerS), "")
	row("disk syncs a second", fmt.Sprintf("%.0f", r.DiskSyncsPerS), "")
	row("lines, words, bytes", fmt.Sprintf("%d, %d, %d", r.Totals.Lines, r.Totals.Words, r.Totals.Bytes), "")
	return render.View{Object: o, Names: []string{map[bool]string{true: "passed", false: "failed"}[r.Passed()]}, Table: t}
}

func round(x float64) float64 { return float64(int64(x*10+0.5)) / 10 }

// demoNodeCommand is the variant of the command serve that client/localcluster starts. It ends when its standard input closes, so
// that no node outlives its parent.
func (a *app) demoNodeCommand() *cobra.Command {
	c := a.nodeCommand()
	c.Use, c.Hidden, c.Short = "demo-node", true, "A node of a program that runs a cluster; it ends when its standard input closes"
	// The nodes share their working directory, so this relative path gives them one store of attachments.
	_ = c.Flags().Lookup("attachments").Value.Set("attachments")
	serve := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		cmd.SetContext(a.untilEndOfInput(cmd.Context()))
		return serve(cmd, args)
	}
	return c
}

// demoWorkerCommand is one worker of the demo.
func (a *app) demoWorkerCommand() *cobra.Command {
	o := demo.WorkerOptions{}
	c := cli.Leaf(cli.Verb{Use: "demo-worker", Short: "A worker of the demo; it ends when its standard input closes",
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			o.Endpoints, o.Name, o.TokenFile = a.g.Endpoints, a.g.As, a.g.TokenFile
			var err error
			if o.TLS, err = a.g.Secure(); err != nil {
				return err
			}
			return demo.Work(ctx, o, a.console.Stdin)
		}})
	c.Hidden = true
	c.Flags().StringVar(&o.Dir, "dir", "", "where the files are")
	c.Flags().StringVar(&o.AckLog, "acks", "", "where answers are written down")
	c.Flags().DurationVar(&o.Pace, "pace", 0, "how long an item takes at least")
	c.Flags().IntVar(&o.AtOnce, "at-once", 1, "items at the same time")
	c.Flags().BoolVar(&o.Lie, "lie", false, "once, log a completion that was never sent")
	return c
}
