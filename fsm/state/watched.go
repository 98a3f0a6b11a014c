package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Watched is what a loop waits for a change of, where that is no file: keys, leases, phases or desks
// (SPEC X-5).
type Watched struct {
	surface boardpb.Surface
	names   Pattern
}

// ParseWatched reads kv:PATTERN, lease:PATTERN, phase:PATTERN or desk:PATTERN. typed is false for
// anything else, which is a path or an id of a file; why says what is wrong with a pattern, or is "".
func ParseWatched(text string) (w Watched, typed bool, why string) {
	kind, names, _ := strings.Cut(text, ":")
	switch kind {
	case "kv":
		w.surface = boardpb.Surface_SURFACE_KV
	case "lease":
		w.surface = boardpb.Surface_SURFACE_LEASE
	case "phase":
		w.surface = boardpb.Surface_SURFACE_PHASE
	case "desk":
		w.surface, names = boardpb.Surface_SURFACE_TRANSCRIPT, DeskOf(names)
	default:
		return w, false, ""
	}
	if w.names, why = ParsePattern(names); why == "" && !w.ofKeys() && strings.Contains(names, "/") {
		why = "a phase or a desk has no / in its name"
	}
	return w, true, why
}

func (w Watched) ofKeys() bool {
	return w.surface == boardpb.Surface_SURFACE_KV || w.surface == boardpb.Surface_SURFACE_LEASE
}

// Undeclared is a pattern of a wait that no key can ever match, or "".
func (x *Txn) Undeclared(o *boardpb.FileWait) string {
	for _, w := range watchedOf(o) {
		if w.ofKeys() && len(x.b.schema.Meets(w.names)) == 0 {
			return w.names.String()
		}
	}
	return ""
}

// Watching is how many patterns the waits of the board would have with one more.
func (x *Txn) Watching(o *boardpb.FileWait) int { return x.b.wanted.patterns + len(watchedOf(o)) }

// Match answers the ref of what an event changed, or "" if it is not watched.
func (w Watched) Match(ev *boardpb.Event) string {
	if ev.Surface != w.surface || IsNote(ev.Kind) {
		return ""
	}
	name, ref := ev.Key, Ref{RefKey, ev.Key, ev.Version}
	switch ev.Kind {
	case boardpb.Kind_KIND_MESSAGE, boardpb.Kind_KIND_DIGEST:
		if w.names.Match(ev.Reason) { // the desk
			return ev.Key
		}
		return ""
	case boardpb.Kind_KIND_PHASE_DEFINE, boardpb.Kind_KIND_PHASE_WRITE, boardpb.Kind_KIND_PHASE_COMPLETE, boardpb.Kind_KIND_PHASE_REOPEN,
		boardpb.Kind_KIND_PHASE_RESOLVE, boardpb.Kind_KIND_PHASE_ESCALATE: // but not who holds its lock
		name, _ = PhaseOf(ev.Key)
		ref = Ref{RefPhase, name, ev.Version}
	case boardpb.Kind_KIND_PERSISTENT_CONFLICT, boardpb.Kind_KIND_EXPIRE:
		return ""
	case boardpb.Kind_KIND_ERASE:
		if id, isPhase := PhaseOf(ev.Key); isPhase {
			name, ref = id, Ref{RefPhase, id, ev.Version}
		} else if !w.ofKeys() {
			return ""
		}
	default:
		if !w.ofKeys() {
			return ""
		}
		if w.surface == boardpb.Surface_SURFACE_LEASE {
			ref = Ref{RefLease, ev.Key, ev.Generation}
		}
	}
	if !w.names.Match(name) {
		return ""
	}
	return ref.String()
}

// watchedOf is what a wait watches beside files.
func watchedOf(o *boardpb.FileWait) (all []Watched) {
	for _, text := range o.GetWatch() {
		if w, typed, _ := ParseWatched(text); typed { // checked when it began
			all = append(all, w)
		}
	}
	return all
}

// Changes lists refs of what others than a loop changed, of all that its wait watches beside files:
// behind one rev and up to another, this commit included, the first ones and each once. all is false
// if there are others, if more changes lie in between than are looked at, or if some were given up.
func (x *Txn) Changes(o *boardpb.FileWait, loop string, after, to uint64) (refs []string, all bool) {
	watched := watchedOf(o)
	if len(watched) == 0 || after >= to {
		return nil, true
	}
	all = true
	look := func(ev *boardpb.Event) {
		switch ref := changeOf(watched, loop, ev); {
		case ref == "" || slices.Contains(refs, ref):
		case o.Resume && to < x.Rev() && x.hasRead(loop, ev, ref):
		case len(refs) == ListedFiles:
			all = false
		default:
			refs = append(refs, ref)
		}
	}
	log, inDoubt := &x.b.changes, watched
	from := log.seekOr(after+1, 0)
	beyond := func(most uint64) bool {
		return len(inDoubt) > 0 && (after < x.head.trimmedChange || (log.next-from)*uint64(len(inDoubt)) > most)
	}
	if beyond(MaxChangesSeen) {
		if waitsSearchOnlyTheFeed(x) {
			return nil, false
		}
		inDoubt = slices.DeleteFunc(slices.Clone(watched), func(w Watched) bool { return x.unchangedSince(w, loop, after) })
		if beyond(MaxChangesSearched) {
			return nil, false
		}
	}
	x.searchChanges(from, to, inDoubt, func(ev *boardpb.Event) bool { look(ev); return all })
	if to >= x.Rev() {
		for _, ev := range x.events {
			look(ev)
		}
	}
	return refs, all
}

// searchChanges calls each for the changes from an ordinal up to a rev that may concern what is watched.
// It decodes only those in which the start of a pattern occurs. each must not keep the event.
func (x *Txn) searchChanges(from, to uint64, watched []Watched, each func(*boardpb.Event) bool) {
	log, ev := &x.b.changes, new(boardpb.Event)
	prefixes := make([]string, len(watched))
	for i, w := range watched {
		prefixes[i] = w.names.Prefix()
	}
	for o := from; o < log.next && len(watched) > 0; o++ {
		x.s.meter.spendLittle(int(o))
		block, at := log.block(o), o%blockSize
		if block.put[at].rev > to {
			return
		}
		r := reader{b: block.textAt(at), share: true}
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.Contains(sharedString(r.b), prefix) }) {
			continue
		}
		if r.event(ev); !each(ev) {
			return
		}
	}
}

// changeOf is the ref of what an event changed, "" if it is the loop's own or not watched.
func changeOf(watched []Watched, loop string, ev *boardpb.Event) string {
	if ev.Loop == loop {
		return ""
	}
	for _, w := range watched {
		if ref := w.Match(ev); ref != "" {
			return ref
		}
	}
	return ""
}

// Touches tells whether this Txn changed what a wait watches beside files.
func (x *Txn) Touches(w *boardpb.Wait) bool {
	watched := x.b.wanted.watched[w.Number]
	for _, ev := range x.events {
		if changeOf(watched, w.Loop, ev) != "" {
			return true
		}
	}
	return false
}
