package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// WhyRow is one thing that explains how a key or a phase stands: who is concerned, since when,
// and the command that ends it. A row without a command ends by itself, or is no hindrance.
type WhyRow struct {
	What    string // held, parked, waits, blocks, wrong …
	Who     string // a principal, or a role that may write; "" is nobody
	About   string // names, numbers, and the label of a loop, quoted; no stored text
	Since   int64  // wall time, 0: not known
	EndsIn  int64  // of board time, by itself; 0: it does not
	Command string
	Wording *boardpb.Wording // the command as data
}

// WithCommands fills in each row's Command from its Wording.
func WithCommands(rows []WhyRow) []WhyRow {
	for i := range rows {
		rows[i].Command = hint.Shell(rows[i].Wording)
	}
	return rows
}

// WithGrace corrects the row of a held lease that only the grace after an election keeps.
func (row WhyRow) WithGrace(b *state.Board, l *boardpb.Lease) WhyRow {
	if left := FreeIn(b, l); left > 0 {
		row.About, row.EndsIn = row.About+", "+KeptByGrace, left
	}
	return row
}

// The bounds of an explanation: it fits a screen.
const whyReaders, whyCiting, whyWaiting = 3, 3, 3

// Why explains how a key stands: who holds it or may write it, why it cannot be claimed, what
// is wrong with it, who fights over it, and what rests on it. It answers bad_key or
// undeclared_namespace; a key that was never written is explained as well.
func Why(b *state.Board, key string) (rows []WhyRow, r *boardpb.Result) {
	space, r := readSpace(b, key)
	if r != nil {
		return nil, r
	}
	k := b.Key(key)
	rows = append(rows, whyEntry(space, key, k))
	if k == nil && mayBePurged(b) {
		rows[0].About += ", or purged"
		if space.GetKeepMs() > 0 {
			rows[0].About += ", or expired by keep_ms"
		}
	}
	if space.Mode == boardpb.Mode_MODE_LEASED {
		rows = append(rows, whyLease(b, key, shown(b, b.Lease(key)))...)
		rows = append(rows, whySteered(b, key, b.Lease(key))...)
		rows = append(rows, whyWaits(b, key)...)
		rows = append(rows, whyFull(b, b.Lease(key))...)
		rows = append(rows, whyWorkers(b, b.Lease(key))...)
	}
	if k.Live() {
		rows = append(rows, whyMarks(b, k.Top(space))...)
	}
	for _, by := range b.ConflictCount(key).GetBy() {
		rows = append(rows, WhyRow{What: "contended", Who: by.Principal, About: fmt.Sprintf("met %d conflicts, the last at rev %d", by.Count, by.Rev),
			Wording: hint.New("{history $key}", key)})
	}
	return WithCommands(rows), nil
}

func whyEntry(space *state.Space, key string, k *state.Key) WhyRow {
	if !k.Live() {
		row := WhyRow{What: "absent", About: "never written", Who: space.Writer}
		if k != nil {
			e := k.Newest()
			row.About, row.Who, row.Since = fmt.Sprintf("deleted at version %d", e.Version), e.Author, e.WallMs
		}
		switch space.Mode {
		case boardpb.Mode_MODE_LEASED:
			row.Wording = hint.New("{post $key}", key)
		case boardpb.Mode_MODE_APPEND:
			row.Wording = hint.New("{append $key VALUE}", key)
		default:
			row.Wording = hint.New("{set $key}", key)
		}
		return row
	}
	e := k.Top(space)
	if e.Erased {
		return WhyRow{What: "erased", About: "it has no value now", Wording: hint.New("{history $key}", key)}
	}
	return WhyRow{What: "written", Who: e.Author, About: fmt.Sprintf("version %d, mode %s", e.Version, ModeName(space.Mode)), Since: e.WallMs}
}

