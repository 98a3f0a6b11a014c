package work

import (
	"cmp"
	"fmt"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/board"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// partialNote names the newest partial work on an unfinished item, or is "".
func partialNote(l *boardpb.Lease) string {
	refs, omitted := l.GetPartialRefs(), l.GetPartialOmitted()
	for _, p := range l.GetPrevious() { // if this attempt has no partial work, look at the earlier attempts
		if len(refs) == 0 {
			refs, omitted = p.GetPartialRefs(), p.GetPartialOmitted()
		}
	}
	if len(refs) == 0 || l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE {
		return ""
	}
	return "partial work: " + board.SomeOf(refs[:1], uint64(len(refs))+uint64(omitted))
}

// ClaimRow is a lease as a row of a table. Its colors only stress what its words already say. now is the board's time in
// milliseconds.
func ClaimRow(row *wirepb.LeaseRow, now int64) []render.Cell {
	l := row.GetLease()
	holder, loop := l.GetOwner(), l.GetLoop()
	word := render.Cell{Text: jsonform.LeaseWord(l)} // the column STATE
	var left render.Cell                             // the column LEFT, which is the time until the lease ends
	var note string
	var age int64
	if l.Status() == boardpb.ItemStatus_ITEM_STATUS_CANCELLED {
		word.Text = l.Status().Word()
	}
	switch word.Text {
	case "held":
		age = now - l.GetAcquiredTMs()
		word, left, note = cellsOfHeldLease(row)
		if row.GetWaitsForRoom() {
			word.Style, note = render.Warn, queuetext.Join("its output waits for room on the board", note)
		}
	case "expired":
		word.Style = render.Bad
		left = render.Cell{Text: "expired", Style: render.Bad}
		age = now - l.GetEndedTMs()
		if p := l.GetPrevious(); len(p) > 0 && holder == "" {
			holder, loop = p[0].GetOwner(), p[0].GetLoop()
		}
	case "parked":
		word.Style = render.Warn
		note = attemptinfo.ReasonLine(l.GetReason())
	case "done":
		word.Style = render.Good
		note = l.GetResultRef()
	}
	if note == "" && l.GetReason() != "" {
		note = attemptinfo.ReasonLine(l.GetReason())
	}
	if note == "" && word.Text == "free" && !l.GetPosted() {
		note = "not in the queue: deleted, or never posted"
	}
	if wait := waitNote(row, now); wait != "" {
		word = render.Cell{Text: l.Status().Word()}
		left = render.Cell{}
		if l.GetWait() != "" { // the item's job waits, and the note so far would only repeat that
			note = ""
		}
		note = strings.TrimSuffix(wait+"; "+note, "; ")
	}
	if standing := marktext.Standing(l); standing != "" {
		word, note = render.Cell{Text: standing, Style: render.Warn}, marktext.Cause(l)
	}
	if p := state.Priority(l); p != state.DefaultPriority && l.GetState() == boardpb.LeaseState_LEASE_STATE_FREE {
		note = strings.TrimSuffix(fmt.Sprintf("priority %d; %s", p, note), "; ")
	}
	note = queuetext.Join(note, steeringNote(row, now), partialNote(l), queuetext.Landing(row.GetLanding(), queuetext.FewFiles),
		queuetext.Latest(row.GetRunning()))
	ageText := ""
	if age > 0 || word.Text == "held" {
		ageText = render.Duration(max(age, 0))
	}
	return []render.Cell{{Text: l.GetKey()}, {Text: holder}, {Text: loop}, left, {Text: ageText},
		{Text: cli.Num(l.GetGeneration())}, word, {Text: note}}
}

// cellsOfHeldLease returns the columns STATE, LEFT and NOTE for a lease that the board still counts as held.
func cellsOfHeldLease(row *wirepb.LeaseRow) (word, left render.Cell, note string) {
	held := render.Cell{Text: "held"}
	if row.GetFreeInMs() > 0 { // its time is up, but no lease expires during the grace period after an election
		return held, render.Cell{Text: render.Duration(row.GetFreeInMs()), Style: render.Warn}, board.KeptByGrace
	}
	switch n := row.GetMissedKeepalives(); n {
	case 0:
	case 1:
		note = "missed 1 keepalive"
	default:
		note = fmt.Sprintf("missed %d keepalives", n)
	}
	leftMs := row.GetExpiresInMs()
	switch {
	case leftMs <= 0:
		expired := render.Cell{Text: "expired", Style: render.Bad}
		return expired, expired, note
	case 4*leftMs < row.GetLease().GetDurationMs(): // less than a quarter of the lease is left
		return held, render.Cell{Text: render.Duration(leftMs) + " !", Style: render.Warn}, note
	}
	return held, render.Cell{Text: render.Duration(leftMs)}, note
}

// waitNote says what keeps an item that nobody holds from being claimed, or "".
func waitNote(row *wirepb.LeaseRow, now int64) string {
	l := row.GetLease()
	left := render.Duration(max(1, row.GetFreeInMs()))
	switch l.Status() {
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		if l.GetSleeping() {
			return queuetext.Suspended(l) + " for another " + left
		}
		return "free in " + left
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		if l.GetWait() == "" {
			return blockedNote(row)
		}
		note := queuetext.Suspended(l)
		if l.FreeTMs > now {
			note += " for at most another " + left
		}
		if len(row.BlockedBy) > 0 {
			note += "; " + row.BlockedBy[0] + " has not ended"
		}
		return note
	}
	return ""
}

// blockedNote names the items that block an item: those that must be done first ("needs"), and those that must only have
// ended first ("after").
func blockedNote(row *wirepb.LeaseRow) string {
	l := row.GetLease()
	var needs, after string
	// BlockedBy is a list of limited length. The unmet needs come first, and may leave no room for the items of "after".
	named := row.GetBlockedBy()
	unmet := min(int(l.GetUnmet()), len(named))
	if l.GetUnmet() > 0 {
		needs = "needs " + board.SomeOf(named[:unmet], uint64(l.GetUnmet()))
	}
	if awaited := named[unmet:]; len(awaited) > 0 {
		after = "after " + strings.Join(awaited, ", ")
	} else if l.GetAwaiting() {
		after = "after " + board.SomeOf(l.GetAfter(), uint64(len(l.GetAfter())))
	}
	var outdated string
	if job := l.GetLineage().GetOutdatedJob(); job != "" {
		outdated = "the work of " + job + " is outdated"
	} else if source := l.GetLineage().GetHeldUpBy(); source != "" {
		outdated = "a result of " + source + " is outdated"
	}
	return queuetext.Join(needs, after, outdated)
}

// steeringNote says what a queue rule, an assignment, a time limit or a retry means for an item that has not ended.
func steeringNote(row *wirepb.LeaseRow, now int64) string {
	l := row.GetLease()
	if s := l.Status(); s == boardpb.ItemStatus_ITEM_STATUS_DONE || s == boardpb.ItemStatus_ITEM_STATUS_CANCELLED {
		return ""
	}
	notes := []string{cli.HeldBackText(row.GetHeldBack(), row.GetRule())}
	if l.GetQuestion() {
		notes = append(notes, "asks "+cmp.Or(l.FirstAssignee, l.Assignee))
	} else if l.GetAssignee() != "" {
		notes = append(notes, "for "+l.GetAssignee())
	}
	if limit := l.GetTimeLimitMs(); limit > 0 && l.Status() == boardpb.ItemStatus_ITEM_STATUS_HELD {
		left := max(0, l.GetAcquiredTMs()+limit-now)
		notes = append(notes, fmt.Sprintf("time limit %s, %s left", render.Duration(limit), render.Duration(left)))
	}
	return queuetext.Join(append(notes, retriedText(l.GetRetried()))...)
}
