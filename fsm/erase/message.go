package erase

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// messageLog is a Board or a Txn.
type messageLog interface {
	Message(sequence uint64) *boardpb.Posted
	RemovalOf(sequence uint64) *boardpb.Posted
}

// hasMessage tells whether a message can be erased. One that archiving has removed can: the hash of its digest and the disks
// of the nodes still know its text. So can one that was erased before, so that the command can be repeated.
func hasMessage(log messageLog, ref state.Ref) bool {
	n := sequenceOf(ref)
	return log.Message(n) != nil || log.RemovalOf(n) != nil
}

func sequenceOf(ref state.Ref) uint64 {
	n, _ := state.MessageOf(ref.String())
	return n
}

// message erases a message. If it has not finished, the step must end, and the next must call it again.
func (e *eraser) message(ref state.Ref) (finished bool) {
	x, n := e.x, sequenceOf(ref)
	p := x.Message(n)
	if p.GetErased() || !hasMessage(x, ref) {
		return true
	}
	if !e.uses(ref) || !x.EraseSourceHashes(n) {
		return false
	}
	e.tally.Purged++
	e.tally.PurgedBytes += x.EraseMessage(n)
	if p != nil && !x.IsFlaggedErased(ref.String()) { // it can still be cited, by an agent that has read it before
		x.FlagErased(ref.String())
	}
	x.EraseTraces(ref)
	desk := cmp.Or(p, x.RemovalOf(n)).Message.Desk
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_ERASE, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Key: ref.String(), Reason: desk})
	return true
}

func (p *previewer) message(ref state.Ref) (found bool) {
	if !hasMessage(p.b, ref) {
		return false
	}
	if n := sequenceOf(ref); !p.b.Message(n).GetErased() && p.record(ref) {
		p.tally.PurgedBytes += p.b.MessageTextBytes(n)
	}
	return true
}

// digestsOf lists the refs of the digests that stay, and may repeat a message although they do not cite it.
func digestsOf(b *state.Board, ref state.Ref) (refs []string) {
	for _, digest := range b.DigestsOf(sequenceOf(ref)) {
		if !digest.Erased {
			refs = append(refs, state.MessageKey(digest.Message.Sequence))
		}
	}
	return refs
}
