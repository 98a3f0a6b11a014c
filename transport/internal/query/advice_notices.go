package query

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// A worker says for whose item it waits once it has had no job for quietWait, and then every remindEvery.
const quietWait, remindEvery = 10 * time.Second, time.Minute

// holdersCompared bounds the held items that are read for that notice, because every idle worker asks twice a second.
const holdersCompared = 256

// subjectPattern is shared by all doubts about a pattern, so that a worker prints only the first.
const subjectPattern = "pattern"

func given(notices ...*wirepb.Notice) []*wirepb.Notice {
	return slices.DeleteFunc(notices, func(n *wirepb.Notice) bool { return n == nil })
}

func minorIf(isMinor bool, n *wirepb.Notice) *wirepb.Notice {
	n.Minor = isMinor
	return n
}

func countOf(n uint64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// countVisible counts the items of a pattern that the query does not name. It counts none if the board has no such namespace, or if
// the reader's scope does not cover the pattern.
func (a adviser) countVisible(pattern string) (unfinished, all uint64) {
	if _, refused := board.ItemPattern(a.b, pattern); refused != nil || !a.b.Scope().Covers(pattern) {
		return 0, 0
	}
	c := board.CountsOf(a.b, pattern)
	unfinished = c.Ready + c.Held + c.Delayed + c.Blocked + c.Parked
	return unfinished, unfinished + c.Done + c.Cancelled
}

// doubtsAtStart points out a pattern that is probably a mistake: one level, or a single key, where all that lies below was meant.
func (a adviser) doubtsAtStart(text string) []*wirepb.Notice {
	pattern, refused := board.ItemPattern(a.b, text)
	switch {
	case refused != nil || !a.b.Scope().Covers(text): // the first claim is refused, and has its own advice
		return nil
	case pattern.Literal():
		return given(a.singleKey(text))
	case strings.HasSuffix(text, "/*"):
		return given(a.nestedItems(pattern))
	}
	return nil
}

func (a adviser) singleKey(key string) *wirepb.Notice {
	_, items := a.countVisible(key)
	below, _ := a.countVisible(key + "/**")
	isName := advice.IsBareName(key)
	// With until_empty, a worker for a missing item says at once that no item matches.
	mayBeMeant := items > 0 || a.UntilEmpty && !isName
	var effect string
	switch {
	case below > 0:
		effect = "leaves out " + countOf(below, "unfinished item")
	case mayBeMeant:
		return nil
	default:
		effect = "will take no item"
	}
	// A script may well run one item that has others below it.
	return minorIf(items > 0 && !isName, a.Notice(subjectPattern, advice.Rarely, hint.New(
		"$key is a single key, so this worker $effect below it; to work on the queue, give the pattern {word $queue}", key, effect, key+"/**")))
}

// nestedItems points out unfinished items below the keys that a pattern matches.
func (a adviser) nestedItems(pattern state.Pattern) *wirepb.Notice {
	text := pattern.String()
	if strings.HasSuffix(text, "**") {
		return nil
	}
	nested, _ := a.countVisible(text + "/**")
	switch {
	case nested == 0:
		return nil
	case pattern.Literal():
		return a.singleKey(text)
	}
	wording := hint.New("{word $pattern} is one level and leaves out $nested; {word $wider} matches them", text, countOf(nested, "nested item"), text+"/**")
	if strings.HasSuffix(text, "/*") {
		wording = hint.New("{word $pattern} is one level and leaves out $nested; {word $wider} matches them too", text, countOf(nested, "nested item"), text+"*")
	}
	return minorIf(true, a.Notice(subjectPattern, advice.Rarely, wording))
}

// whyItWaits has the notices for an idle worker that goes on. counts is nil unless the worker has until_empty.
func (a adviser) whyItWaits(pattern state.Pattern, counts *boardpb.NamespaceCounts) []*wirepb.Notice {
	notices := append(a.heldBack(counts), a.owedItems(pattern), a.heldByOthers(pattern, counts.GetHeld()))
	// Finding nested items walks all keys of the pattern. That is too costly for a worker that polls twice a second while others work.
	if !a.HadJob && !hasItems(counts) {
		notices = append(notices, a.nestedItems(pattern))
	}
	return given(notices...)
}

// heldBack names the items whose last attempts wait while all jobs fail. The worker may run no job in all that time.
func (a adviser) heldBack(counts *boardpb.NamespaceCounts) (notices []*wirepb.Notice) {
	if counts != nil && counts.Ready == 0 { // only ready items are held back, and the search would read the delayed ones too
		return nil
	}
	for _, wait := range retryWaits(a.b, a.Pattern).GetGroups() {
		if wait.RidesOut {
			notices = append(notices, a.Notice("held_back "+wait.Failure, advice.WhileItLasts, hint.New(
				"$waiting; to end the wait, restart the workers; $option sets how long they keep trying",
				advice.HeldBack(wait)+a.ClockTime(wait.EndsInMs), a.Options().RetryFor)))
		}
	}
	return notices
}

func (a adviser) owedItems(pattern state.Pattern) *wirepb.Notice {
	owed := advice.Owed(&wirepb.QueueAnswer{Owed: a.b.OwedItems(pattern)})
	if owed == "" {
		return nil
	}
	return minorIf(true, a.Notice("owed", advice.WhileItLasts,
		hint.New("$owed; to make room: {purge-done PATTERN}, or {board-set max_board_bytes=SIZE}", owed)))
}

// heldByOthers names the held item whose lease ends first. Its holder is the likeliest to have died, since the others renew.
func (a adviser) heldByOthers(pattern state.Pattern, held uint64) *wirepb.Notice {
	if held == 0 || a.IdleMs < quietWait.Milliseconds() {
		return nil
	}
	var first *boardpb.Lease
	var firstEndsTMs int64
	toCompare := min(held, holdersCompared)
	prefix := pattern.Prefix()
	a.b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, prefix, func(key string, l *boardpb.Lease) bool {
		if !pattern.Match(key) {
			return strings.HasPrefix(key, prefix)
		}
		toCompare--
		if endsTMs := board.EffectiveExpiry(l, a.b.Loop(l.Loop)); first == nil || endsTMs < firstEndsTMs {
			first, firstEndsTMs = state.CloneLease(l), endsTMs
		}
		return toCompare > 0
	})
	if first == nil {
		return nil
	}
	text := fmt.Sprintf("waiting for %s, which %s holds", first.Key, first.Owner)
	if held > 1 {
		text += fmt.Sprintf(", and for %d more", held-1)
	}
	text += "; if that worker has died, the item is free in " + advice.Seconds(max(0, firstEndsTMs-a.b.T()))
	if first.DurationMs > advice.WorkerLease.Milliseconds() {
		text += "; to shorten this wait next time, give the workers a shorter " + a.Options().TTL
	}
	return minorIf(true, a.Notice("holder", remindEvery, hint.New("$text", text)))
}

