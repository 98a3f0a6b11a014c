package steer

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A person decides on what a dry run has listed, and the real command comes seconds or minutes later. So the list has an etag for each
// item, and a command with those etags leaves alone what has changed meanwhile.

const (
	// maxListedBytes keeps the answer of one step within a gRPC message. It takes tens of thousands of dependents or children.
	maxListedBytes = 3 << 20
	bytesBesideKey = 16
)

// etagOf sums up what a person decides on: which item it is, its attempt, whether it has ended, and all that an edit can change.
// The item's rev would not do. It rises with each checkpoint of a running job, and when this very command ends a prerequisite.
func etagOf(x *state.Txn, l *boardpb.Lease) uint32 {
	var keyVersion uint64
	if l.Status() != held { // a holder may store its checkpoints under the item's own key
		keyVersion = x.Key(l.Key).NewestHeader().GetVersion()
	}
	delayEnd := l.FreeTMs
	if isTimeout := l.Wait != "" && !l.Sleeping; isTimeout { // it ends with the wait
		delayEnd = 0
	}
	priority := -1
	if l.Priority != nil {
		priority = int(*l.Priority)
	}
	return crc32.ChecksumIEEE(fmt.Appendln(nil, l.PostedPos, l.Generation, int(l.State), l.Cancelled, l.EndedTMs, l.Lineage.GetAcceptedRev(),
		keyVersion, delayEnd, priority, l.Assignee, l.Needs, l.After))
}

// isAsShown tells whether an item has the etag that the command names for it. Without etags, every item passes.
func (s *step) isAsShown(l *boardpb.Lease) bool {
	if len(s.items.Etags) == 0 {
		return true
	}
	i, isNamed := slices.BinarySearch(s.items.Keys, l.Key)
	if s.single() {
		isNamed = l.Key == s.items.Pattern
	}
	return isNamed && s.items.Etags[i] == etagOf(s.x, l)
}

// refuseIfChanged refuses the first step of a command on one key, if the item is not as it was shown.
func (s *step) refuseIfChanged() *boardpb.Result {
	if len(s.items.Etags) == 0 || !s.single() || s.items.From != "" {
		return nil
	}
	if l := s.x.Lease(s.items.Pattern); s.isItem(l) && !s.isAsShown(l) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: board.FieldEtag, Generation: l.Generation}
	}
	return nil
}

// list names an item in the answer of a dry run that has asked for that. The caller's scope must cover the item.
func (s *step) list(l *boardpb.Lease, effect boardpb.ListedItem_Effect) {
	if !s.items.List || s.listedBytes > maxListedBytes {
		return
	}
	s.listedBytes += len(l.Key) + bytesBesideKey
	s.listed = append(s.listed, &boardpb.ListedItem{Key: strings.Clone(l.Key), Etag: etagOf(s.x, l), Effect: effect})
}

// listIfAsleep lists a sleeping job that a retry passes over, so that the caller can name it after all.
func (s *step) listIfAsleep(l *boardpb.Lease) {
	if s.letsSleep(l) && s.matches(l) && s.mayChange(l) {
		s.list(l, boardpb.ListedItem_EFFECT_ASLEEP)
	}
}

// listChildren lists the children that a job would forget by starting afresh. Their descendants would go with them.
func (s *step) listChildren(job *boardpb.Lease) {
	if !s.items.List {
		return
	}
	const mostListed = maxListedBytes / bytesBesideKey
	for _, key := range s.x.NextChildren(job, nil, mostListed) {
		s.scanned++
		child := s.x.Lease(key)
		isForgotten := child.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_CAUSE
		if child.ChildOf != leaseinfo.Adopted && !isForgotten && s.inScope(child) {
			s.list(child, boardpb.ListedItem_EFFECT_CHILD)
		}
	}
}

// count adds an item that the command changes to the tally, and lists it.
func (s *step) count(l *boardpb.Lease, effect boardpb.ListedItem_Effect) {
	switch effect {
	case boardpb.ListedItem_EFFECT_CHANGED:
		s.tally.Changed++
	case boardpb.ListedItem_EFFECT_DEPENDENT, boardpb.ListedItem_EFFECT_SOURCE:
		s.tally.Dependents++
	case boardpb.ListedItem_EFFECT_CHILD:
		s.tally.Children++
	case boardpb.ListedItem_EFFECT_WITHDRAWN:
		s.tally.Withdrawn++
	}
	s.list(l, effect)
}
