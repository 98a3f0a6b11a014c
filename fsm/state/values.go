package state

import (
	"bytes"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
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

// moveValue returns a copy of the entry p whose value lies in the store. It returns p itself if the store does not take that
// value.
func (s *State) moveValue(p *packed) *packed {
	// The size of the whole record, if it is known, can rule the store out without decoding the value's length.
	isShort := p.size > 0 && !s.storeTakes(int(p.size))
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

// addVersion adds a version of a key to the board's totals of bytes. removeVersion subtracts it again.
func (h *head) addVersion(e *boardpb.Entry) {
	h.liveBytes += EntryBytes(e)
	h.large.Add(len(e.Value))
}

func (h *head) removeVersion(p *packed) {
	h.liveBytes -= p.entryBytes()
	h.large.Remove(p.valueLength())
	// Tests can switch this bug on: it frees the value's space now, although Views still show the value. Noted returns the
	// function that frees it.
	if planted.Bug("M69") && p.apart() != nil {
		planted.Noted(p.apart().value).(func())()
	}
}

// ForgetReplaced frees some of the records that newer ones have replaced. floor is a log index, and only records that no View at
// or above it shows are freed. It tells whether there may be more. Applying a log entry also frees some.
func (s *State) ForgetReplaced(floor uint64) (more bool) { return s.garbage.collect(floor) }