// whatIsMissing has the notices for a worker that ends, although its user may expect more items than it has seen.
func (a adviser) whatIsMissing(pattern state.Pattern, queue *wirepb.QueueAnswer) []*wirepb.Notice {
	var notices []*wirepb.Notice
	if !a.HadJob || strings.HasSuffix(a.Pattern, "/*") {
		notices = append(notices, a.nestedItems(pattern))
	}
	if feeders := advice.Feeders(queue); feeders != "" {
		notices = append(notices, minorIf(true, a.Notice("feeders", advice.Rarely, hint.New("$pattern is not complete: $feeders", a.Pattern, feeders))))
	}
	for _, list := range a.b.OpenLists(pattern) {
		notices = append(notices, a.Notice("unfinished_post", advice.Rarely, hint.New(
			"$pattern is not complete: $cause; run the post again, or give up the rest: {queue-finish $queue}",
			a.Pattern, board.UnfinishedPostText(a.b, list), list.Queue.String())))
	}
	return given(append(notices, a.noMatch(pattern, queue.Counts))...)
}

func hasItems(c *boardpb.NamespaceCounts) bool {
	return c.GetReady()+c.GetHeld()+c.GetDelayed()+c.GetBlocked()+c.GetParked()+c.GetCancelled()+c.GetDone() > 0
}

// noMatch keeps a mistyped pattern from looking like a finished queue.
func (a adviser) noMatch(pattern state.Pattern, c *boardpb.NamespaceCounts) *wirepb.Notice {
	// The queue may have had items that were purged since. The board knows only bounds on their number.
	removedAtLeast, removedAtMost, _ := a.b.Removed(pattern)
	if a.HadJob || hasItems(c) || removedAtLeast > 0 {
		return nil
	}
	return minorIf(removedAtMost > 0, a.Notice("no_match", advice.Rarely,
		hint.New("no item matches {word $pattern}, so the worker has done nothing; {claims} lists the items", a.Pattern)))
}
