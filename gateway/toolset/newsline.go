package toolset

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// maxNewsBytes bounds the line of news, so that an answer with it stays below the size at which MCP clients cut it off.
const maxNewsBytes = 1024

// newsLine words the news with as many keys as fit. answer may be nil.
func newsLine(answer *wirepb.NewsAnswer, losses []loss) string {
	for named := namedItems; ; named-- {
		if line := wordNews(answer, losses, named); len(line) <= maxNewsBytes || named == 0 {
			return line
		}
	}
}

// wordNews words the news, the most urgent first. named is the most keys that it lists for each kind of news.
func wordNews(answer *wirepb.NewsAnswer, losses []loss, named int) string {
	sentences := describeLosses(losses, named)
	if n := answer.GetUnread(); n > 0 {
		sentences.add("You have %s from %s: call bb_inbox.", counted(uint64(n), "unread message"), strings.Join(answer.Senders, ", "))
	}
	var wrong, back, plan []string
	read := "its ref"
	for _, source := range answer.GetInvalidated() {
		if strings.HasPrefix(source.Ref, "msg:") { // only the trace of a message has the reason
			read = "its ref and trace"
		}
		wrong = append(wrong, fmt.Sprintf("%s by %s (used in %s)", source.Ref, source.By, source.UsedIn))
	}
	if len(wrong) > 0 {
		sentences.add("A source of your work was invalidated: %s. To read why, call bb_read with %s; then check that work.",
			someOf(wrong, named, uint64(answer.MoreInvalidated)), read)
	}
	for _, item := range answer.GetSentBack() {
		back = append(back, item.Key+" by "+item.By)
	}
	if len(back) > 0 {
		sentences.add("Your result was sent back: %s. To read the note and redo it, call bb_claim with the key.",
			someOf(back, named, 0))
	}
	if n := answer.GetMoreSentBack(); n > 0 {
		sentences.add("Sent back, but perhaps not free to claim: %s of yours. To see what is ready, call bb_claims.", counted(uint64(n), "result"))
	}
	for _, change := range answer.GetPlan() {
		if change.Deleted {
			plan = append(plan, change.Key+" deleted by "+change.Author)
		} else {
			plan = append(plan, fmt.Sprintf("%s@%d by %s", change.Key, change.Version, change.Author))
		}
	}
	if len(plan) > 0 {
		sentences.add("The plan has changed (%s): call bb_read.", someOf(plan, named, uint64(answer.MorePlan)))
	}
	if len(sentences) == 0 {
		return ""
	}
	return "News: " + strings.Join(sentences, " ")
}

// describeLosses words the lost leases and locks. It names the items but only counts the locks, because a
// path is free text, and the line of news is not marked as quoted text.
func describeLosses(losses []loss, named int) (sentences lines) {
	var items []string
	var locks uint64
	for _, l := range losses {
		if strings.HasPrefix(l.key, boardpb.LockPrefix) {
			locks++
		} else {
			items = append(items, l.key+" ("+l.why+")")
		}
	}
	if len(items) > 0 {
		next := "to see what is still yours, call bb_claims"
		if slices.ContainsFunc(losses, func(l loss) bool { return l.why == "cancelled" }) {
			next = "to read why, and what to do with your changes, call bb_claims with that key in keys"
		}
		sentences.add("You no longer hold %s. Stop that work; %s.", someOf(items, named, 0), next)
	}
	if locks > 0 {
		sentences.add("You lost %s: call bb_lock before you edit those paths again.", counted(locks, "lock"))
	}
	return sentences
}

// someOf lists at most limit names, and counts the rest. more is the number of further names that the slice lacks.
func someOf(names []string, limit int, more uint64) string {
	shown := min(len(names), limit)
	text := strings.Join(names[:shown], ", ")
	more += uint64(len(names) - shown)
	if shown == 0 {
		return counted(more, "key")
	}
	if more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func counted(n uint64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
