package work

import (
	"context"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// This file warns of a pattern that is probably a mistake: a single key where its queue was meant, or a pattern that
// matches no item at all.

func unfinishedIn(queue *wirepb.QueueAnswer) uint64 {
	n := queue.GetCounts()
	return n.GetReady() + n.GetHeld() + n.GetDelayed() + n.GetBlocked() + n.GetParked()
}

func itemsIn(queue *wirepb.QueueAnswer) uint64 {
	return unfinishedIn(queue) + queue.GetCounts().GetDone() + queue.GetCounts().GetCancelled()
}

func isBareName(pattern string) bool { return pattern != "" && !strings.ContainsAny(pattern, "/*:") }

// warnOfSingleKey speaks up if the pattern is one key that seems to be meant as the name of a queue, and tells whether it did.
func (a *app) warnOfSingleKey(ctx context.Context, b *client.Board, line commandLine) bool {
	key := line.pattern
	if strings.Contains(key, "*") {
		return false
	}
	own, _, err := b.Queue(ctx, key, client.ReadOptions{})
	isItem := itemsIn(own) > 0
	// If the key is no item and no namespace declares it, the board will refuse the first claim. That refusal has its own
	// advice.
	if err != nil || !isItem && !a.isDeclared(ctx, key) {
		return false
	}
	queue := key + "/**"
	below, _, _ := b.Queue(ctx, queue, client.ReadOptions{}) // a board that declares no such keys refuses, which counts as no items
	warn := a.console.WarnOfLoss
	// A script may well run one item that has others below it. So in that case, use the warning that --quiet hides.
	if isItem && !isBareName(key) {
		warn = a.console.Warn
	}
	switch left := unfinishedIn(below); {
	case left > 0:
		warn("warning: %s is a single key, so this worker leaves out %s below it", key, cli.CountOf(left, "unfinished item"))
	case isBareName(key) && !isItem:
		warn("warning: %s is a single key, so this worker will take no item below it", key)
	default:
		return false
	}
	a.console.Warn("hint: to work on the queue, give the pattern %s", hint.Quote(queue))
	return true
}

// isDeclared tells whether a namespace of the board covers a key. Trying to read the key would not show that, because
// "raftboard dev --any-key" also answers reads of undeclared keys.
func (a *app) isDeclared(ctx context.Context, key string) bool {
	described, _ := a.remote.Describe(ctx) // the first claim reports any trouble
	covers := func(ns *boardpb.Namespace) bool { return keynames.Match(ns.GetPattern(), key) }
	return slices.ContainsFunc(described.GetHead().GetSettings().GetNamespaces(), covers)
}

// noteUnusedPattern prints a note if the pattern has matched no item. Without it, a mistyped pattern would look like a
// finished queue, because --until-empty exits with 0 for both.
func (a *app) noteUnusedPattern(ctx context.Context, b *client.Board, pattern string, last client.WorkProgress) {
	if last.Queue == nil || itemsIn(last.Queue)+last.Done+last.Failed > 0 {
		return
	}
	page, _, _ := b.ResultsPage(ctx, &wirepb.ResultsQuery{Pattern: pattern, Limit: 1, Outdated: true}, client.ReadOptions{}) // the note is true without it
	note := a.console.Hint("note: no item matches $pattern, so the command never ran; {claims} lists the items", hint.Quote(pattern))
	// The queue may have had items that were purged since. The board knows only bounds on their number. If there were
	// certainly none, the note is printed even under --quiet. If there were certainly some, it is left out.
	switch removed := page.GetRemoved(); {
	case removed.GetAtMost() == 0:
		a.console.WarnOfLoss("%s", note)
	case removed.GetAtLeast() == 0: // it may have had items, so a quiet worker under cron stays quiet
		a.console.Warn("%s", note)
	}
}
