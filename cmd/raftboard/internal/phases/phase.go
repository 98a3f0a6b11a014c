package phases

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote}
	return []*cobra.Command{a.phaseCommand(), a.executionCommand()}
}

// phaseCommand groups the verbs of phases.
func (a *app) phaseCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "phase", Short: "Split a long project into stages, each with a lock and its own data",
		Long: `A phase's data is a JSON object. Writes to different top-level keys merge. A phase can start once
the phases that it needs are completed.`,
		Example: `raftboard phase define research
raftboard phase write research '{"summary":"ok"}' --read 0 --complete
raftboard phase read research`},
		a.phaseDefineCommand(), a.phaseListCommand(), a.phaseReadCommand(), a.phaseLockCommand(),
		a.phaseRenewCommand(), a.phaseUnlockCommand(), a.phaseWriteCommand(), a.phaseCompleteCommand(), a.phaseReopenCommand(),
		a.phaseDetectCommand(), a.phaseResolveCommand(), a.phaseConflictsCommand(), a.phaseSettleCommand(),
		a.phaseAuditCommand(), a.phaseExportCommand())
}

// namesDocument tells whether an argument is rather a file than a phase. A phase such as "build" may share its name with a file.
func namesDocument(arg string) bool {
	extension := strings.ToLower(filepath.Ext(arg))
	info, err := os.Stat(arg)
	isFile := err == nil && !info.IsDir()
	return arg == "-" || slices.Contains([]string{".json", ".yaml", ".yml"}, extension) || extension != "" && isFile
}

func (a *app) phaseDefineCommand() *cobra.Command {
	var needs, expect []string
	var name string
	var strict bool
	c := cli.Leaf(cli.Verb{Use: "define PHASE|@FILE", Short: "Create a phase, or change its definition (orchestrators only)",
		Long: `@FILE defines all phases of a JSON or YAML document, such as "raftboard phase export --definitions"
writes, and @- reads standard input. Other phases stay. The form is:
  {"phases": {"research": {"name": "Find sources", "dependencies": [],
                           "expected_data": {"sources": {"type": "array"}}}}}`,
		Example: `raftboard phase define survey --expect sources:array,summary:string
raftboard phase define analysis --needs survey`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if file, isFile := strings.CutPrefix(args[0], "@"); isFile {
				if name != "" || strict || len(needs)+len(expect) > 0 {
					return exitcode.Usagef("put them into the document", "--name, --needs, --expect and --strict do not apply to @FILE")
				}
				return a.definePhases(ctx, file)
			}
			if namesDocument(args[0]) {
				return exitcode.Usagef("to define the phases of a document, write "+hint.Quote("@"+args[0]), "%s names a document, and no phase", args[0])
			}
			p := &boardpb.PhaseSpec{Id: args[0], Name: name, Dependencies: needs, Strict: strict}
			for _, text := range expect {
				key, kind, found := strings.Cut(text, ":")
				if !found {
					return exitcode.Usagef("--expect sources:array", "--expect %q names no type", text)
				}
				p.Expected = append(p.Expected, &boardpb.ExpectedKey{Key: key, Type: kind})
			}
			op := &boardpb.PhaseDefine{Phases: []*boardpb.PhaseSpec{p}}
			return a.phase(ctx, "defined "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: op}})
		}})
	c.Flags().StringVar(&name, "name", "", "show the phase under this label")
	c.Flags().StringSliceVar(&needs, "needs", nil, "the phases that must be completed before this one")
	c.Flags().StringSliceVar(&expect, "expect", nil, "the KEY:TYPE pairs that the data must have on completion")
	c.Flags().BoolVar(&strict, "strict", false, "allow only the keys of --expect")
	return c
}

// phase sends a command on phases and prints its answer. did begins the printed line, as in "locked design".
func (a *app) phase(ctx context.Context, did string, cmd *boardpb.Command) error {
	if err := a.remote.FillGenerations(ctx, cmd); err != nil {
		return err
	}
	r, err := a.remote.Apply(ctx, cmd)
	if err != nil {
		return err
	}
	text := did
	if r.GetVersion() > 0 {
		text += "  version " + cli.Num(r.GetVersion())
	}
	if r.GetGeneration() > 0 {
		text += "  generation " + cli.Num(r.GetGeneration())
	}
	if r.GetMerged() {
		text += "  merged with " + strings.Join(r.GetTheirs(), ", ")
	}
	if len(r.GetValue()) > 0 {
		text += "\n" + string(r.GetValue())
	}
	return a.console.PrintResult(r, text)
}

// phaseInLoop calls a.phase for the commands about a phase's lock. A lock belongs to a loop, an agent's session, so
// they need --loop.
func (a *app) phaseInLoop(ctx context.Context, did string, cmd *boardpb.Command) error {
	if a.g.Loop == "" {
		return exitcode.Usagef(a.console.Hint("{loop-open}"), "the lock of a phase belongs to a loop: name it with --loop or RAFTBOARD_LOOP")
	}
	return a.phase(ctx, did, cmd)
}

