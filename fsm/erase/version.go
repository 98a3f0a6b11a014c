package erase

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// keyStore is a Board or a Txn.
type keyStore interface {
	Key(key string) *state.Key
	Lease(key string) *boardpb.Lease
	HeaderAt(key string, version uint64) *boardpb.Entry
}

// hasText tells whether a version, which may be nil, is neither a tombstone nor erased.
func hasText(header *boardpb.Entry) bool { return header != nil && !header.Deleted }

// hasVersion tells whether a version can be erased. One that has left the history can, if it is still used. So can one that was
// erased before, so that the command can be repeated.
func hasVersion(x *state.Txn, ref state.Ref) bool {
	header := x.HeaderAt(ref.Key, ref.Number)
	return hasText(header) || header.GetErased() || selectRecord(ref).next(x, "") != ""
}

// goesWith tells whether the erasure of some patterns takes a version along with its key or its item, and counts it there.
func goesWith(patterns []state.Pattern, keys keyStore, ref state.Ref) bool {
	item := keys.HeaderAt(ref.Key, ref.Number).GetForClaim().GetKey()
	return matchesAny(patterns, ref.Key) || item != "" && matchesAny(patterns, item)
}

// version erases a version that a target names. If it has not finished, the step must end, and the next must call it again.
func (e *eraser) version(ref state.Ref) (finished bool) {
	isNew := hasText(e.x.HeaderAt(ref.Key, ref.Number))
	if !e.value(ref) {
		return false
	}
	if isNew {
		e.tally.Purged++
	}
	return true
}

// value erases one version of a key that stays, with all that uses takes care of. It adds the bytes and the stopped attempts to
// the tally, and the caller counts the version. If it has not finished, the step must end, and the next must call it again.
func (e *eraser) value(ref state.Ref) (finished bool) {
	if !e.uses(ref) {
		return false
	}
	// A job keeps a hash of the input of each child.
	if isInput(e.x, ref) && !e.x.EraseFromWaits(ref.Key) {
		return false
	}
	if hasText(e.x.HeaderAt(ref.Key, ref.Number)) {
		e.tally.PurgedBytes += e.blank(ref)
	} else {
		e.x.EraseTraces(ref)
	}
	return true
}

// blank erases a version whose uses have been dealt with, and returns the bytes that this frees.
func (e *eraser) blank(ref state.Ref) (freed uint64) {
	x, space := e.x, e.x.Space(ref.Key)
	if l := unfinishedItemOf(x, ref); l != nil {
		e.tally.Held += locksHeld(l)
		board.CancelItem(x, l, "its input was erased")
	}
	hadValue := x.Key(ref.Key).HasValue(space)
	freed = x.EraseVersion(ref.Key, ref.Number)
	x.FlagErased(ref.String())
	x.EraseTraces(ref)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_ERASE, Surface: boardpb.Surface_SURFACE_KV, Key: ref.Key, Version: ref.Number})
	if hadValue && !x.Key(ref.Key).HasValue(space) && isRewritten(space) {
		prior := x.Key(ref.Key).NewestVersion()
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_DELETE, Surface: boardpb.Surface_SURFACE_KV, Key: ref.Key,
			Version: x.EndValue(ref.Key), PriorVersion: prior, Reason: state.ErasedReason})
	}
	return freed
}

// isRewritten tells whether the writers of a namespace replace a value that they have read. Those of a list only add to it, and
// a lease guards the writes to an item. space is nil for the history of a deleted key that has outlived its namespace.
func isRewritten(space *state.Space) bool {
	return space != nil && space.Mode != boardpb.Mode_MODE_APPEND && space.Mode != boardpb.Mode_MODE_LEASED
}

// unfinishedItemOf returns the item whose input a version is, if that item is neither done nor cancelled. Otherwise it returns nil.
func unfinishedItemOf(keys keyStore, ref state.Ref) *boardpb.Lease {
	l := keys.Lease(ref.Key)
	if isInput(keys, ref) && l.State != boardpb.LeaseState_LEASE_STATE_DONE && !l.Cancelled {
		return l
	}
	return nil
}

func isInput(keys keyStore, ref state.Ref) bool {
	l := keys.Lease(ref.Key)
	return l.GetPosted() && state.PostedVersion(l, keys.Key(ref.Key)) == ref.Number
}

func (p *previewer) version(ref state.Ref) (found bool) {
	header := p.b.HeaderAt(ref.Key, ref.Number)
	switch {
	case goesWith(p.patterns, p.b, ref):
	case !hasText(header):
		p.noteGone(ref)
	case p.record(ref):
		p.tally.PurgedBytes += p.b.ErasableBytes(ref.Key, ref.Number)
		p.tally.Held += locksHeld(unfinishedItemOf(p.b, ref))
	}
	return hasText(header) || header.GetErased() || p.isUsed(selectRecord(ref)) || p.b.Invalidation(ref.String()) != nil
}
