package work

import (
	"context"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
	"raftboard/internal/keys/keyset"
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

// meantPattern turns a bare name into the pattern of its queue, which is nearly always what was meant. It is for a hint
// that is given before the board can be asked.
func meantPattern(pattern string) string {
	if isBareName(pattern) {
		return pattern + "/**"
	}
	return pattern
}

// warnOfSingleKey speaks up if the pattern is one key that seems to be meant as the name of a queue, and tells whether it did.
func (a *app) warnOfSingleKey(ctx context.Context, b *client.Board, line commandLine) bool {
	key := line.pattern
	if strings.Contains(key, "*") {
		return false
	}
	own, _, err := b.Queue(ctx, key, client.ReadOptions{})
	isItem := itemsIn(own) > 0
	if err != nil || !isItem && !a.isDeclared(ctx, key) { // a refusal of the first claim brings its own advice
		return false
	}
	line.pattern += "/**"
	below, _, _ := b.Queue(ctx, line.pattern, client.ReadOptions{}) // a board without such keys refuses
	warn := a.console.WarnOfLoss
	if isItem && !isBareName(key) { // a script may well run one item that has others below it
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
	a.console.Warn("hint: to work on the queue: %s", line)
	return true
}

// isDeclared looks at the settings, because dev --any-key answers a read of an undeclared key too.
func (a *app) isDeclared(ctx context.Context, key string) bool {
	described, _ := a.remote.Describe(ctx) // the first claim reports any trouble
	covers := func(ns *boardpb.Namespace) bool { return keyset.Match(ns.GetPattern(), key) }
	return slices.ContainsFunc(described.GetHead().GetSettings().GetNamespaces(), covers)
}

// noteUnusedPattern tells a mistyped pattern from a queue that is finished, since both end --until-empty with 0.
func (a *app) noteUnusedPattern(ctx context.Context, b *client.Board, pattern string, last client.WorkProgress) {
	if last.Queue == nil || itemsIn(last.Queue)+last.Done+last.Failed > 0 {
		return
	}
	page, _, _ := b.ResultsPage(ctx, &wirepb.ResultsQuery{Pattern: pattern, Limit: 1}, client.ReadOptions{}) // the note is true without it
	note := a.console.Hint("note: no item matches $pattern, so the command never ran; {claims} lists the items", hint.Quote(pattern))
	switch removed := page.GetRemoved(); {
	case removed.GetAtMost() == 0:
		a.console.WarnOfLoss("%s", note)
	case removed.GetAtLeast() == 0: // it may have had items, so a quiet worker under cron stays quiet
		a.console.Warn("%s", note)
	}
}
