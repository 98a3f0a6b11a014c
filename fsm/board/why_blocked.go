package board

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
	"raftboard/internal/hint"
)

// `raftboard why KEY` explains an item in rows. This file makes the rows about what the item waits for, who may claim it,
// and what waits for it.

// beyondScope stands in for the state of an item that the reader's credential does not cover.
const beyondScope = ", which this token does not cover"

// whyBlocked says what an item waits for, and whether it waits in vain.
func whyBlocked(b *state.Board, l *boardpb.Lease) []WhyRow {
	rows := []WhyRow{{What: "blocked", About: fmt.Sprintf("prerequisites not done: %d of %d", l.Unmet, len(l.Needs))}}
	switch source := l.Lineage.GetHeldUpBy(); {
	case source == l.Key: // whyOutdated says what to do
		return []WhyRow{{What: "blocked", About: "its job cannot go on from its saved work"}}
	case l.Lineage.GetOutdatedJob() != "":
		rows[0].About = "it descends from a job whose work is outdated"
	case l.Wait != "":
		rows = whySuspended(b, l)
	case source != "" && b.Scope().Covers(source):
		rows[0].About = "it would start from a result of " + source + " that is outdated"
	case source != "":
		rows[0].About = "it would start from a result that is outdated"
	case l.Unmet == 0:
		rows[0].About = "it comes after items that have not ended"
	}
	for _, key := range unmetNeeds(b, l, whyWaiting) {
		if !b.Scope().Reaches(key) {
			rows = append(rows, WhyRow{What: "needs", About: key + beyondScope})
			continue
		}
		need := b.Lease(key)
		rows = append(rows, WhyRow{What: "needs", Who: need.Owner, About: key + " is " + marktext.StatusWord(need), Wording: hint.New("{why $key}", key)})
	}
	for _, entry := range unmetAfter(b, l, whyWaiting) {
		rows = append(rows, whyAfter(b, entry))
	}
	rows = append(rows, whyUnfinishedPosts(b, l)...)
	// The item may also wait for items that a trigger will post. feeder is then the key of an item whose completion will fire
	// the trigger, or a pattern if the trigger has fired and still has to post. A key is shown only if the reader may see it.
	if feeder := l.Lineage.GetFeeder(); strings.Contains(feeder, "*") {
		rows = append(rows, WhyRow{What: "after", About: "a trigger has yet to post items of " + feeder + ", and waits for room on the board", Wording: hint.New("{trigger-list}")})
	} else if feeder != "" && b.Scope().Reaches(feeder) && len(b.Lease(feeder).GetLineage().GetFeeds()) > 0 {
		rows = append(rows, WhyRow{What: "after", About: feeder + " is to replace inputs that a job has forgotten", Wording: hint.New("{why $key}", feeder)})
	} else if feeder != "" && b.Scope().Reaches(feeder) {
		rows = append(rows, WhyRow{What: "after", About: "a trigger will post more when items such as " + feeder + " are done", Wording: hint.New("{why $key}", feeder)})
	} else if feeder != "" {
		rows = append(rows, WhyRow{What: "after", About: "more items will be posted when others are done", Wording: hint.New("{trigger-list}")})
	}
	if cause := newStuckFinder(b).cause(l); cause != nil {
		rows = append(rows, whyStuck(b, cause))
	}
	return rows
}

// unmetAfter lists up to limit entries of l.After that keep the item waiting. A listing calls it for each of its rows, so it
// must be cheap: it includes every pattern without looking at the items that match.
func unmetAfter(from leaseSource, l *boardpb.Lease, limit int) (entries []string) {
	for _, entry := range l.GetAfter() {
		if !l.Awaiting || len(entries) >= limit {
			break
		}
		if strings.Contains(entry, "*") || from.Lease(entry).Pending() {
			entries = append(entries, entry)
		}
	}
	return entries
}

// blockers lists up to limit of the things that a blocked item waits for.
func blockers(from leaseSource, l *boardpb.Lease, limit int) []string {
	needs := unmetNeeds(from, l, limit)
	return append(needs, unmetAfter(from, l, limit-len(needs))...)
}