// whyLease says who works on an item, or why nobody may.
func whyLease(b *state.Board, key string, l *boardpb.Lease) (rows []WhyRow) {
	switch status := l.Status(); {
	case l == nil && mayBePurged(b):
		return []WhyRow{{What: "free", About: "nobody holds it", Wording: hint.New("{claim $key}", key)}}
	case l == nil:
		return []WhyRow{{What: "free", About: "never claimed", Wording: hint.New("{claim $key}", key)}}
	case status == boardpb.ItemStatus_ITEM_STATUS_HELD:
		label := ""
		if text := b.Loop(l.Loop).GetLabel(); text != "" {
			label = ", label " + fmt.Sprintf("%+q", text)
		}
		rows = append(rows, WhyRow{What: "held", Who: l.Owner, Since: l.AcquiredWallMs, EndsIn: max(1, l.ExpiresTMs-b.T()),
			About:   fmt.Sprintf("generation %d, attempt %d, loop %s%s", l.Generation, cmp.Or(attemptSinceReopening(l), l.Attempts), l.Loop, label),
			Wording: hint.New("{force-release $key}", key)}.WithGrace(b, l))
	case status == boardpb.ItemStatus_ITEM_STATUS_DONE:
		rows = append(rows, WhyRow{What: "done", Who: l.Owner, Since: l.EndedWallMs, About: fmt.Sprintf("generation %d", l.Generation),
			Wording: hint.New("{retry-done $key}", key)})
		if lineage.StandingOf(l) != lineage.Good { // a later row has the command that suits it
			rows[0].Wording = nil
		}
	case marktext.LacksInput(l):
		rows = append(rows, whyLacksInput(l))
	case leaseinfo.IsParkedForRounds(l):
		rows = append(rows, WhyRow{What: "parked", Since: l.EndedWallMs, About: "its result was sent back too often", Wording: hint.New("{retry $key}", key)})
	case status == boardpb.ItemStatus_ITEM_STATUS_PARKED && len(l.Previous) == 0 && inputHeader(b, l).GetTriggered():
		rows = append(rows, WhyRow{What: "parked", Since: l.EndedWallMs, About: "more triggers in a row led to it than their limit allows", Wording: hint.New("{retry $key}", key)})
	case status == boardpb.ItemStatus_ITEM_STATUS_PARKED:
		rows = append(rows, WhyRow{What: "parked", Who: l.Owner, Since: l.EndedWallMs, About: tried(cmp.Or(attemptSinceReopening(l), l.Attempts)),
			Wording: hint.New("{retry $key}", key)})
	case status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		rows = append(rows, whyCancelled(l))
	case status == boardpb.ItemStatus_ITEM_STATUS_BLOCKED, l.Sleeping:
		rows = whyBlocked(b, l)
	case status == boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		rows = append(rows, WhyRow{What: "delayed", Since: l.EndedWallMs, EndsIn: FreeIn(b, l), About: "may be claimed again then"})
	default:
		rows = append(rows, WhyRow{What: "free", Since: l.EndedWallMs, About: fmt.Sprintf("generation %d was the last", l.Generation),
			Wording: hint.New("{claim $key}", key)})
		if l.Assignee != "" || b.HoldOn(key).Why != "" { // the claim could be refused; later rows say why
			rows[0].Wording = nil
		}
	}
	if l.Posted && !losesInputsSilently(b) && inputHeader(b, l) == nil {
		rows = append(rows, WhyRow{What: "input", About: "the board no longer has it; posting the item again restores it", Wording: hint.New("{post $key}", key)})
	}
	if inputHeader(b, l).GetErased() {
		rows = withErasedInput(rows, l)
	}
	rows = append(rows, whyResultIsGone(b, l)...)
	rows = append(rows, whyDisk(l)...)
	rows = append(rows, whyRetries(l)...)
	rows = append(rows, whyEdited(l)...)
	rows = append(rows, whyInputs(b, l)...)
	rows = append(rows, whyDoubtfulResult(l)...)
	if p := state.Priority(l); p != state.DefaultPriority && l.State == free {
		rows = append(rows, WhyRow{What: "priority", About: fmt.Sprintf("%d, where 0 goes first and %d last", p, state.LastPriority)})
	}
	for _, r := range b.RuleStates() {
		if r.TakesTurns() && l.QueuePos > 0 && r.Matcher.Match(key) {
			rows = append(rows, WhyRow{What: "fair", About: "the groups of " + r.Pattern + " take turns, so its priority counts within its own group"})
		}
	}
	rows = append(rows, whyWaitedFor(b, l)...)
	rows = append(rows, whyAnswers(b, l)...)
	rows = append(rows, whyKept(b, l)...)
	rows = append(rows, whyForgotten(b, l)...)
	rows = append(rows, whyFamily(b, l)...)
	rows = append(rows, whyRounds(b, l)...)
	if lost := lostNeed(b, l); lost != "" {
		rows = append(rows, WhyRow{What: "needs", About: lost + " was removed before it was done, so a retry is refused", Wording: hint.New(lostNeedHint, key)})
	}
	if l.ExpectedDependents > 0 {
		rows = append(rows, WhyRow{What: "needed", About: fmt.Sprintf("rows of a backlog that need it and are not posted yet: %d", l.ExpectedDependents)})
	}
	return append(rows, whyAttempts(b, l)...)
}