func (a *app) phaseLockCommand() *cobra.Command {
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "lock PHASE", Short: "Lock a phase and become its owner",
		Long: `The lock is a lease of --loop. If someone else holds it, or the phase waits for others, the exit
code is 4.`,
		Example: `raftboard phase define design
LOOP=$(raftboard loop open -o name)
raftboard phase lock design --loop $LOOP`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.PhaseLock{Phase: args[0], DurationMs: cli.GivenMs(c.Flags(), "ttl")}
			return a.phaseInLoop(ctx, "locked "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseLock{PhaseLock: op}})
		}})
	c.Flags().Duration("ttl", 0, "how long the lock lasts unless it is renewed (default: 30m)")
	return c
}

func (a *app) phaseRenewCommand() *cobra.Command {
	var gen uint64
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "renew PHASE", Short: "Renew the lock of a phase",
		Example: `raftboard phase define build
LOOP=$(raftboard loop open -o name)
raftboard phase lock build --loop $LOOP
raftboard phase renew build --loop $LOOP --ttl 1h`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.PhaseRenew{Phase: args[0], Generation: gen, DurationMs: cli.GivenMs(c.Flags(), "ttl")}
			return a.phaseInLoop(ctx, "renewed "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseRenew{PhaseRenew: op}})
		}})
	c.Flags().Uint64Var(&gen, "gen", 0, "the generation of your lock (default: the one that --loop holds)")
	c.Flags().Duration("ttl", 0, "renew the lock for this long (default: its own duration)")
	return c
}

func (a *app) phaseUnlockCommand() *cobra.Command {
	var gen uint64
	c := cli.Leaf(cli.Verb{Use: "unlock PHASE", Short: "Release the lock of a phase",
		Example: `raftboard phase define review
LOOP=$(raftboard loop open -o name)
raftboard phase lock review --loop $LOOP
raftboard phase unlock review --loop $LOOP`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.PhaseUnlock{Phase: args[0], Generation: gen}
			return a.phaseInLoop(ctx, "unlocked "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseUnlock{PhaseUnlock: op}})
		}})
	c.Flags().Uint64Var(&gen, "gen", 0, "the generation of your lock (default: the one that --loop holds)")
	return c
}

func (a *app) phaseWriteCommand() *cobra.Command {
	var value cli.ValueFlags
	var inputs []string
	var c *cobra.Command
	op := &boardpb.PhaseWrite{}
	var read uint64
	c = cli.Leaf(cli.Verb{Use: "write PHASE PATCH", Short: "Change top-level keys of a phase's data",
		Long: `PATCH is a JSON object, @FILE, or - for standard input. If others changed one of its keys since
version --read, nothing is written, and the exit code is 4. Without --gen, the command takes the
lock for this one write.`,
		Example: `raftboard phase define notes
raftboard phase write notes '{"summary":"ok"}' --read 0`,
		Args: cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			if len(args) == 1 && value.File == "" && len(op.DeleteKeys) > 0 {
				args = append(args, "{}") // with --delete, the user may leave out PATCH
			}
			patch, err := value.Read(a.console.In, args[1:])
			if err != nil {
				return err
			}
			if c.Flags().Changed("read") {
				op.VersionRead = &read
			}
			op.Phase, op.Patch = args[0], patch
			if op.Inputs, err = phaseInputs(inputs); err != nil {
				return err
			}
			return a.phase(ctx, "wrote "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseWrite{PhaseWrite: op}})
		}})
	value.DeclareFile(c.Flags())
	c.Flags().Uint64Var(&read, "read", 0, "the version that you read, or 0 for a phase without data")
	c.Flags().Uint64Var(&op.Generation, "gen", 0, "the generation of your lock, if you hold it")
	c.Flags().BoolVar(&op.Replace, "replace", false, "replace all the data with PATCH")
	c.Flags().BoolVar(&op.Complete, "complete", false, "complete the phase in the same commit")
	c.Flags().StringSliceVar(&op.DeleteKeys, "delete", nil, "delete these top-level keys")
	c.Flags().StringSliceVar(&inputs, "input", nil, "record that you built on this PHASE@VERSION of a phase that it needs")
	return c
}

func phaseInputs(texts []string) (inputs []*boardpb.PhaseInput, err error) {
	for _, text := range texts {
		id, version, _ := strings.Cut(text, "@")
		n, err := strconv.ParseUint(version, 10, 64)
		if err != nil {
			return nil, exitcode.Usagef("--input research@3", "--input %q is no PHASE@VERSION", text)
		}
		inputs = append(inputs, &boardpb.PhaseInput{Phase: id, Version: n})
	}
	return inputs, nil
}

