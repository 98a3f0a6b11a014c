package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const (
	// completionTime is how long a completion may query the board while somebody types. It gets the time of several round trips on
	// top, in case the node is far away.
	completionTime = 300 * time.Millisecond
	// completionReach is how long a node has to accept the connection.
	completionReach = 600 * time.Millisecond
)

// MaxCompletions is the size of a page of candidates. No further page is read for a pattern that has given this many.
const MaxCompletions = 200

// Completer gives the shell its candidates from the live board.
type Completer struct{ Remote *Remote }

// complete asks the board for candidates. It gives none rather than an error or a pause.
func (comp Completer) complete(cmd *cobra.Command, ask func(context.Context) ([]string, error)) ([]string,
	cobra.ShellCompDirective) {
	limit := completionTime
	if cmd.Flags().Changed("timeout") { // not RAFTBOARD_TIMEOUT, which would let every Tab hang that long
		limit = comp.Remote.g.Timeout
	}
	if err := readCommandEnv(cmd); err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	comp.Remote.g.Quiet = true
	comp.Remote.g.Timeout = limit
	reaching, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	timer := time.AfterFunc(max(limit, completionReach), giveUp)
	_, err := comp.Remote.Connect(reaching)
	timer.Stop()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(reaching, limit+8*comp.Remote.roundTrip())
	defer cancel()
	out, err := ask(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// FromBoard offers the candidates that ask finds on the board.
func (comp Completer) FromBoard(cmd *cobra.Command, ask func(context.Context, *client.Board) ([]string, error)) ([]string,
	cobra.ShellCompDirective) {
	return comp.complete(cmd, func(ctx context.Context) ([]string, error) {
		b, err := comp.Remote.Board(ctx)
		if err != nil {
			return nil, err
		}
		return ask(ctx, b)
	})
}

// Keys offers keys that begin with what was typed.
func (comp Completer) Keys(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 && cmd.Name() != "get" && cmd.Name() != "watch" {
		return nil, cobra.ShellCompDirectiveDefault // values may be files
	}
	return comp.FromBoard(cmd, func(ctx context.Context, b *client.Board) ([]string, error) {
		return keysStartingWith(typed, func(pattern, after string) (keys []string, next string, err error) {
			answer, _, err := b.List(ctx, pattern, MaxCompletions, after, comp.Remote.Reading())
			for _, item := range answer.GetItems() {
				keys = append(keys, item.GetKey())
			}
			return keys, answer.GetNext(), err
		}), nil
	})
}

// keysStartingWith collects candidates page by page, and says so if it leaves some out.
func keysStartingWith(typed string, page func(pattern, after string) (keys []string, next string, err error)) []string {
	var out []string
	partial := false
	for _, pattern := range []string{typed + "*", typed + "*/**"} {
		after := ""
		for start := len(out); len(out)-start < MaxCompletions; {
			keys, next, err := page(pattern, after)
			if err != nil {
				break // the pattern meets no namespace, or the time is up
			}
			out = append(out, keys...)
			after = next
			if after == "" {
				break
			}
		}
		partial = partial || after != ""
	}
	if !partial {
		return out
	}
	// A shell inserts the prefix that all candidates share, which the keys left out may not have. Adding the typed text as a candidate
	// prevents that. Shells ignore an empty candidate, so if nothing was typed and all keys begin alike, none is offered.
	beginsDifferently := func(key string) bool { return !strings.HasPrefix(key, out[0][:1]) }
	if typed != "" {
		out = append(out, typed)
	} else if !slices.ContainsFunc(out, beginsDifferently) {
		out = nil
	}
	return cobra.AppendActiveHelp(out, "more keys match; type more of the key")
}

// Claims offers the keys of leases that are held or free.
func (comp Completer) Claims(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return comp.FromBoard(cmd, func(ctx context.Context, b *client.Board) ([]string, error) {
		return comp.ClaimsStartingWith(ctx, b, typed), nil
	})
}

func (comp Completer) ClaimsStartingWith(ctx context.Context, b *client.Board, typed string) []string {
	states := []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_FREE}
	return keysStartingWith(typed, func(pattern, after string) (keys []string, next string, err error) {
		answer, _, err := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: pattern, States: states, Limit: MaxCompletions, After: after}, comp.Remote.Reading())
		for _, row := range answer.GetLeases() {
			keys = append(keys, row.GetLease().GetKey())
		}
		return keys, answer.GetNext(), err
	})
}

// Boards offers the boards of the cluster.
func (comp Completer) Boards(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return comp.complete(cmd, func(ctx context.Context) ([]string, error) {
		c, err := comp.Remote.Connect(ctx)
		if err != nil {
			return nil, err
		}
		answer, err := c.Boards(ctx)
		var out []string
		for _, b := range answer.GetBoards() {
			out = append(out, b.GetName())
		}
		return out, err
	})
}

// Queues offers the patterns that have a rule, and those of the leased namespaces.
func (comp Completer) Queues(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return comp.FromBoard(cmd, func(ctx context.Context, b *client.Board) ([]string, error) {
		patterns, err := comp.Remote.LeasedPatterns(ctx)
		rules, _, _ := b.Rules(ctx, "", comp.Remote.Reading()) // without them, the namespaces are still worth offering
		for _, row := range rules.GetRules() {
			patterns = append(patterns, row.GetRule().GetPattern())
		}
		return slices.Compact(slices.Sorted(slices.Values(patterns))), err
	})
}

// Words offers a fixed set of words.
func Words(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}

// CompleteFlag completes the value of a flag.
func CompleteFlag(c *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := c.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err) // a name that is no flag: a mistake of this program
	}
}

// CompleteList completes the last element of a flag whose value is a list with commas.
func CompleteList(c *cobra.Command, flag string, element cobra.CompletionFunc) {
	CompleteFlag(c, flag, func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		earlier := typed[:strings.LastIndexByte(typed, ',')+1]
		candidates, directive := element(cmd, nil, typed[len(earlier):])
		var lists []string
		for _, candidate := range candidates {
			// Cobra passes remarks for the user among the candidates, marked by a prefix. They must stay as they are.
			if !strings.HasPrefix(candidate, cobra.AppendActiveHelp(nil, "")[0]) {
				candidate = earlier + candidate
			}
			lists = append(lists, candidate)
		}
		return lists, directive
	})
}

// LeasedPatterns lists the namespaces that hold items.
func (rem *Remote) LeasedPatterns(ctx context.Context) (patterns []string, err error) {
	answer, err := rem.Describe(ctx)
	if err != nil {
		return nil, err
	}
	for _, ns := range jsonform.EffectiveSettings(answer.GetHead().GetSettings()).GetNamespaces() {
		if ns.GetMode() == boardpb.Mode_MODE_LEASED {
			patterns = append(patterns, ns.GetPattern())
		}
	}
	return patterns, nil
}
