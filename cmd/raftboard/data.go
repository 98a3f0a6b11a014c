package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	boardpb "raftboard/fsm/pb"
)

// dataCommands are the verbs that change entries.
func (a *app) dataCommands() []*cobra.Command {
	return []*cobra.Command{a.setCommand(), a.appendCommand(), a.postCommand(), a.deleteCommand(), a.txnCommand()}
}

// leaseFlags name the caller's lease of a key.
type leaseFlags struct {
	generation uint64
	claim      string
	claimGen   uint64
}

func (l *leaseFlags) declare(fs *pflag.FlagSet) {
	fs.Uint64Var(&l.generation, "gen", 0, "generation of your lease of KEY (default: that of run, if KEY is its key, or else that of --loop)")
}

// declareClaim adds the flags of partial work.
func (l *leaseFlags) declareClaim(fs *pflag.FlagSet) {
	l.declare(fs)
	fs.StringVar(&l.claim, "for-claim", "", "this is partial work under your claim of that key")
	fs.Uint64Var(&l.claimGen, "for-claim-gen", 0, "generation of that claim (default: as for --gen)")
}

// of gives the generation for a key: --gen, or what run handed to its child.
func (l *leaseFlags) of(key string) uint64 {
	if l.generation != 0 || getenv("RAFTBOARD_KEY") != key {
		return l.generation
	}
	n, err := strconv.ParseUint(getenv("RAFTBOARD_GENERATION"), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (l *leaseFlags) forClaim() *boardpb.LeaseRef {
	if l.claim == "" {
		return nil
	}
	claim := leaseFlags{generation: l.claimGen}
	return &boardpb.LeaseRef{Key: l.claim, Generation: claim.of(l.claim)}
}

// versionFlag is --if-version: absent, a number, or '*'.
type versionFlag struct {
	number    uint64
	overwrite bool
}

func (v *versionFlag) String() string { return "" }
func (v *versionFlag) Type() string   { return "N|*" }
func (v *versionFlag) Set(s string) error {
	if s == "*" {
		*v = versionFlag{overwrite: true}
		return nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return fmt.Errorf("%q is neither a version nor '*'", s)
	}
	*v = versionFlag{number: n}
	return nil
}

func (a *app) setCommand() *cobra.Command {
	var value valueFlags
	var lease leaseFlags
	var version versionFlag
	var source, summary string
	var cites []string
	c := leaf(verb{use: "set KEY VALUE|-|@FILE", short: "Store a JSON value under a key",
		long: "Without --if-version the key must not exist now. With it, the write happens only if the key is still at\n" +
			"that version; otherwise nothing is written, the answer says who changed it, and the exit code is 4.",
		examples: [2]string{`raftboard set plan/current '{"goal":"ship"}'`,
			`raftboard set draft @draft.md --text --if-version 5`},
		args: cobra.RangeArgs(1, 2),
		run: func(ctx context.Context, args []string) error {
			raw, err := value.read(a.in, args[1:])
			if err != nil {
				return err
			}
			return a.write(ctx, "set", &boardpb.Command{Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: args[0], Value: raw,
				IfVersion: version.number, Overwrite: version.overwrite, Generation: lease.of(args[0]), Source: source,
				ForClaim: lease.forClaim(), Cites: cites, Summary: summary}}})
		}})
	value.declare(c.Flags())
	lease.declareClaim(c.Flags())
	c.Flags().Var(&version, "if-version", "the version you read; '*' overwrites, where the mode allows it")
	c.Flags().StringVar(&source, "source", "", "where this comes from (URL, tool, key)")
	c.Flags().StringVar(&summary, "summary", "", "what it says, on one line of at most 200 characters")
	citeFlag(c.Flags(), &cites)
	c.ValidArgsFunction = a.completeKeys
	return c
}

func (a *app) appendCommand() *cobra.Command {
	var value valueFlags
	var lease leaseFlags
	var source, summary string
	var unique bool
	var cites []string
	c := leaf(verb{use: "append KEY VALUE|-|@FILE", short: "Add an item to an append key; it never conflicts",
		examples: [2]string{`raftboard append facts/api '{"port":8970}'`,
			`echo "two lines" | raftboard append findings/log - --text`},
		args: cobra.RangeArgs(1, 2),
		run: func(ctx context.Context, args []string) error {
			raw, err := value.read(a.in, args[1:])
			if err != nil {
				return err
			}
			return a.write(ctx, "append", &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: args[0],
				Value:      raw,
				Generation: lease.of(args[0]), Source: source, ForClaim: lease.forClaim(), Cites: cites, Summary: summary,
				Unique: unique}}})
		}})
	value.declare(c.Flags())
	lease.declareClaim(c.Flags())
	c.Flags().StringVar(&source, "source", "", "where this comes from (URL, tool, key)")
	c.Flags().StringVar(&summary, "summary", "", "what it says, on one line of at most 200 characters")
	c.Flags().BoolVar(&unique, "unique", false, "add nothing if an equal item is there, in a namespace that is unique")
	citeFlag(c.Flags(), &cites)
	c.ValidArgsFunction = a.completeKeys
	return c
}

func (a *app) deleteCommand() *cobra.Command {
	var lease leaseFlags
	var version uint64
	c := leaf(verb{use: "delete KEY", short: "Delete a key; its versions go on rising",
		examples: [2]string{`raftboard delete results/worker-1/old`, `raftboard delete draft --if-version 7`},
		args:     cobra.ExactArgs(1),
		run: func(ctx context.Context, args []string) error {
			return a.write(ctx, "deleted", &boardpb.Command{Op: &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: args[0],
				IfVersion: version, Generation: lease.of(args[0])}}})
		}})
	lease.declare(c.Flags())
	c.Flags().Uint64Var(&version, "if-version", 0, "the version you read (needed in shared namespaces)")
	c.ValidArgsFunction = a.completeKeys
	return c
}

// write sends a change of one key under the leases of --loop, and prints its answer.
func (a *app) write(ctx context.Context, did string, cmd *boardpb.Command) error {
	if err := a.fillGenerations(ctx, cmd); err != nil {
		return err
	}
	send := a.apply
	if cmp.Or(cmd.GetSet().GetGeneration(), cmd.GetAppend().GetGeneration(), cmd.GetDelete().GetGeneration()) != 0 {
		send = a.applyInLoop
	}
	r, err := send(ctx, cmd)
	if err != nil {
		return err
	}
	return a.printWrite(did, cmd, r)
}

// printWrite prints the answer to a change of one key.
func (a *app) printWrite(did string, cmd *boardpb.Command, r *boardpb.Result) error {
	text := fmt.Sprintf("%s %s  version %d  rev %d", did, r.GetKey(), r.GetVersion(), r.GetRev())
	if claim := forClaimOf(cmd); claim != nil && r.GetDuplicateOf() == "" {
		text += "  partial work on " + claim.Key
	}
	if r.GetLate() {
		text += "  late: its lease had ended"
	}
	return a.printResult(r, text)
}

// applyInLoop is apply for what needs a loop. Where none is named it opens one for this call, which
// can hold nothing: the answer then says who does.
func (a *app) applyInLoop(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	if a.g.loop != "" {
		return a.apply(ctx, cmd)
	}
	id, err := a.openLoop(ctx, shortestLoop, "")
	if err != nil {
		return nil, err
	}
	a.g.loop = id
	r, err := a.apply(ctx, cmd)
	a.g.loop = ""
	a.closeLoop(ctx, id)
	return r, err
}
