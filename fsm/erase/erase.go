package erase

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Apply runs a step of an erasure. It returns nil for any other command.
//
// The board puts off each step until it has no follow-ups, and the last step leaves none. So when that step moves the scrub point,
// no stored command holds erased text, and no part of an erased item is waiting to be dropped.
func Apply(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	o := c.GetErase()
	if o == nil {
		return nil
	}
	e := &eraser{x: x, tally: &boardpb.Tally{}}
	var isCursor bool
	at, walk, _ := strings.Cut(o.From, " ")
	e.at, isCursor = parseCursor(at)
	if !isCursor || !e.walk.resume(walk, x.Head()) {
		return board.BadErasureCursor()
	}
	e.patterns, e.records = sortTargets(o.Targets)
	if e.at.stage != checking {
		e.eraseTracesOfLostKeys(e.walk.resumed.rev)
	}
	finished := e.run()
	if e.refusal != nil {
		return e.refusal
	}
	x.AnnounceMarks()
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: e.tally}
	if e.at.stage != checking {
		r.Version = x.MoveScrubPoint()
	}
	if !finished {
		e.walk.stopped.rev = x.Head()
		r.Key = e.at.String() + " " + e.walk.String()
		x.NoteErasing(e.patterns)
	}
	return r
}

// An eraser takes one step of an erasure, and counts what it removes. Its methods that return "finished" leave the cursor at the
// place from which the next step goes on, unless they have set a refusal.
type eraser struct {
	x        *state.Txn
	tally    *boardpb.Tally
	patterns []state.Pattern
	records  []record
	at       cursor
	walk     usesWalk
	hasMoved bool // this step has done something, so it may end
	refusal  *boardpb.Result
}

// A record is a target that is no pattern.
type record struct {
	ref  state.Ref
	text string // as the caller wrote it
}

// sortTargets leaves out the repeats among the records, which are not counted twice.
func sortTargets(targets []string) (patterns []state.Pattern, records []record) {
	for _, text := range targets {
		t, _ := state.ParseTarget(text) // checked before
		if t.IsPattern() {
			patterns = append(patterns, t.Pattern)
		} else if !slices.ContainsFunc(records, func(r record) bool { return r.ref == t.Ref }) {
			records = append(records, record{t.Ref, text})
		}
	}
	return patterns, records
}

func (e *eraser) run() (finished bool) {
	if e.at.stage == checking {
		if !e.check() {
			return false
		}
		e.at = cursor{stage: erasingRecords}
	}
	if e.at.stage == erasingRecords {
		if !e.eraseRecords() {
			return false
		}
		e.at = cursor{stage: erasingKeys}
	}
	return e.eraseKeys()
}

// mustEnd tells whether the step has done as much as it may. It always may do something, so that the erasure gets on.
func (e *eraser) mustEnd() bool {
	perStep := uint64(cmp.Or(e.x.Budget().StepItems, state.PurgePerStep))
	isFull := e.tally.Purged+e.tally.PurgedResults+e.walk.changes >= perStep || e.x.Budget().Spent()
	return e.hasMoved && isFull
}

// check refuses the erasure unless each target matches something, and the caller's credential covers all that would go.
func (e *eraser) check() (finished bool) {
	for _, r := range e.records {
		if !e.has(r.ref) {
			e.refusal = board.NothingToErase(r.text)
			return false
		}
	}
	if !e.checkKeys() {
		return false
	}
	// This is the first change, and a refusal discards it.
	for i, p := range e.patterns {
		hasTraces := e.x.EraseTracesUnder(p)
		if !hasTraces && e.at.matched&(1<<i) == 0 && !hasUsesUnder(e.x, p) {
			e.refusal = board.NothingToErase(p.String())
			return false
		}
		const alsoDone = true
		e.x.EndRun(p, e.x.Wall(), alsoDone) // as in a purge
	}
	return true
}

func (e *eraser) has(ref state.Ref) bool {
	switch ref.Kind {
	case state.RefMessage:
		return hasMessage(e.x, ref)
	case state.RefFile:
		return hasFile(e.x, ref)
	case state.RefPhase:
		return hasPhase(e.x, ref)
	}
	return hasVersion(e.x, ref)
}

func (e *eraser) eraseRecords() (finished bool) {
	for ; e.at.target < len(e.records); e.at.target++ {
		if e.mustEnd() || !e.record(e.records[e.at.target].ref) {
			return false
		}
		e.at.from, e.hasMoved = "", true
	}
	return true
}

func (e *eraser) record(ref state.Ref) (finished bool) {
	switch ref.Kind {
	case state.RefMessage:
		return e.message(ref)
	case state.RefFile:
		return e.file(ref)
	case state.RefPhase:
		e.at.from, finished = e.phase(ref, e.at.from)
		return finished
	}
	return goesWith(e.patterns, e.x, ref) || e.version(ref)
}

func matchesAny(patterns []state.Pattern, key string) bool {
	return slices.ContainsFunc(patterns, func(p state.Pattern) bool { return p.Match(key) })
}
