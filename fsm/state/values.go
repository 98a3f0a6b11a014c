package state

import (
	"bytes"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/values"
	"raftboard/internal/testing/planted"
)

// A State with a values.Store keeps the large values of entries, steps and uploads there, and only the rest of those
// records in memory. Digests, snapshots and answers are made of whole records, so they do not show the difference.

// NewWith is New for a State that keeps large values in a store. With nil, they stay in memory.
func NewWith(store values.Store) *State { return newState(new(garbage), new(meter), store) }

func (s *State) storeTakes(length int) bool { return s.values != nil && s.values.Takes(length) }

// keepValue copies a value into memory, or into the store.
func (s *State) keepValue(value []byte) ([]byte, *values.Ref) {
	if s.storeTakes(len(value)) {
		return nil, s.values.Put(value)
	}
	return bytes.Clone(value), nil
}

// shareValues makes the State store equal values once, until the returned function is called.
func (s *State) shareValues() (stop func()) {
	store := s.values
	s.values = values.Sharing(store)
	return func() { s.values = store }
}

// moveValue returns an entry with its value in the store, or p if the value does not belong there.
func (s *State) moveValue(p *packed) *packed {
	isShort := p.size > 0 && !s.storeTakes(int(p.size)) // which needs no decoding
	if isShort || !s.storeTakes(p.valueLength()) {
		return p
	}
	var e boardpb.Entry
	p.readEntry(&e)
	return s.enc.packApart(*p, &e, s.values.Put(e.Value))
}

// ownValue is moveValue for a new entry whose value still points into a log entry or a snapshot's frame. It copies that value.
func (s *State) ownValue(p *packed) *packed {
	p = s.moveValue(p)
	if l := p.large(); l != nil {
		l.entry.Value = bytes.Clone(l.entry.Value)
	}
	return p
}

// addVersion and removeVersion keep the totals of a board.
func (h *head) addVersion(e *boardpb.Entry) {
	h.liveBytes += EntryBytes(e)
	h.large.Add(len(e.Value))
}

func (h *head) removeVersion(p *packed) {
	h.liveBytes -= p.entryBytes()
	h.large.Remove(p.valueLength())
	if planted.Bug("M69") && p.apart() != nil { // the bug: its space is freed now, although Views still show it
		planted.Noted(p.apart().value).(func())()
	}
}

// ForgetReplaced frees some of the replaced records that only Views below a log index show, and tells whether there may be
// more. Each log entry does that too.
func (s *State) ForgetReplaced(floor uint64) (more bool) { return s.garbage.collect(floor) }