func whyAfter(b *state.Board, entry string) WhyRow {
	if !b.Scope().Covers(entry) {
		return WhyRow{What: "after", About: entry + beyondScope}
	}
	p, _ := state.ParsePattern(entry)
	if p.Literal() {
		l := b.Lease(entry)
		return WhyRow{What: "after", Who: l.Owner, About: entry + " is " + marktext.StatusWord(l), Wording: hint.New("{why $key}", entry)}
	}
	items, pending, first := 0, 0, ""
	b.ItemsUnder(p, nil, func(l *boardpb.Lease) bool {
		if state.Covers(p, l) {
			items++
			if l.Pending() {
				pending++
				if first == "" {
					first = strings.Clone(l.Key)
				}
			}
		}
		return true
	})
	row := WhyRow{What: "after", About: fmt.Sprintf("%s: %d of %d items have not ended", entry, pending, items)}
	switch open := b.OpenRule(p); {
	case pending > 0:
		row.Wording = hint.New("{why $key}", first)
	case open != "":
		row.About, row.Wording = fmt.Sprintf("%s: the queue %s is open, so more items may come", entry, open), hint.New("{queue-finish $pattern}", open)
	case items == 0:
		row.About = entry + ": no item matches"
	default:
		row.About = fmt.Sprintf("%s: all %d items have ended", entry, items)
	}
	return row
}

func whyStuck(b *state.Board, cause *boardpb.Lease) WhyRow {
	switch {
	case !b.Scope().Reaches(cause.Key):
		return WhyRow{What: "stuck", About: "it cannot run until somebody acts on another item" + beyondScope}
	case lineage.IsOutdated(cause) && cause.Lineage.OutdatedJob != "" && outdatedJobOf(b, cause) == nil:
		return WhyRow{What: "stuck", About: "it cannot run while " + cause.Key + " is outdated, whose job is cancelled or gone", Wording: hint.New("{why $key}", cause.Key)}
	case lineage.IsOutdated(cause):
		return WhyRow{What: "stuck", About: "it cannot run while " + cause.Key + " is outdated; accept that as it is, or redo it",
			Wording: hint.New("{retry-outdated $key}", cause.Key)}
	case marktext.LacksInput(cause):
		return WhyRow{What: "stuck", Since: cause.EndedWallMs, About: "it cannot run while " + cause.Key + " is parked for lack of input",
			Wording: hint.New("{why $key}", cause.Key)}
	case lineage.IsForgotten(cause):
		return WhyRow{What: "stuck", About: "it cannot run until a job posts " + cause.Key + " again, which it has forgotten",
			Wording: hint.New(marktext.ForgottenAdvice)}
	case cause.Cancelled:
		return WhyRow{What: "stuck", Since: cause.EndedWallMs, About: "it cannot run while " + cause.Key + " is cancelled",
			Wording: hint.New("{retry-cancelled $key}", cause.Key)}
	case cause.State == parked:
		return WhyRow{What: "stuck", Since: cause.EndedWallMs, About: "it cannot run while " + cause.Key + " is parked", Wording: hint.New("{retry $key}", cause.Key)}
	case cause.Lineage.GetHeldUpBy() != "":
		return WhyRow{What: "stuck", About: cause.Key + " was posted from outdated work of an item that is cancelled or gone; cancel it, or let it run as it is",
			Wording: hint.New("{accept $key}", cause.Key)}
	case lineage.OutdatedBy(cause) != "" && cause.State != free:
		return WhyRow{What: "stuck", About: "it cannot run, because the work of " + cause.Key + " no longer stands", Wording: hint.New("{why $key}", cause.Key)}
	}
	if awaitsStalledList(b, cause) {
		return WhyRow{What: "stuck", About: cause.Key + " waits for the rest of a post that has stopped", Wording: hint.New("{queue-list}")}
	}
	entry := unmatchedPattern(b, cause)
	if entry == "" {
		return WhyRow{What: "stuck", About: "it cannot run until somebody acts on " + cause.Key, Wording: hint.New("{why $key}", cause.Key)}
	}
	return WhyRow{What: "stuck", About: fmt.Sprintf("%s waits for a first item of %s; post one, or say that none will come", cause.Key, entry),
		Wording: hint.New("{queue-finish $pattern}", entry)}
}

// whyCancelled splits the stored reason into who cancelled the item and what they said, so that their words can be
// quoted.
func whyCancelled(l *boardpb.Lease) WhyRow {
	by, said, _ := strings.Cut(strings.TrimPrefix(l.Reason, "cancelled by "), ": ")
	row := WhyRow{What: "cancelled", Who: by, Since: l.EndedWallMs, About: "it will not run" + quoted(said)}
	if !lineage.IsForgotten(l) { // only a job can bring that back
		row.Wording = hint.New("{retry-cancelled $key}", l.Key)
	}
	return row
}

