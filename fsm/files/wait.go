package files

import (
	"cmp"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Why a wait is over, beside what package board says of every one: the field of its Result.
const (
	ownEnded     = "own_ended"     // the member itself ended
	changed      = "changed"       // files, or members ended, or both
	nobodyActive = "nobody_active" // every member waits, has ended or not begun
)

// wait answers at once if something concerns the calling loop already, and else lets it wait (SPEC
// SM-40).
func wait(x *state.Txn, o *boardpb.FileWait) *boardpb.Result {
	loop, known := x.Command().Loop, o.AfterRev
	switch {
	case known == 0:
		known = x.Head()
	case known > x.Head():
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "after_rev", Got: known, Limit: x.Head()}
	}
	if pattern := x.Undeclared(o); pattern != "" { // it would wait in vain
		return &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: pattern}
	}
	r := newsOf(x, loop, board.Caller(x), o, known, false)
	switch {
	case r != nil:
	case !o.Stay && allWait(x, loop):
		r = woken(nobodyActive)
		release(x)
	case o.WaitMs == 0:
		r = &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Field: board.WokenTimeout, File: &boardpb.FileAnswer{Woken: true}}
	default:
		if n := x.Watching(o); n > state.MaxBoardWatched {
			return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_WAITS, Field: "watch", Got: uint64(n), Limit: state.MaxBoardWatched}
		}
		return board.WaitForNews(x, o)
	}
	board.Waited(x, r, 0)
	return r
}

// Wake ends the waits that a commit has news for. It runs behind everything else that the commit
// does, so that what waits is told of a state that stays (SPEC SM-42, SM-43).
func Wake(x *state.Txn) {
	if !x.NewsAwaited() {
		return
	}
	news, more := x.Stirs()
	if news || more {
		for _, w := range x.WaitForNews() {
			if !news && !x.Touches(w) {
				continue
			}
			if r := newsOf(x, w.Loop, principalOf(w), w.Files, x.Head(), true); r != nil {
				board.Conclude(x, w, r)
			}
		}
	}
	if !x.ChangesWork() {
		return
	}
	if allWait(x, "") {
		release(x)
	}
}

// release ends all waits but those that stay for latecomers, because whoever waits waits for another who does.
func release(x *state.Txn) {
	for _, w := range x.WaitForNews() {
		if !w.Files.Stay {
			board.Conclude(x, w, woken(nobodyActive))
		}
	}
}

func principalOf(w *boardpb.Wait) string {
	return state.Principal(&boardpb.Actor{Principal: w.Principal, ActingFor: w.ActingFor})
}

func woken(why string) *boardpb.Result {
	return &boardpb.Result{Outcome: ok, Field: why, File: &boardpb.FileAnswer{Woken: true}}
}

// newsOf is what a loop that waits is told, or nil: ids, names and refs, and nothing of what was
// written (SPEC SM-41). What it watches beside files it knows up to a rev.
func newsOf(x *state.Txn, loop, principal string, o *boardpb.FileWait, known uint64, waited bool) *boardpb.Result {
	switch {
	case x.ClosedRev() > 0:
		return woken(board.WokenStopping)
	case x.Member(principal).GetState() == ended, x.Member(principal).GetGoneRev() > 0 && board.Orphaned(x, loop):
		return woken(ownEnded)
	}
	told := x.FileSeen(loop).GetEndedRev()
	names, gone, last := leftBetween(x, principal, told, x.Rev())
	files := unseenOf(x, loop, o.Watch)
	refs, all := changesFor(x, loop, o, known, waited)
	if len(names)+len(gone)+len(files)+len(refs) == 0 && all {
		return nil
	}
	r := woken(changed)
	r.Got, r.Next = uint64(len(files)), told
	r.File.Numbers, r.File.Ended, r.File.Changed, r.File.More = files[:min(len(files), state.ListedFiles)], names, refs, !all
	if r.File.Gone = gone; last > 0 {
		x.TellEnded(loop, last)
	}
	return r
}

// changesFor lists what a wait has not been told of beside files, and with resume moves its cursors past that.
func changesFor(x *state.Txn, loop string, o *boardpb.FileWait, known uint64, waited bool) (refs []string, all bool) {
	if !o.Resume {
		return x.Changes(o, loop, known, x.Rev())
	}
	spans := x.Cursors(loop, o)
	if !waited {
		refs, all = x.ChangesIn(spans, o, loop)
	} else if refs, all = x.Changes(o, loop, known, x.Rev()); refs == nil {
		return nil, all
	}
	for _, span := range spans {
		if waited { // any earlier change would have woken it
			span.AfterRev, span.ToRev = known, x.Rev()
		}
		x.PutCursor(loop, span)
	}
	return refs, all
}

