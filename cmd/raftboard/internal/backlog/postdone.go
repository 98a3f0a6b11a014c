package backlog

import (
	"context"
	"maps"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// dropEndedPatterns removes from the items' After lists the patterns that match only rows which --done-if left
// out. The board never sees those rows, so the items would wait for ever for a first match.
func (c *backlogCheck) dropEndedPatterns(ctx context.Context, list *postList) error {
	if list.Done.Len() == 0 || len(list.patterns) == 0 {
		return nil
	}
	// A file may have thousands of patterns, so they are indexed by their text before the first *.
	byStart := map[string][]state.Pattern{}
	for text := range list.patterns {
		if pattern, why := state.ParsePattern(text); why == "" {
			start, _, _ := strings.Cut(text, "*")
			byStart[start] = append(byStart[start], pattern)
		}
	}
	matching := func(key string) (patterns []string) {
		for end := range len(key) + 1 {
			for _, pattern := range byStart[key[:end]] {
				if pattern.Match(key) {
					patterns = append(patterns, pattern.String())
				}
			}
		}
		return patterns
	}
	ended := map[string]bool{}
	for i := range list.Done.Len() {
		for _, pattern := range matching(list.Done.Key(i)) {
			ended[pattern] = true
		}
	}
	for _, item := range list.all() {
		for _, pattern := range matching(item.Key) {
			// A row that is posted and matches the pattern keeps it in force, unless that row itself waits for the pattern.
			if !slices.Contains(item.After, pattern) {
				delete(ended, pattern)
			}
		}
	}
	for pattern := range ended {
		queue, _, err := c.board.Queue(ctx, pattern, client.ReadOptions{})
		if err != nil {
			return err
		}
		if n := queue.GetCounts(); queue.GetOpen() || n.GetReady()+n.GetDelayed()+n.GetBlocked()+n.GetHeld() > 0 {
			delete(ended, pattern)
		}
	}
	if len(ended) > 0 {
		c.a.console.WarnOfLoss("note: everything that matches %s is done, so no item waits for it (%s in all)",
			slices.Sorted(maps.Keys(ended))[0], cli.CountOf(len(ended), "such pattern"))
	}
	list.ended = ended
	list.settleFlags()
	return list.err
}

// noteDoneOnlyInFile warns of rows that are done in the file but unfinished on the board. That happens when
// somebody posts a newer export, in which more rows are done.
func (a *app) noteDoneOnlyInFile(ctx context.Context, b *client.Board, list *postList) {
	const keysPerRead = 1000
	count, first := 0, ""
	for start := 0; start < list.Done.Len(); start += keysPerRead {
		var pattern keyPattern
		var keys []string
		for i := start; i < min(start+keysPerRead, list.Done.Len()); i++ {
			keys = append(keys, list.Done.Key(i))
			pattern.add(list.Done.Key(i))
		}
		slices.Sort(keys)
		for page, err := range b.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: pattern.String(), Keys: keys, Unfinished: true, Outdated: true}, client.ReadOptions{}) {
			if err != nil {
				a.console.Warn("note: rows that are done in the file may still be unfinished on the board, which could not be checked: %v", err)
				return
			}
			for _, item := range page.Items {
				if item.Status != boardpb.ItemStatus_ITEM_STATUS_DONE && item.Status != boardpb.ItemStatus_ITEM_STATUS_CANCELLED {
					count++
					if first == "" {
						first = item.Key
					}
				}
			}
		}
	}
	if count > 0 {
		a.console.WarnOfLoss("%s", a.console.Hint("note: $key is done in the file but unfinished on the board, which a post does not change ($count in all); to withdraw it: {cancel $key}; "+
			"what needs it then runs after {edit-needs KEY}",
			first, cli.CountOf(count, "such row")))
	}
}