func tried(attempts uint32) string {
	if attempts == 1 {
		return "tried once"
	}
	return fmt.Sprintf("tried %d times", attempts)
}

// whyWaits says who will get the key next. It looks at every claim that waits on the board.
func whyWaits(b *state.Board, key string) (rows []WhyRow) {
	n, l := 0, b.Lease(key)
	b.Waits(func(w *boardpb.Wait) bool {
		if !wants(w, key) || !l.MayGoTo(state.Waiter(w)) || l.GetHasAttachments() && !w.TakesAttachments {
			return true
		}
		hasEnded := l.GetState() == done || l.GetState() == parked
		needsWorker := !hasEnded && !l.GetQuestion() && l.GetWait() == ""
		suitsWorker := needsWorker && leaseinfo.FitsDisk(l, b.FailureStreak(b.Loop(w.Loop)))
		if w.Next != nil && !suitsWorker {
			return true
		}
		if n++; n <= whyWaiting {
			rows = append(rows, WhyRow{What: "waits", Who: cmp.Or(w.ActingFor, w.Principal), Since: w.WallMs, EndsIn: max(1, w.UntilTMs-b.T()),
				About: fmt.Sprintf("number %d in the line, loop %s", n, w.Loop)})
		}
		return true
	})
	if n > whyWaiting {
		rows = append(rows, WhyRow{What: "waits", About: fmt.Sprintf("%d more", n-whyWaiting)})
	}
	return rows
}

// wants tells that a claim would take the key.
func wants(w *boardpb.Wait, key string) bool {
	if w.Next != nil {
		return matches(w.Next.Pattern, key)
	}
	return slices.Contains(state.ClaimedKeys(w.Claim), key)
}

// quoted adds a reason somebody gave, as text that can't pass for ours.
func quoted(reason string) string {
	if reason == "" {
		return ""
	}
	return fmt.Sprintf(", %+q", reason)
}

// whyMarks says what is wrong with a version, what rests on it, and who saw it.
func whyMarks(b *state.Board, e *boardpb.Entry) (rows []WhyRow) {
	ref := refOf(e.Key, e.Version)
	if m := b.Mark(e); m.GetInvalidation().GetErased() {
		rows = append(rows, WhyRow{What: "erased", Who: m.Invalidation.Author, Since: m.Invalidation.WallMs, About: ref})
	} else if m.GetInvalidation() != nil {
		rows = append(rows, WhyRow{What: "wrong", Who: m.Invalidation.Author, Since: m.Invalidation.WallMs, About: ref + " was invalidated" + quoted(m.Invalidation.Reason),
			Wording: hint.New("{trace $ref}", ref)})
	} else if m != nil {
		row := WhyRow{What: "wrong", About: state.RestsText(m, whyCiting), Wording: hint.New("{trace $ref}", ref)}
		if state.MarkUnknown(m) {
			row.What = "unchecked"
		}
		rows = append(rows, row)
	}
	var citing []string
	more := false
	b.CitedBy(state.EntryRef(e), func(by string) bool {
		if b.Scope().HidesName(by) {
			return true
		}
		if more = len(citing) == whyCiting; !more {
			citing = append(citing, by)
		}
		return !more
	})
	if len(citing) > 0 {
		row := WhyRow{What: "cited", About: "by " + strings.Join(citing, ", "), Wording: hint.New("{trace $ref}", ref)}
		if more {
			row.About += " and more"
		}
		rows = append(rows, row)
	}
	n := 0
	for _, r := range slices.Backward(b.Readers(state.Ref{Kind: state.RefKey, Key: e.Key}.String()).GetReaders()) {
		if n++; n > whyReaders {
			rows = append(rows, WhyRow{What: "read", About: "by others too", Wording: hint.New("{who-read $key}", e.Key)})
			break
		}
		rows = append(rows, WhyRow{What: "read", Who: r.Principal, Since: r.WallMs, About: fmt.Sprintf("up to version %d", r.HighestVersion),
			Wording: hint.New("{who-read $key}", e.Key)})
	}
	return rows
}
