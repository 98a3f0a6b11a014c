package state

import "slices"

// pool hands out empty messages for as long as a command runs, and uses them again. Few operations
// run so often that it matters: all others make their own.
type pool[T any, M interface {
	*T
	Reset()
}] struct {
	room  []M
	used  int // of them
	fresh []T // never handed out
}

const (
	poolKept = 64
	poolSlab = 8 // messages in one allocation; few, since whoever keeps one keeps them all
)

func (p *pool[T, M]) next() M {
	if p.used == len(p.room) {
		p.room = append(p.room, nil)
	}
	if p.room[p.used] == nil {
		if len(p.fresh) == 0 {
			p.fresh = make([]T, poolSlab)
		}
		p.room[p.used], p.fresh = &p.fresh[0], p.fresh[1:]
	}
	p.used++
	return p.room[p.used-1]
}

// release takes back what was handed out: nobody may look at it any more.
func (p *pool[T, M]) release() {
	for _, m := range p.room[:p.used] {
		m.Reset()
	}
	if p.used = 0; len(p.room) > poolKept {
		p.room = slices.Clone(p.room[:poolKept])
	}
}

// leave lets whoever has them keep what was handed out.
func (p *pool[T, M]) leave() {
	clear(p.room[:p.used])
	p.used = 0
}