func (a *app) phaseCompleteCommand() *cobra.Command {
	var gen uint64
	var inputs []string
	c := cli.Leaf(cli.Verb{Use: "complete PHASE", Short: "Mark a phase that you own as completed",
		Example: `raftboard phase define draft
raftboard phase write draft '{"summary":"ok"}' --read 0
raftboard phase complete draft`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			list, err := phaseInputs(inputs)
			if err != nil {
				return err
			}
			op := &boardpb.PhaseComplete{Phase: args[0], Generation: gen, Inputs: list}
			return a.phase(ctx, "completed "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseComplete{PhaseComplete: op}})
		}})
	c.Flags().Uint64Var(&gen, "gen", 0, "the generation of your lock, if you hold it")
	c.Flags().StringSliceVar(&inputs, "input", nil, "record that you built on this PHASE@VERSION of a phase that it needs")
	return c
}

func (a *app) phaseReopenCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "reopen PHASE", Short: "Reopen a completed phase (its owner or a supervisor)",
		Long: `Phases that were built from it become stale until they are rebuilt from the new version. While one
of them is in progress, only a supervisor may reopen the phase.`,
		Example: `raftboard phase define audit
raftboard phase write audit '{"summary":"ok"}' --read 0 --complete
raftboard phase reopen audit`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.PhaseReopen{Phase: args[0]}
			return a.phase(ctx, "reopened "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseReopen{PhaseReopen: op}})
		}})
}

func (a *app) phaseReadCommand() *cobra.Command {
	var wait time.Duration
	var atRev uint64
	var raw bool
	c := cli.Leaf(cli.Verb{Use: "read PHASE", Short: "Show a phase and its data",
		Long: `Until the phase is completed, only its owner, the holder of its lock, orchestrators, supervisors
and the role backup see the data. For others the exit code is 4.`,
		Example: `raftboard phase define intake
raftboard phase write intake '{"summary":"ok"}' --read 0 --complete
raftboard phase read intake --raw`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			got, read, err := b.Phase(ctx, args[0], wait, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			if got.GetNotReady() {
				return cli.RefusedByNode(nextstep.HiddenPhase(got.GetPhase()))
			}
			if wait > 0 && atRev == 0 && got.GetPhase().GetStatus() != boardpb.PhaseStatus_PHASE_STATUS_COMPLETED {
				a.console.Warn("warning: %s is not completed yet, so its data may still change", args[0])
			}
			defer a.console.SayRev(read.Rev)
			if raw {
				return a.console.Raw(got.GetData().GetData(), false)
			}
			o := render.From(jsonform.Phase(read.Rev, got))
			text := fmt.Sprintf("%s  %s  version %d", args[0], jsonform.PhaseStatus(got.GetPhase()), got.GetPhase().GetVersion())
			if d := got.GetData(); d != nil {
				text += "\n" + cli.OneLine(d.GetData())
			}
			return a.console.Out.Print(render.View{Object: o, Names: args, Text: text})
		})})
	c.Flags().DurationVar(&wait, "wait", 0, "wait this long, at most 60s, for the phase to be completed")
	c.Flags().BoolVar(&raw, "raw", false, "print only the data, byte for byte")
	a.g.AtRevFlag(c, &atRev)
	return c
}

func (a *app) phaseListCommand() *cobra.Command {
	var atRev uint64
	c := cli.Leaf(cli.Verb{Use: "list", Short: "List the phases of the board",
		Example: `raftboard phase list`,
		Args:    cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			view := render.View{Table: &render.Table{Empty: "no phases",
				Columns: render.Cols("PHASE", "STATUS", "VERSION", "OWNER", "LOCKED BY", "NEEDS", "NOTE")}}
			rev := uint64(0)
			var rows []*wirepb.PhaseAnswer
			for after := ""; ; {
				got, read, err := b.Phases(ctx, after, 0, a.remote.ReadingAt(atRev))
				if err != nil {
					return cli.Refused(err)
				}
				rev = read.Rev
				for _, row := range got.GetPhases() {
					p, note := row.GetPhase(), ""
					if p.GetStaleInputs() {
						note = "stale inputs"
					}
					if p.GetEscalated() {
						note = strings.TrimPrefix(note+", a conflict waits for a supervisor", ", ")
					}
					rows = append(rows, row)
					view.Names = append(view.Names, p.GetId())
					view.Table.Row(p.GetId(), jsonform.PhaseStatus(p), cli.Num(p.GetVersion()), p.GetOwner(), row.GetLockedBy(),
						strings.Join(p.GetDependencies(), " "), note)
				}
				if after = got.GetNext(); after == "" {
					break
				}
			}
			defer a.console.SayRev(rev)
			view.SetList(jsonform.Phases(rev, rows), "phases")
			return a.console.Out.Print(view)
		})})
	a.g.AtRevFlag(c, &atRev)
	return c
}
