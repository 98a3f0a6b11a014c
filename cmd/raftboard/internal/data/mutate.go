package data

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// mutateTries is one try and three retries, as in the libraries.
const mutateTries = 4

// mutation is one call of mutate. It does not use client.Mutate, which cannot write under a job's lease, and whose pauses between tries
// are too short when each try runs a program.
type mutation struct {
	*app
	key     string
	argv    []string
	starter program.Starter
	text    bool
	initial *string // --default as it was typed, or nil
}

func (a *app) mutateCommand() *cobra.Command {
	var lease cli.LeaseFlags
	var initial string
	m := &mutation{app: a}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "mutate KEY -- CMD [ARG...]", Short: "Change a value with a command, without losing others' changes",
		Long: `CMD reads the value as one line of JSON, and prints the new value. mutate stores and prints it.
The key keeps its attached files. A key that does not exist needs --default, or mutate exits with 3.

If somebody wrote in between, CMD runs again on the new value, so it should have no other effects.
After three retries, mutate exits with 4. Your mutate commands on one machine take turns on a key.

Nothing is written if CMD fails (exit code 1), or if it prints nothing, too much, anything but one
JSON document, or a value of another type (exit code 7).`,
		Example: `raftboard mutate plan/hits --default 0 -- awk '{printf "%.16g", $1 + 1}'
raftboard mutate plan/title --text --default untitled -- tr a-z A-Z`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			if c.ArgsLenAtDash() != 1 || len(args) < 2 {
				return m.misplacedCommand(c)
			}
			m.key, m.argv = args[0], args[1:]
			if c.Flags().Changed("default") {
				m.initial = &initial
			}
			if err := m.checkProgram(); err != nil {
				return err
			}
			m.starter = program.NewStarter()
			defer m.starter.Close()
			return m.apply(ctx, lease.Of(m.key))
		}})
	c.Flags().StringVar(&initial, "default", "", "give CMD this `value` if the key is missing or null (default: refuse a missing key)")
	c.Flags().BoolVar(&m.text, "text", false, "give CMD a string as plain text, and store what it prints as a string")
	lease.Declare(c.Flags())
	c.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if c.Flags().NArg() > 1 { // the flag is meant for CMD
			return m.misplacedCommand(c)
		}
		return c.Root().FlagErrorFunc()(c, err)
	})
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// valueIfMissing returns the JSON that stands in for a key that does not exist.
func (m *mutation) valueIfMissing() ([]byte, error) {
	switch {
	case m.initial == nil:
		return []byte("null"), nil
	case m.text:
		return render.AppendString(nil, *m.initial), nil
	}
	value := []byte(*m.initial)
	err := userfile.Value{Field: "--default", Argument: true}.Check(value)
	return value, cli.Hinted(err, "put JSON in single quotes; for plain text, add --text before --")
}

func (m *mutation) apply(ctx context.Context, generation uint64) error {
	ifMissing, err := m.valueIfMissing()
	if err != nil {
		return err
	}
	b, err := m.remote.Board(ctx)
	if err != nil {
		return err
	}
	// The mutate commands on one machine take turns on a key, so that they do not conflict with each other.
	leave, turnErr := takeTurn(ctx, turnFile(m.g.Board, m.key), func() {
		m.console.Warn("waiting for other mutate commands on this machine to finish with %s", m.key)
	})
	if turnErr != nil && ctx.Err() == nil {
		m.console.Warn("note: going ahead without taking turns on %s, so conflicts are more likely: %v", m.key, turnErr)
	}
	r, err := m.retry(ctx, b, ifMissing, generation)
	leave() // before printing, which a slow reader may hold up
	switch {
	case err != nil:
		return err
	case m.console.Out.Machine():
		return m.console.PrintResult(r, "")
	case m.text:
		return m.printText(r.Value)
	}
	const withLineBreak = true
	return m.console.Raw(r.Value, withLineBreak)
}

func (m *mutation) retry(ctx context.Context, b *client.Board, ifMissing []byte, generation uint64) (*boardpb.Result, error) {
	for tries := 1; ; tries++ {
		began := time.Now()
		r, err := m.try(ctx, b, ifMissing, generation)
		if r.GetOutcome() != boardpb.Outcome_OUTCOME_CONFLICT {
			return r, err
		}
		if tries == mutateTries {
			return nil, m.giveUp(ctx, r)
		}
		// Other writers take about as long as this try did, so a shorter pause would run into them again.
		longest := min(max(time.Since(began), 25*time.Millisecond)<<(tries+1), time.Minute)
		pause := rand.N(longest)
		if pause > quietWait {
			m.console.Warn("%s changed %s meanwhile; trying again in %v", r.Author, m.key, pause.Round(time.Second))
		}
		if err := concurrent.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// try reads, runs the command and writes, once. The result of a write has the new value.
func (m *mutation) try(ctx context.Context, b *client.Board, ifMissing []byte, generation uint64) (*boardpb.Result, error) {
	got, _, err := b.Get(ctx, m.key, m.remote.Reading())
	old := got.GetEntry()
	value := old.GetValue()
	set := &boardpb.Set{Key: m.key, IfVersion: old.GetVersion(), Generation: generation, Attachments: old.GetAttachments()}
	if missing, is := errors.AsType[*client.Error](err); is && errors.Is(err, client.ErrNotFound) {
		if m.initial == nil {
			return nil, m.missingKey()
		}
		value = ifMissing
		set.IfVersion = missing.Result.GetVersion()
	} else if err != nil {
		return nil, cli.Refused(err)
	}
	if typeOf(value) == nullType {
		value = ifMissing
	}
	m.mentionMark(old, jsonform.MarkWord(got.GetMark()))
	if set.Value, err = m.change(ctx, value); err != nil {
		return nil, err
	}
	r, err := m.send(ctx, &boardpb.Command{Op: &boardpb.Command_Set{Set: set}}, transfer.Attach{})
	if err == nil {
		r.Value = set.Value
	}
	return r, err
}

// giveUp records the last conflict for the orchestrator, as the libraries do.
func (m *mutation) giveUp(ctx context.Context, conflict *boardpb.Result) error {
	report := &boardpb.ReportConflict{Key: m.key, Version: conflict.Version, Attempts: mutateTries}
	if _, err := m.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_ReportConflict{ReportConflict: report}}); err != nil {
		m.console.Warn("warning: the conflict was not recorded: %v", err)
	}
	conflict.Message = "others changed " + m.key + " during all four tries, so nothing was written"
	conflict.Hint = m.console.Hint("run it again, or let all writers take turns: {lock $key --literal --wait 5m} -- ", m.key) + m.console.Hint("{mutate $key} -- CMD", m.key)
	return &exitcode.Refused{Result: conflict}
}