// whySteered says who may claim an item and when, which time limit and trigger it has, and why it was retried. l may be nil.
func whySteered(b *state.Board, key string, l *boardpb.Lease) (rows []WhyRow) {
	if l.GetQuestion() && l.State != done {
		rows = append(rows, WhyRow{What: "question", Who: l.Assignee, About: "it is for a person, so no worker takes it"})
	} else if l.GetAssignee() != "" && l.State != done {
		rows = append(rows, WhyRow{What: "assigned", Who: l.Assignee, About: "nobody else can claim it", Wording: hint.New("{unassign $key}", key)})
	}
	if l.GetHasAttachments() && l.State == free {
		rows = append(rows, WhyRow{What: "files", About: "its input has files, so only " + newerWorkers + " can claim it; older ones pass over it"})
	}
	hold := b.HoldOn(key)
	if hasFinishedWork := l.GetFinishedOn() != "" && l.State == free; hasFinishedWork && hold.Budget != nil {
		hold = b.HoldBesideBudgets(key)
		if hold.Why == "" {
			rows = append(rows, whyFinished(l))
		}
	}
	if hold.Why != "" && (l == nil || l.State == free) {
		row := WhyRow{What: "limited", Who: hold.Rule.Author, Since: hold.Rule.WallMs, About: holdText(hold), Wording: hint.New("{queue-list}")}
		if hold.Budget != nil && !b.Scope().Covers(hold.Rule.Pattern) { // the sums would tell of the rule's other items
			row.About = hold.Rule.Pattern + " has no room in its budget " + budgettext.Format(hold.Budget.Budget)
		}
		group := hold.Rule.Group
		if group != "" {
			row.About += ", as the group " + group + " of " + hold.Rule.EachOf
			row.Wording = hint.New("{queue-group $pattern $group}", hold.Rule.EachOf, group)
		}
		if hold.Why == boardpb.FieldPaused {
			row.What, row.Wording = "paused", hint.New("{queue-resume $pattern}", hold.Rule.Pattern)
		} else if hold.Stops() && group != "" {
			row.What = "budget"
			row.Wording = hint.New("{queue-group-budget $pattern $group $budget}", hold.Rule.EachOf, group, budgettext.Blank(hold.Budget.Budget))
		} else if hold.Stops() {
			row.What, row.Wording = "budget", hint.New("{queue-budget $pattern $budget}", hold.Rule.Pattern, budgettext.Blank(hold.Budget.Budget))
		} else if hold.Until > 0 {
			row.EndsIn = max(1, hold.Until-b.T())
		}
		rows = append(rows, row)
	}
	if l.GetTimeLimitMs() > 0 {
		rows = append(rows, WhyRow{What: "limit", EndsIn: max(1, state.TimeLimitEnd(l)-b.T()), About: "this attempt fails after " + span(l.TimeLimitMs)})
	}
	// The input of a triggered item first cites the record that fired the trigger.
	if e := inputOf(b, l); e.GetTriggered() {
		cause := strings.TrimPrefix(e.Cites[0], "kv:")
		rows = append(rows, WhyRow{What: "triggered", Who: e.Author, Since: e.WallMs, About: fmt.Sprintf("by %s, at depth %d%s", cause, e.Depth, quoted(e.Chain))})
	}
	if r := l.GetRetried(); r != nil {
		row := WhyRow{What: "retried", Who: r.By, About: "it was put back" + quoted(r.Note)}
		if r.ResultRef != "" {
			row.About = fmt.Sprintf("the result of %s was sent back%s", r.Worker, quoted(r.Note))
			if hasVersion(b, r.ResultRef) {
				row.Wording = hint.New("{get $ref}", r.ResultRef)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// whyWaitedFor names the items that wait for this one.
func whyWaitedFor(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	var keys []string
	collect := func(other *boardpb.Lease) bool {
		if b.Scope().Reaches(other.Key) && !slices.Contains(keys, other.Key) {
			keys = append(keys, other.Key)
		}
		return len(keys) <= whyWaiting
	}
	b.Dependents(l, collect)
	reached, hasOthers := b.DependentsInScope(l)
	if reached > 0 {
		rows = append(rows, WhyRow{What: "needed", About: fmt.Sprintf("unfinished items that need it: %d (%s)", reached,
			SomeOf(keys[:min(len(keys), whyWaiting)], uint64(reached)))})
	}
	if hasOthers {
		rows = append(rows, WhyRow{What: "needed", About: "unfinished items beyond your keys need it"})
	}
	keys = nil
	if l.Pending() {
		b.Followers(l, collect)
	}
	if len(keys) > whyWaiting {
		keys[whyWaiting] = "more"
	}
	if len(keys) > 0 {
		rows = append(rows, WhyRow{What: "followed", About: "items that come after it: " + strings.Join(keys, ", ")})
	}
	return rows
}
