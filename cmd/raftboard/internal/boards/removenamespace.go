package boards

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

const removalReason = "its namespace is being removed"

// removeNamespace removes a namespace. It first tries that without deleting anything, and deletes the namespace's keys only if the board
// refuses because of them. The board checks for keys last, so nothing is deleted if the removal would be refused for another reason,
// such as a missing role or a trigger.
func (a *app) removeNamespace(ctx context.Context, pattern string, confirm cli.ConfirmFlags) error {
	var removed *boardpb.Namespace
	remove := func(s *boardpb.BoardSettings) error {
		i := slices.IndexFunc(s.Namespaces, func(ns *boardpb.Namespace) bool { return ns.GetPattern() == pattern })
		if i < 0 {
			return exitcode.Usagef(a.console.Hint("{schema} lists the namespaces"), "%q is not the pattern of a namespace of this board", pattern)
		}
		if len(s.Namespaces) == 1 {
			return exitcode.Usagef(a.console.Hint("add another one first: {board-settings PATTERN:mode=shared}"), "%s is the board's only namespace", pattern)
		}
		removed = s.Namespaces[i]
		s.Namespaces = slices.Delete(s.Namespaces, i, i+1)
		return nil
	}
	r, err := a.updateSettings(ctx, remove)
	if refusedForKeys(err) {
		what := fmt.Sprintf("delete all keys of the namespace %s on board %s", pattern, a.g.Board)
		if ok, err := a.console.Confirm(confirm, what); !ok {
			return err
		}
		if err := a.emptyNamespace(ctx, removed); err != nil {
			return cli.Refused(err)
		}
		r, err = a.updateSettings(ctx, remove)
	}
	if err != nil {
		return err
	}
	a.noteRemainingRules(ctx, pattern)
	return a.console.PrintResult(r, fmt.Sprintf("removed the namespace %s of board %s", pattern, a.g.Board))
}

// refusedForKeys tells whether the board refused new settings because they would leave existing keys without a namespace. The field Got
// of such a refusal is the number of those keys.
func refusedForKeys(err error) bool {
	refused, is := errors.AsType[*exitcode.Refused](err)
	return is && refused.Result.GetCode() == boardpb.Code_CODE_WRONG_STATE && refused.Result.GetGot() > 0
}

func (a *app) emptyNamespace(ctx context.Context, ns *boardpb.Namespace) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	if ns.Mode == boardpb.Mode_MODE_LEASED {
		if err := removeItems(ctx, b, ns.Pattern); err != nil {
			return err
		}
	}
	for after := ""; ; {
		page, _, err := b.List(ctx, ns.Pattern, cli.ListPage, after, client.ReadOptions{})
		if err != nil {
			return err
		}
		var deletes []*boardpb.TxnOp
		for _, item := range page.GetItems() {
			deletes = append(deletes, &boardpb.TxnOp{Op: &boardpb.TxnOp_Delete{Delete: &boardpb.Delete{Key: item.GetKey(), IfVersion: item.GetVersion()}}})
		}
		for ops := range slices.Chunk(deletes, state.MaxTxn) {
			if _, err := cli.Settled(b.Txn(ctx, nil, ops)); err != nil {
				return err
			}
		}
		if after = page.GetNext(); after == "" {
			return nil
		}
	}
}

// removeItems cancels and purges all items that match the pattern. It keeps the results that are stored in other namespaces.
func removeItems(ctx context.Context, b *client.Board, pattern string) error {
	unfinished := client.Selection{Pattern: pattern}
	// A pattern without * is a single key. Given as a pattern, it would be refused if its item is done, so it is given as a key.
	if !strings.Contains(pattern, "*") {
		unfinished = client.Selection{Keys: []string{pattern}}
	}
	if _, err := b.Cancel(ctx, unfinished, client.CancelOptions{Reason: removalReason}); err != nil {
		return err
	}
	if err := releaseClaims(ctx, b, pattern); err != nil {
		return err
	}
	// The empty options purge the items that are done.
	for _, finished := range []client.PurgeOptions{{Cancelled: true}, {Parked: true}, {}} {
		finished.KeepResults = true
		if _, err := b.Purge(ctx, pattern, finished); err != nil {
			return err
		}
	}
	return nil
}

// releaseClaims ends the leases on keys that were claimed without having been posted as items. Cancel cannot end those.
func releaseClaims(ctx context.Context, b *client.Board, pattern string) error {
	for after := ""; ; {
		held, _, err := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: pattern, After: after}, client.ReadOptions{})
		if err != nil {
			return err
		}
		for _, row := range held.GetLeases() {
			if _, err := b.ForceRelease(ctx, row.GetLease().GetKey(), removalReason); err != nil {
				return err
			}
		}
		if after = held.GetNext(); after == "" {
			return nil
		}
	}
}

// noteRemainingRules lists the queue rules, such as a pause or a limit, that outlive a removed namespace. They would apply again if the
// namespace came back.
func (a *app) noteRemainingRules(ctx context.Context, pattern string) {
	b, err := a.remote.Board(ctx)
	if err != nil { // the namespace is removed, so an error would mislead
		return
	}
	rules, _, _ := b.Rules(ctx, "", client.ReadOptions{})
	removed, _ := state.ParsePattern(pattern)
	for _, row := range rules.GetRules() {
		if ruled, _ := state.ParsePattern(row.GetRule().GetPattern()); removed.Covers(ruled) {
			a.console.Suggest("note: the queue rule for {word $pattern} stays; {queue-list} shows it", ruled.String())
		}
	}
}
