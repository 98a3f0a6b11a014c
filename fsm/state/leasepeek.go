package state

import boardpb "raftboard/fsm/pb"

// leasePeek reads one stored lease after another into the same memory, earlier attempts included.
type leasePeek struct {
	from     *packed
	lease    boardpb.Lease
	attempts attemptRoom
}

// of returns a lease, or nil of nil. The message and its attempts hold until the next call.
func (k *leasePeek) of(p *packed) *boardpb.Lease {
	switch {
	case p == nil:
		return nil
	case p == k.from:
	case p.large() != nil:
		p.readLease(&k.lease)
	case p.isFolded():
		p.readDone(&k.lease, &k.attempts)
	default:
		r := p.reader()
		r.attempts = &k.attempts
		r.lease(&k.lease)
	}
	k.from = p
	return &k.lease
}

// attemptRoom is the memory for the earlier attempts of one lease.
type attemptRoom []*boardpb.Previous

// extend makes a list that it made before longer by one attempt, to be overwritten. A nil room allocates it.
func (room *attemptRoom) extend(list []*boardpb.Previous) []*boardpb.Previous {
	if room == nil {
		return append(list, new(boardpb.Previous))
	}
	n := len(list) + 1
	if n > len(*room) {
		*room = append(*room, new(boardpb.Previous))
	}
	return (*room)[:n:n]
}
