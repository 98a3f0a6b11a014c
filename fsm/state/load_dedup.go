package state

import (
	"hash/maphash"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// sharing removes duplicates among the records of a snapshot that is being loaded. In a live state, the states of a lease
// or a phase share their lists and texts, the items of one edit share their value, and a fork shares records with its
// source. A snapshot spells out every copy, so the Loader keeps only the first of equal ones. No result or digest depends on this.
type sharing struct {
	seed     maphash.Seed
	texts    map[string]string
	values   map[uint64][]byte // values, lists and messages are keyed by hash; a collision only costs a copy
	lists    map[uint64][]string
	messages map[uint64]proto.Message
	attempts map[*boardpb.Previous][]*boardpb.Previous // this map and the next two hold lists, by their first element
	expected map[*boardpb.ExpectedKey][]*boardpb.ExpectedKey
	inputs   map[*boardpb.PhaseInput][]*boardpb.PhaseInput
	encoded  []byte
}

func newSharing() *sharing {
	return &sharing{seed: maphash.MakeSeed(), texts: map[string]string{}, values: map[uint64][]byte{}, lists: map[uint64][]string{},
		messages: map[uint64]proto.Message{}, attempts: map[*boardpb.Previous][]*boardpb.Previous{},
		expected: map[*boardpb.ExpectedKey][]*boardpb.ExpectedKey{}, inputs: map[*boardpb.PhaseInput][]*boardpb.PhaseInput{}}
}

// large removes the duplicates in a large record that no other code has seen yet. It replaces lists and never writes into one,
// because a list may belong to a live state.
func (s *sharing) large(record *large) {
	if e := record.entry; e != nil {
		s.text(&e.Key, &e.Author, &e.Loop, &e.Source, &e.Summary, &e.Execution)
		e.Value, e.Cites = s.value(e.Value), s.list(e.Cites)
		return
	}
	l := record.lease
	s.text(&l.Key, &l.Owner, &l.Loop, &l.Reason, &l.ResultRef, &l.Execution, &l.Assignee, &l.Poster)
	l.Needs, l.After, l.PartialRefs = s.list(l.Needs), s.list(l.After), s.list(l.PartialRefs)
	l.Previous = sharedMessages(s, s.attempts, l.Previous, func(p *boardpb.Previous) *boardpb.Previous {
		p = ClonePrevious(p)
		s.text(&p.Owner, &p.Loop, &p.Reason, &p.InputRef)
		p.PartialRefs, p.OutdatedRefs = s.list(p.PartialRefs), s.list(p.OutdatedRefs)
		return p
	})
	if l.Retried != nil {
		l.Retried = sharedMessage(s, l.Retried, func(r *boardpb.Retried) *boardpb.Retried {
			r = proto.CloneOf(r)
			s.text(&r.By, &r.Note, &r.ResultRef, &r.Worker, &r.InputRef)
			return r
		})
	}
}

// record returns r, or an equal record whose contents were loaded before.
func (s *sharing) record(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	var shared proto.Message
	arm := r.ProtoReflect().WhichOneof(recordArms)
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Phase:
		shared = sharedMessage(s, v.Phase, s.phase)
	case *boardpb.SnapshotRecord_PhaseState:
		shared = sharedMessage(s, v.PhaseState, s.phase)
	case *boardpb.SnapshotRecord_PastPhase:
		shared = sharedMessage(s, v.PastPhase, func(p *boardpb.PastPhase) *boardpb.PastPhase {
			if p = proto.CloneOf(p); p.Phase != nil {
				p.Phase = sharedMessage(s, p.Phase, s.phase)
			}
			if p.Data != nil {
				p.Data = sharedMessage(s, p.Data, nil)
			}
			return p
		})
	case *boardpb.SnapshotRecord_Spared:
		shared = sharedMessage(s, v.Spared, func(e *boardpb.Entry) *boardpb.Entry {
			e = copyEntry(new(boardpb.Entry), e)
			e.Value = s.value(e.Value)
			return e
		})
	case *boardpb.SnapshotRecord_Posted, *boardpb.SnapshotRecord_File, *boardpb.SnapshotRecord_FileChange, *boardpb.SnapshotRecord_PhaseData,
		*boardpb.SnapshotRecord_PhaseConflict, *boardpb.SnapshotRecord_Invalidation, *boardpb.SnapshotRecord_Execution:
		shared = sharedMessage(s, r.ProtoReflect().Get(arm).Message().Interface(), nil)
	default:
		return r
	}
	out := recordOf(arm, shared)
	out.Board = r.Board
	return out
}

func (s *sharing) phase(p *boardpb.Phase) *boardpb.Phase {
	p = ClonePhase(p)
	s.text(&p.Id, &p.Name, &p.Owner, &p.Author, &p.Loop, &p.Execution)
	p.Dependencies = s.list(p.Dependencies)
	p.Expected, p.Inputs = sharedMessages(s, s.expected, p.Expected, nil), sharedMessages(s, s.inputs, p.Inputs, nil)
	return p
}

func (s *sharing) text(fields ...*string) {
	for _, field := range fields {
		if first, known := s.texts[*field]; known {
			*field = first
		} else {
			s.texts[*field] = *field
		}
	}
}

func (s *sharing) value(v []byte) []byte {
	hash := maphash.Bytes(s.seed, v)
	if first := s.values[hash]; string(first) == string(v) {
		return first
	}
	s.values[hash] = v
	return v
}

func (s *sharing) list(list []string) []string {
	if len(list) == 0 {
		return nil
	}
	var hash uint64
	for _, text := range list {
		hash = hash*31 + maphash.String(s.seed, text)
	}
	if first := s.lists[hash]; slices.Equal(first, list) {
		return first
	}
	list = slices.Clip(slices.Clone(list))
	for i := range list {
		s.text(&list[i])
	}
	s.lists[hash] = list
	return list
}

// sharedMessage returns the first message seen that was equal to m. If m is new, it remembers and returns m, or shareParts(m) if
// shareParts is not nil. That function makes a copy of m whose parts are shared.
func sharedMessage[M proto.Message](s *sharing, m M, shareParts func(M) M) M {
	var err error
	if s.encoded, err = (proto.MarshalOptions{}).MarshalAppend(s.encoded[:0], m); err != nil {
		return m // a message that cannot be encoded is in no snapshot, so it has no duplicate
	}
	hash := maphash.Bytes(s.seed, s.encoded)
	if first, known := s.messages[hash].(M); known && proto.Equal(first, m) {
		return first
	}
	if shareParts != nil {
		m = shareParts(m)
	}
	s.messages[hash] = m
	return m
}

// sharedMessages is sharedMessage for a list. The map lists holds the lists seen so far, by their first elements.
func sharedMessages[M interface {
	comparable
	proto.Message
}](s *sharing, lists map[M][]M, list []M, shareParts func(M) M) []M {
	if len(list) == 0 {
		return nil
	}
	shared := make([]M, len(list))
	for i, m := range list {
		shared[i] = sharedMessage(s, m, shareParts)
	}
	if first := lists[shared[0]]; slices.Equal(first, shared) {
		return first
	}
	lists[shared[0]] = shared
	return shared
}
