package follow

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A job may take over an item that exists already. That item then joins the run with a past, and so do its descendants. Readers may
// have passed the places of that past, so they get it at the moment of joining instead, with a reset for each step. They get it
// one step after the other, so that no cursor lies within two of them.

// A member is an item of a run.
type member struct {
	l      *boardpb.Lease
	joined moment // zero if it has been in the run since it was posted
}

// placeOfState puts the end of an item behind all its output.
func (m *member) placeOfState(rev uint64, isEnd bool) place {
	if isEnd {
		return m.placeOf(moment{rev: rev}, m.joined.pos)
	}
	return m.placeOf(moment{rev: rev}, 0)
}

// placeOf takes for series the first pos of a step, or the pos of a progress.
func (m *member) placeOf(made moment, series uint64) place {
	p := place{shown: made, made: made}
	if made.pos == 0 {
		p.item = m.l.PostedPos
	}
	if (place{shown: made}).before(place{shown: m.joined}) {
		p.shown, p.series = m.joined, series
	}
	return p
}

// withDescendants lists an item and those of its descendants that the reader's token reaches without passing through any other.
//
// A child that several jobs share has joined by the earliest of its ways. That moment can then only rise, which makes a reader get
// the child's past again. If it fell, a reader in the middle of that past would miss the rest.
func withDescendants(b *state.Board, root *member) []*member {
	members, byKey := []*member{root}, map[string]*member{root.l.Key: root}
	for left := []*member{root}; len(left) > 0; left = left[1:] {
		parent := left[0]
		visit := func(key string) bool {
			child := byKey[key]
			isNew := child == nil
			if isNew {
				if child = (&member{l: b.Lease(key)}); !child.l.GetPosted() || !b.Scope().Reaches(key) {
					return true
				}
				members, byKey[key] = append(members, child), child
			}
			joined := parent.joined
			if pos, rev := b.Joined(child.l); pos > joined.pos {
				joined = moment{rev, pos}
			}
			if isNew || joined.pos < child.joined.pos {
				child.joined, left = joined, append(left, child)
			}
			return true
		}
		b.LinkedChildren(parent.l, visit)
		b.MarkedChildren(parent.l.Key, visit)
	}
	return members
}