// newsAgain completes an answer that is given again: who ended and what else changed is not kept, but
// on the board.
func newsAgain(x *state.Txn, o *boardpb.FileWait, r *boardpb.Result) {
	r.File.Ended, r.File.Gone, _ = leftBetween(x, board.Caller(x), r.Next, r.Rev)
	if r.Field != changed {
		return
	}
	if loop := x.Command().Loop; o.Resume {
		spans := x.Cursors(loop, o)
		for i, span := range spans {
			if spans[i] = x.Cursor(loop, span.Pattern); spans[i] == nil || spans[i].AfterRev >= r.Rev || spans[i].ToRev > r.Rev {
				r.File.More = true // a later wait has moved the cursor
				return
			}
		}
		refs, all := x.ChangesIn(spans, o, loop)
		r.File.Changed, r.File.More = refs, !all
		return
	}
	// A loop that did wait was woken by the commit of its answer; one that did not knew the rev it named.
	refs, all := x.Changes(o, x.Command().Loop, r.Rev-1, r.Rev)
	if refs == nil && o.AfterRev > 0 {
		refs, all = x.Changes(o, x.Command().Loop, o.AfterRev, r.Rev)
	}
	r.File.Changed, r.File.More = refs, !all
}

// unseenOf are the files that a loop has not seen, at or under one of several paths.
func unseenOf(x *state.Txn, loop string, watch []string) (numbers []uint64) {
	if len(watch) == 0 {
		return Unseen(x, loop, "")
	}
	has := map[uint64]bool{}
	for _, path := range watch {
		if _, typed, _ := state.ParseWatched(path); typed {
			continue
		}
		for _, number := range Unseen(x, loop, path) {
			if !has[number] {
				has[number], numbers = true, append(numbers, number)
			}
		}
	}
	return numbers
}

// leftBetween adds to endedBetween the members whose last loop timed out. It lists all of those, because
// they can share a rev, and a loop remembers only up to which rev it was told.
func leftBetween(x *state.Txn, me string, from, to uint64) (names []*boardpb.MemberEnded, gone []string, last uint64) {
	if names, last = endedBetween(x, me, from, to); len(names) == state.ListedFiles {
		to = last // the next answer continues from there
	}
	x.Members(func(m *boardpb.Member) {
		if m.Name != me && m.GoneRev > from && m.GoneRev <= to {
			gone, last = append(gone, m.Name), max(last, m.GoneRev)
		}
	})
	return names, gone, last
}

// endedBetween are other members who ended behind one rev and up to another, who ended first before
// the others, and the rev of the last one named. More of them than an answer names are told of next time.
func endedBetween(x *state.Txn, me string, from, to uint64) (names []*boardpb.MemberEnded, last uint64) {
	var gone []*boardpb.Member
	x.Members(func(m *boardpb.Member) {
		if m.Name != me && m.State == ended && m.EndedRev > from && m.EndedRev <= to {
			gone = append(gone, m)
		}
	})
	slices.SortFunc(gone, func(a, b *boardpb.Member) int { return cmp.Compare(a.EndedRev, b.EndedRev) })
	for _, m := range gone[:min(len(gone), state.ListedFiles)] {
		names, last = append(names, &boardpb.MemberEnded{Name: m.Name, Status: m.Status}), m.EndedRev
	}
	return names, last
}

// allWait tells that every member that runs has no loop at work, if me waits as well: each waits
// itself, or for a nested loop that does (SPEC SM-42). Without members that run nobody can tell.
func allWait(x *state.Txn, me string) bool {
	if me == "" && len(x.WaitForNews()) == 0 {
		return false
	}
	runs := map[string]bool{}
	x.Members(func(m *boardpb.Member) {
		if m.State == running {
			runs[m.Name] = true
		}
	})
	if len(runs) == 0 {
		return false
	}
	waits, delayed := map[string]bool{}, x.Delayed()
	wait := func(id string) {
		for l := x.Loop(id); l.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE && !waits[l.Id]; l = x.Loop(l.Parent) {
			waits[l.Id] = true
		}
	}
	wait(me)
	for _, w := range x.WaitsOf("") {
		if w.Files != nil || !delayed { // a claim may wait for an item that is put off
			wait(w.Loop)
		}
	}
	atWork := x.AtWork(waits)
	for name := range runs {
		if atWork(name) {
			return false
		}
	}
	return ignoresGuests(x) || !x.GuestAtWork(waits)
}
