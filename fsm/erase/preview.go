package erase

import (
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A Preview says what an erasure would remove, and what it would leave.
type Preview struct {
	Tally   *boardpb.Tally // the sum of the tallies of its steps
	Matches []string       // the first records that go: those that the targets name, and then the results of their items
	Staying []string       // in order: the refs of the records that may repeat what goes, as far as the caller may see them
}

// ListedMatches is how many Matches a Preview has at most.
const ListedMatches = 100

// PreviewOf works out what the erasure of some valid targets by an actor would do, or returns its refusal. The work follows what
// the targets match and what cites that. Only for the messages of items is there no index, so it passes all that are newer than the
// oldest item.
func PreviewOf(b *state.Board, actor *boardpb.Actor, targets []string) (*Preview, *boardpb.Result) {
	p := newPreviewer(b, targets)
	for _, text := range targets {
		t, _ := state.ParseTarget(text)
		if found := p.target(t) || t.IsPattern() && b.HasTracesUnder(t.Pattern); !found {
			return nil, board.NothingToErase(text)
		}
	}
	if refused := p.keys(actor); refused != nil {
		return nil, refused
	}
	p.findCopies()
	if b.Scope() == nil { // any other caller sees no message
		p.findMessagesOfItems()
	}
	return &Preview{Tally: p.tally, Matches: p.matches, Staying: p.stayingIn(b.Scope())}, nil
}

// MatchesAny tells whether one of some valid targets, which are meant for the board source, matches a record of another board that
// is not erased yet.
func MatchesAny(source, b *state.Board, targets []string) bool {
	return slices.ContainsFunc(targets, func(text string) bool {
		t, _ := state.ParseTarget(text)
		if !meansTheSame(source, b, t.Ref) {
			return false
		}
		p := newPreviewer(b, nil)
		if found := p.target(t); !found || t.IsPattern() {
			return found
		}
		return p.tally.Purged > 0 || p.isUsed(selectRecord(t.Ref))
	})
}

// meansTheSame tells whether a ref names the same record on two boards. Each board numbers its own messages and files.
func meansTheSame(a, b *state.Board, ref state.Ref) bool {
	if ref.Kind == state.RefMessage {
		inA, inB := a.Message(sequenceOf(ref)).GetMessage(), b.Message(sequenceOf(ref)).GetMessage()
		return inA.GetRev() == inB.GetRev() && inA.GetWallMs() == inB.GetWallMs()
	}
	if n, isID := state.ParseFileID(ref.Key); isID && ref.Kind == state.RefFile {
		inB, _ := b.FilesNamed(a.File(n).GetPath())
		return slices.Contains(inB, n)
	}
	return true
}

// A previewer counts what an erasure would remove, as its eraser would. It has a method for each kind of target, with the name
// that the eraser's has.
type previewer struct {
	b        *state.Board // whole, whatever the caller may see
	patterns []state.Pattern
	tally    *boardpb.Tally

	matches []string
	gone    map[string]bool // the refs of the records that go; that of a whole record has no number
	todo    []selection     // whose uses have yet to be followed
	near    map[string]bool // the refs of the records that may repeat those, although some of them go too

	items     map[string]bool // the keys of the items that go
	oldestRev uint64          // of their first versions
}

func newPreviewer(b *state.Board, targets []string) *previewer {
	patterns, _ := sortTargets(targets)
	return &previewer{b: b.Whole(), patterns: patterns, tally: &boardpb.Tally{},
		gone: map[string]bool{}, near: map[string]bool{}, items: map[string]bool{}, oldestRev: b.Rev()}
}

// target tells whether a target matches anything. It counts that, except for the keys of a pattern.
func (p *previewer) target(t state.Target) (found bool) {
	switch t.Ref.Kind {
	case state.RefKey:
		p.noteAttempts(p.b.Lease(t.Ref.Key))
		p.noteAttempts(p.b.Lease(p.b.HeaderAt(t.Ref.Key, t.Ref.Number).GetForClaim().GetKey()))
		return p.version(t.Ref)
	case state.RefMessage:
		p.noteNear(digestsOf(p.b, t.Ref)...)
		return p.message(t.Ref)
	case state.RefFile:
		return p.file(t.Ref)
	case state.RefPhase:
		p.noteNear(builtFrom(p.b, t.Ref)...)
		return p.phase(t.Ref)
	}
	return HasMatch(p.b, t.Pattern) || p.isUsed(selectKeys(t.Pattern))
}

// keys counts what the patterns match, with the results of their items.
func (p *previewer) keys(actor *boardpb.Actor) (refused *boardpb.Result) {
	for _, pattern := range p.patterns {
		p.follow(selectKeys(pattern))
		p.b.LastingWork(pattern, func(ref state.Ref) { p.noteNear(ref.String()) })
		eachCopiedResult(p.b, pattern, func(cause string) {
			ref, _ := state.ParseRef(cause)
			p.noteGone(ref)
		})
	}
	Matches(p.b, p.patterns, func(m Match) bool {
		if m.IsResult {
			refused = board.AdmitResult(p.b.Cluster(), actor, p.b.Name(), m.Ref.Key)
			if !p.result(m.Ref) {
				return refused == nil
			}
		} else {
			p.count(m.Ref)
			p.noteItem(m.Ref.Key)
		}
		p.tally.PurgedBytes += m.Bytes
		if m.IsRunning {
			p.tally.Held++
		}
		return refused == nil
	})
	return refused
}

// record notes a record that a target names, and counts it in Purged. A ref without a number is a whole file or phase.
// The caller adds the bytes and the running attempt. A record that was noted before is not new, and must not be counted again.
func (p *previewer) record(ref state.Ref) (isNew bool) {
	if isNew = p.noteGone(ref); isNew {
		p.count(ref)
	}
	return isNew
}

func (p *previewer) count(ref state.Ref) {
	p.tally.Purged++
	p.list(ref)
}

func (p *previewer) list(ref state.Ref) {
	if len(p.matches) < ListedMatches {
		p.matches = append(p.matches, shortRef(ref.String()))
	}
}

// result is record for a key or a version that goes with an item. It counts in PurgedResults.
func (p *previewer) result(ref state.Ref) (isNew bool) {
	if isNew = p.noteGone(ref); isNew {
		p.tally.PurgedResults++
		p.list(ref)
	}
	return isNew
}

func (p *previewer) noteGone(ref state.Ref) (isNew bool) {
	if isNew = !p.gone[ref.String()]; isNew {
		p.gone[ref.String()] = true
		p.follow(selectRecord(ref))
	}
	return isNew
}

func (p *previewer) follow(s selection) { p.todo = append(p.todo, s) }

func (p *previewer) noteNear(refs ...string) {
	for _, ref := range refs {
		p.near[ref] = true
	}
}

// goes tells whether the erasure removes the record of a ref.
func (p *previewer) goes(text string) bool {
	ref, _ := state.ParseRef(text)
	whole := state.Ref{Kind: ref.Kind, Key: ref.Key}
	if ref.Kind == state.RefLease {
		whole.Kind = state.RefKey
	}
	return p.gone[text] || p.gone[whole.String()] || whole.Kind == state.RefKey && matchesAny(p.patterns, ref.Key)
}

// isUsed tells whether an erasure would find a use of the selected refs.
func (p *previewer) isUsed(s selection) (found bool) {
	for ref := s.next(p.b, ""); ref != "" && !found; ref = s.next(p.b, ref) {
		found = s.has(ref) && !p.b.Invalidation(ref).GetErased()
	}
	p.b.Firings(func(f *boardpb.Firing) bool {
		found = found || s.has(f.Ref)
		return !found
	})
	return found
}

// findCopies counts the copies of triggers, and notes all other records that cite what goes.
func (p *previewer) findCopies() {
	visited := map[string]bool{}
	for i := 0; i < len(p.todo); i++ { // a copy adds to the list
		s := p.todo[i]
		for ref := s.next(p.b, ""); ref != ""; ref = s.next(p.b, ref) {
			if s.has(ref) && !visited[ref] {
				visited[ref] = true
				p.b.CitedBy(ref, func(citing string) bool { p.noteCiting(ref, citing); return true })
			}
		}
	}
	p.b.Firings(func(f *boardpb.Firing) bool {
		if p.goes(f.Ref) && !p.b.Invalidation(f.Ref).GetErased() {
			p.tally.Withdrawn += uint64(len(f.Triggers))
		}
		return true
	})
}

func (p *previewer) noteCiting(ref, citing string) {
	header := headerOf(p.b, citing)
	switch {
	case isCopyOf(ref, header) && !p.goes(citing):
		p.noteGone(refOf(header))
		p.tally.Withdrawn++
		p.tally.Held += locksHeld(unfinishedItemOf(p.b, refOf(header)))
		p.noteAttempts(p.b.Lease(header.Key))
	case p.mayRepeat(citing, header):
		p.near[citing] = true
	}
}

// mayRepeat tells whether a citing record still has its text. header is nil unless it is a version of a key.
func (p *previewer) mayRepeat(citing string, header *boardpb.Entry) bool {
	if n, isMessage := state.MessageOf(citing); isMessage {
		return !p.b.Message(n).GetErased()
	}
	return hasText(header)
}

// stayingIn lists the near records that stay, and that a scope reaches. One that is limited to keys reaches nothing else.
func (p *previewer) stayingIn(scope *state.KeyScope) (refs []string) {
	for _, ref := range slices.Sorted(maps.Keys(p.near)) {
		isVisible := scope == nil || keyOf(ref) != "" && scope.Reaches(keyOf(ref))
		if isVisible && !p.goes(ref) {
			refs = append(refs, shortRef(ref))
		}
	}
	return refs
}

// shortRef is a ref as users write it.
func shortRef(ref string) string { return strings.TrimPrefix(ref, string(state.RefKey)+":") }
