package state

import (
	"math"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// maxAncestors bounds how many records one reader looks through for what others rest on.
const maxAncestors = 100_000

// MaxRestsOn bounds what a Mark names.
const MaxRestsOn = 64

// Mark is what a reader must know of an entry, or nil: that it was invalidated, and which
// invalidated records it rests on, directly or through others, as far as those are retained
// (SPEC F-18, F-31). It takes no time where nothing was invalidated, and a record that many
// entries rest on is looked at once for all that are read through one Board. Where citations
// cannot be followed to their end, the Mark has More set.
func (b *Board) Mark(e *boardpb.Entry) *boardpb.Mark {
	if e == nil || markTable.in(b.published).len() == 0 {
		return nil
	}
	m := &boardpb.Mark{Ref: EntryRef(e)}
	m.Invalidation = b.Invalidation(m.Ref)
	if len(e.Cites) > 0 || b.ancestryOf(m.Ref) != nil {
		rests := b.restsOn(m.Ref, e)
		// A reader who may not learn of a source is still warned, as of a record whose validity is not known.
		m.RestsOn = slices.DeleteFunc(slices.Clone(rests.on), b.reader.HidesName)
		m.More = rests.more || len(m.RestsOn) < len(rests.on)
	}
	if m.Invalidation == nil && len(m.RestsOn) == 0 && !m.More {
		return nil
	}
	return m
}

// MarkUnknown tells whether a Mark says only that its record may rest on an invalidated one.
func MarkUnknown(m *boardpb.Mark) bool {
	isKnownToBeWrong := len(m.GetRestsOn()) > 0 || m.GetInvalidation() != nil || m.GetOutdated()
	return m.GetMore() && !isKnownToBeWrong
}

// RestsText says what a record rests on, or else that it is outdated, and names at most limit refs. It is "" if there is nothing to say.
func RestsText(m *boardpb.Mark, limit int) string {
	refs := m.GetRestsOn()
	if len(refs) == 0 {
		if m.GetOutdated() {
			return "outdated"
		}
		if m.GetMore() {
			return "validity of its sources not known"
		}
		return ""
	}
	text := "rests on invalidated " + strings.Join(refs[:min(len(refs), limit)], ", ")
	switch {
	case len(refs) > limit:
		return text + " and more"
	case m.More:
		return text + " and perhaps more"
	}
	return text
}

// ancestry is what the reads through one Board have found out about citations.
type ancestry struct {
	byRef           map[string]*resting
	scanned         int     // items of patterns
	firstInvalidRev *uint64 // see mayRestOnInvalid; nil until it is needed
}

// resting is which invalidated records one rests on; more: and perhaps on others.
type resting struct {
	on   []string
	more bool
}

// walked is a record on the way from an entry down to what it rests on.
type walked struct {
	ref        string
	rev        uint64
	below      []string // what it cites, and then what its Ancestry names
	cited      int      // how many of those it cites
	incomplete bool
	next       int // of below
	work       int // the links that were followed from here, down to the nearest shortcuts
}

func (b *Board) ancestryOf(ref string) *boardpb.Ancestry {
	v, _ := ancestryTable.in(b.published).get(ref, b.at)
	return v
}

// walk finds what lies directly below a record. e is nil if it is gone.
func (b *Board) walk(ref string, e *boardpb.Entry) walked {
	if b.rests == nil {
		b.rests = &ancestry{byRef: map[string]*resting{}}
	}
	stored := b.ancestryOf(ref)
	w := walked{ref: ref, rev: max(e.GetRev(), stored.GetRev()), below: append(slices.Clip(e.GetCites()), stored.GetRefs()...),
		cited: len(e.GetCites()), incomplete: stored.GetIncomplete()}
	for _, entry := range stored.GetPatterns() {
		p, _ := ParsePattern(entry)
		b.Today().ItemsOf(nil, lineage.Source{Link: lineage.After, Name: entry}, "", func(l *boardpb.Lease) bool {
			if l.ResultRef != "" && lineage.StatusRev(l) < w.rev {
				w.below = append(w.below, keyRef(splitRef(l.ResultRef)))
			} else if l.Retried.GetRev() > w.rev || l.EarlierAttempts > 0 && l.Rev > w.rev { // it may have had another result then
				w.incomplete = true
			}
			b.rests.scanned++
			w.work++
			return b.rests.scanned < maxAncestors
		})
		_, removed, _ := b.Removed(p)
		w.incomplete = w.incomplete || removed > 0 || b.rests.scanned >= maxAncestors
	}
	return w
}

// restsOn finds what a record rests on: first what all that it cites rest on, then it. Depth is
// in a list and not in calls, since a chain may be as long as the board.
func (b *Board) restsOn(ref string, e *boardpb.Entry) *resting {
	if b.rests != nil && b.rests.byRef[ref] != nil {
		return b.rests.byRef[ref]
	}
	shortcuts := shortcutsOf(b).load()
	if r := shortcuts[ref]; r != nil {
		return r
	}
	var found map[string]*resting // new shortcuts
	way := []walked{b.walk(ref, e)}
	known := b.rests.byRef
	known[ref] = &resting{} // citations make no circle; a file from elsewhere might
	for len(way) > 0 {
		at := &way[len(way)-1]
		if at.next == len(at.below) {
			known[at.ref].gather(b, at)
			way = way[:len(way)-1]
			cutShort := max(len(known), b.rests.scanned) >= maxAncestors // another reader may get further
			if at.work += len(at.below); at.work >= shortcutWork && !cutShort {
				if found == nil {
					found = map[string]*resting{}
				}
				found[at.ref] = known[at.ref]
			} else if len(way) > 0 {
				way[len(way)-1].work += at.work
			}
			continue
		}
		cited := at.below[at.next]
		at.next++
		if known[cited] != nil || len(known) >= maxAncestors || !canCite(cited) {
			continue
		}
		if r := shortcuts[cited]; r != nil {
			known[cited] = r
		} else if below := b.HeaderByRef(cited); below != nil || b.ancestryOf(cited) != nil {
			known[cited] = &resting{}
			way = append(way, b.walk(cited, below))
		}
	}
	shortcutsOf(b).add(found)
	return known[ref]
}

// canCite tells whether a stored ref is of a kind of record that has citations of its own.
func canCite(ref string) bool {
	kind, _, _ := strings.Cut(ref, ":")
	return RefKind(kind) == RefKey || RefKind(kind) == RefMessage
}

// mayHideInvalid tells whether a cited record that the walk left out, because it is gone or because
// there were too many, may rest on an invalidated one.
func (b *Board) mayHideInvalid(by *walked, i int) bool {
	cited := by.below[i]
	if !canCite(cited) {
		return false
	}
	if stored := b.ancestryOf(cited); stored != nil {
		return b.mayRestOnInvalid(stored.Rev)
	}
	if e := b.HeaderByRef(cited); e != nil {
		return len(e.Cites) > 0 && b.mayRestOnInvalid(e.Rev)
	}
	// If it was invalidated itself, the mark already names it.
	return i < by.cited && b.Invalidation(cited) == nil && b.mayRestOnInvalid(by.rev)
}

// mayRestOnInvalid tells whether any invalidated record may have been written by a rev. A record
// cannot cite a later one, so later invalidated records cast no doubt on it.
func (b *Board) mayRestOnInvalid(rev uint64) bool {
	if b.rests.firstInvalidRev == nil {
		first := uint64(math.MaxUint64)
		markTable.in(b.published).ascend("", b.at, func(ref string, v *boardpb.Invalidation) bool {
			if v.Rev <= b.Rev() {
				first = min(first, b.HeaderByRef(ref).GetRev()) // 0 if the record is gone
			}
			return first > 0
		})
		b.rests.firstInvalidRev = &first
	}
	return *b.rests.firstInvalidRev <= rev
}

// gather puts together what a record rests on, the nearest first: what it cites, and what that
// rests on.
func (r *resting) gather(b *Board, w *walked) {
	r.more = w.incomplete && b.mayRestOnInvalid(w.rev)
	add := func(ref string) {
		switch {
		case slices.Contains(r.on, ref):
		case len(r.on) == MaxRestsOn:
			r.more = true
		default:
			r.on = append(r.on, ref)
		}
	}
	for _, cited := range w.below {
		if b.Invalidation(cited) != nil {
			add(cited)
		}
	}
	for i, cited := range w.below {
		below := b.rests.byRef[cited]
		if below == nil {
			r.more = r.more || b.mayHideInvalid(w, i)
			continue
		}
		r.more = r.more || below.more
		for _, ref := range below.on {
			add(ref)
		}
	}
}
