package backlog

import (
	"context"
	"iter"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// maxUnmatchedReads limits the reads of noteUnmatched, for a file in which each row has a pattern of its own.
const maxUnmatchedReads = 200

func isPattern(entry string) bool { return strings.Contains(entry, "*") }

// noteUnmatched warns of patterns in the posted items' After lists that no item has matched. Such a pattern
// may be a typing error, which would block its item for ever. It also warns of patterns whose items have all
// ended. If a read fails, the note is left out. allPosted is a pattern that matches all the posted items.
func (a *app) noteUnmatched(ctx context.Context, allPosted string, items iter.Seq2[int, *boardpb.Item]) {
	b, err := a.remote.Board(ctx)
	if err != nil || a.g.Quiet {
		return
	}
	asked, reads := map[string]bool{}, 0
	isNew := func(entry string) bool { return isPattern(entry) && !asked[entry] }
	for _, item := range items {
		if !slices.ContainsFunc(item.After, isNew) {
			continue
		}
		reads++
		if reads > maxUnmatchedReads {
			a.console.Suggest("note: only the first $count patterns were checked for matches; {claims $pattern --free} shows what each item waits for",
				len(asked), allPosted)
			return
		}
		answer, _, err := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: item.Key, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE}}, client.ReadOptions{})
		if err != nil {
			return
		}
		for _, row := range answer.GetLeases() {
			if row.Lease.Status() == boardpb.ItemStatus_ITEM_STATUS_READY {
				ended := item.After[slices.IndexFunc(item.After, isNew)]
				a.console.Suggest("note: $key is ready at once, because the items of {word $pattern} have ended; if they are of an earlier run, "+
					"purge them before you post it", item.Key, ended)
			}
			for _, pattern := range unmatchedPatterns(row.Lease) {
				if !asked[pattern] {
					a.console.Suggest("note: no item matches {word $pattern} yet, so $key waits until one is posted and has ended; if none will come: {queue-finish $pattern}",
						pattern, item.Key)
				}
			}
		}
		for _, entry := range item.After {
			if isPattern(entry) {
				asked[entry] = true
			}
		}
	}
}

func unmatchedPatterns(l *boardpb.Lease) (unmatched []string) {
	state.Patterns(l.GetAfter(), func(pattern string, bit uint32) {
		if l.Unmatched&bit != 0 {
			unmatched = append(unmatched, pattern)
		}
	})
	return unmatched
}

// noteExisting advises somebody who posts a backlog again in order to undo a cancel, or to run it again. A post does neither.
// isSameBatch says that every row was on the board already, with the same value.
func (a *app) noteExisting(ctx context.Context, b *client.Board, pattern, file string, isSameBatch bool) {
	queue, _, _ := b.Queue(ctx, pattern, client.ReadOptions{}) // without an answer there is no note
	if n := queue.GetCounts().GetCancelled(); n > 0 {
		a.console.Suggest("note: {word $pattern} has $count, which a post does not bring back; "+
			"this brings back all, even those of other lists: {retry-cancelled $pattern}",
			pattern, cli.CountOf(n, "cancelled item"))
	}
	if !isSameBatch {
		return
	}
	if n := queue.GetCounts().GetDone(); n > 0 {
		a.console.Suggest("note: {word $pattern} has $count, which a post does not run again; "+
			"this does, even for those of other lists: {retry-done $pattern}", pattern, cli.CountOf(n, "done item"))
	}
	if n := queue.GetCounts().GetParked(); n > 0 {
		a.console.Suggest("note: {word $pattern} has $count, which a post does not run again; "+
			"this does, even for those of other lists: {retry $pattern}", pattern, cli.CountOf(n, "parked item"))
	}
	if name, ok := keynames.ParseQueue(pattern); ok {
		a.console.Suggest("note: to post the rows once more, as new items: {post-to-from $queue $file}", name, file)
	}
}

// rulesForNote reads the queue rules for notePaused. The pattern matches all the posted items.
func (a *app) rulesForNote(ctx context.Context, pattern string) *wirepb.RulesAnswer {
	b, err := a.remote.Board(ctx)
	if err != nil || a.g.Quiet {
		return nil
	}
	rules, _, _ := b.Rules(ctx, pattern, client.ReadOptions{}) // without an answer there is no note
	return rules
}

// notePaused names the pauses and spent budgets that keep posted items from starting.
func (a *app) notePaused(rules *wirepb.RulesAnswer, items iter.Seq2[int, *boardpb.Item]) {
	var paused []state.Pattern   // the rules that stop their queues and have had no note yet
	spent := map[string]string{} // for each of their patterns, the text on a spent budget, or ""
	for _, row := range rules.GetRules() {
		if rule, why := state.ParsePattern(row.GetRule().GetPattern()); why == "" && row.GetRule().Stops() {
			paused = append(paused, rule)
			spent[rule.String()] = a.console.BudgetStopText(row.Rule)
		}
	}
	for _, item := range items {
		// A rule gets its note at the first item that it matches, and then leaves the list.
		paused = slices.DeleteFunc(paused, func(rule state.Pattern) bool {
			holds := rule.Match(item.Key) && !item.Signal
			if stop := spent[rule.String()]; holds && stop != "" {
				a.console.Suggest("note: the queue {word $pattern} $stop", rule.String(), stop)
			} else if holds {
				a.console.Suggest("note: the queue {word $pattern} is paused, so its items do not start; to end that: {queue-resume $pattern}", rule.String())
			}
			return holds
		})
		if len(paused) == 0 {
			return
		}
	}
}
