package state

import (
	"slices"
	"strings"

	"raftboard/fsm/filelist"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// This file stores two kinds of record. While an item is under review, a completion does not finish it, but only offers a result.
// An ItemReview holds that offer, the notes of the item's reviews, and the files of a failed attempt. A Pointer is a small named
// value that stands for something outside the board.
//
// Both kinds count against the memory budget, but not against the board's own size limit. Changing them does not advance the rev.

var (
	reviewTable  = new(plainTable[*boardpb.ItemReview]) // constant: the table, indexed by key
	pointerTable = new(plainTable[*boardpb.Pointer])    // constant: the table, indexed by name
)

func (e *encoder) itemReview(board string, v *boardpb.ItemReview) Sum {
	e.start('v', board)
	e.message(v, nil)
	return e.sum()
}

func (e *encoder) pointer(board string, v *boardpb.Pointer) Sum {
	e.start('x', board)
	e.message(v, nil)
	return e.sum()
}

func reviewMemory(v *boardpb.ItemReview) int {
	const partBytes = 96
	if v == nil {
		return 0
	}
	bytes := len(v.Key) + filelist.Bytes(v.CarriedFiles) + filelist.Bytes(v.Failed.GetAttachments())
	if o := v.Offer; o != nil {
		bytes += 2*partBytes + len(o.Worker) + len(o.Result) + len(o.ResultsKey) + len(o.RepeatedStep) + filelist.Bytes(o.Attachments)
		for _, ref := range o.Cites {
			bytes += partBytes + len(ref)
		}
	}
	for _, n := range v.Notes {
		bytes += partBytes + len(n.Note)
	}
	return keyMemory + int(allocated(uint64(bytes)))
}

func pointerMemory(v *boardpb.Pointer) int {
	if v == nil {
		return 0
	}
	// The price leaves out who set the pointer, so it is the same for every writer.
	return recordMemory + int(allocated(uint64(len(v.Name)+len(v.Value))))
}

// ReviewGrowth is how much more memory the reviews and pointers cost after this Txn.
func (x *Txn) ReviewGrowth() int {
	if x.changed&(1<<reviewTable.position|1<<pointerTable.position) == 0 {
		return 0
	}
	return stagedMemory(x, reviewTable, reviewMemory) + stagedMemory(x, pointerTable, pointerMemory)
}

func (x *Txn) commitReviews(at uint64) {
	x.b.reviewBytes += stagedMemory(x, reviewTable, reviewMemory)
	referStaged(x, reviewTable, reviewFiles)
	commitPlain(x, at, reviewTable, (*encoder).itemReview)
}

func (x *Txn) commitPointers(at uint64) {
	x.b.reviewBytes += stagedMemory(x, pointerTable, pointerMemory)
	commitPlain(x, at, pointerTable, (*encoder).pointer)
}

// ItemReview returns the record of an item's reviews, or nil. Do not change it.
func (x *Txn) ItemReview(key string) (v *boardpb.ItemReview) {
	if !isEmpty(x, reviewTable) {
		v, _ = lookup(x, reviewTable, key)
	}
	return v
}

// ItemReview is Txn.ItemReview for a reader.
func (b *Board) ItemReview(key string) *boardpb.ItemReview {
	v, _ := reviewTable.in(b.published).get(key, b.at)
	return v
}

// UnderReview tells whether an item is held with this lease generation, and whether a completion would then only offer its
// result.
func (s *State) UnderReview(board, key string, generation uint64) bool {
	b := s.boards[board]
	if b == nil {
		return false
	}
	if v, _ := reviewTable.on(b).get(key); v.GetGeneration() != generation {
		return false
	}
	l := b.lease(key)
	return isHeld(l) && l.Generation == generation
}

// ItemReviews calls each for the records from a key on, until it returns false.
func (b *Board) ItemReviews(from string, each func(*boardpb.ItemReview) bool) {
	reviewTable.in(b.published).ascend(from, b.at, func(_ string, v *boardpb.ItemReview) bool { return each(v) })
}

// PutItemReview stages the record of an item's reviews, or drops it if it says nothing.
func (x *Txn) PutItemReview(v *boardpb.ItemReview) {
	v.Key = strings.Clone(v.Key)
	isUnderReview := v.Generation > 0 || v.Offer != nil
	if isUnderReview || len(v.Notes) > 0 || v.Failed != nil {
		if v.Failed != nil && v.Failed != x.ItemReview(v.Key).GetFailed() {
			x.noteAttached(v.Failed.Attachments)
		}
		reviewTable.put(x, v.Key, v, false)
	} else if x.ItemReview(v.Key) != nil {
		reviewTable.put(x, v.Key, nil, true)
	}
}

// listedNotes returns the notes that the review v should keep. Each note belongs to one attempt. The notes of the ended attempts that
// the item l still lists are kept. So is the note of the running attempt, whose lease generation the caller passes, or 0 for none.
func listedNotes(v *boardpb.ItemReview, l *boardpb.Lease, running uint64) []*boardpb.ReviewNote {
	return slices.DeleteFunc(slices.Clone(v.Notes), func(n *boardpb.ReviewNote) bool {
		return n.Generation != running && !listsAttempt(l, n.Generation)
	})
}

// trimReview drops the notes of the attempts that l no longer lists. If the item is gone, it drops the whole record.
func (x *Txn) trimReview(v *boardpb.ItemReview, l *boardpb.Lease, gone bool) {
	if gone {
		reviewTable.put(x, v.Key, nil, true)
	} else if notes := listedNotes(v, l, l.Generation); len(notes) < len(v.Notes) {
		x.PutItemReview(&boardpb.ItemReview{Key: v.Key, Generation: v.Generation, Offer: v.Offer, Notes: notes, Failed: v.Failed,
			CarriedFiles: v.CarriedFiles, RefundIfLost: v.RefundIfLost, CancelledAfter: v.CancelledAfter})
	}
}

// Pointer returns a pointer as this Txn leaves it, or nil. Do not change it.
func (x *Txn) Pointer(name string) *boardpb.Pointer {
	v, _ := lookup(x, pointerTable, name)
	return v
}

// Pointer is Txn.Pointer for a reader.
func (b *Board) Pointer(name string) *boardpb.Pointer {
	v, _ := pointerTable.in(b.published).get(name, b.at)
	return v
}

// PointerCount is how many pointers this Txn leaves.
func (x *Txn) PointerCount() int { return stagedLen(x, pointerTable) }

// PutPointer stages a pointer, or drops it if it has no value.
func (x *Txn) PutPointer(v *boardpb.Pointer) {
	if len(v.Value) > 0 {
		pointerTable.put(x, v.Name, v, false)
	} else if x.Pointer(v.Name) != nil {
		pointerTable.put(x, v.Name, nil, true)
	}
}

// reviews copies the reviews into a fork. A fork may show an earlier rev, but the board keeps only the newest state of a review.
// So if an item has changed since that rev, the fork gets only what belongs to the attempts that had ended by then. The offer and
// the running attempt's note are left out, because they may describe later events.
func (f *forking) reviews() {
	reviewTable.walk(f.then, func(v *boardpb.ItemReview) bool {
		if stored, _ := leaseTable.in(f.then.published).get(v.Key, f.then.at); stored.now.Rev <= f.then.Rev() {
			return f.carry("item_review", v, 0)
		}
		past := &boardpb.ItemReview{Key: v.Key, Notes: listedNotes(v, f.b.lease(v.Key), 0), CancelledAfter: v.CancelledAfter}
		if listsAttempt(f.b.lease(v.Key), v.Failed.GetGeneration()) {
			past.Failed = v.Failed
		}
		if len(past.Notes) == 0 && past.Failed == nil {
			return true // nothing is left to copy, so go on with the next review
		}
		return f.carry("item_review", past, 0)
	})
}

// pointers gives a fork the newest values, because a pointer stands for something outside the board, which a fork does not turn back.
func (f *forking) pointers() {
	pointerTable.walk(f.then, func(v *boardpb.Pointer) bool { return f.carry("pointer", v, 0) })
}

func (s *soundness) reviews() {
	reviewTable.on(s.b).scan(func(key string, r *Record[*boardpb.ItemReview]) bool {
		return s.must(isSoundReview(r.newest(), s.b.lease(key)), "the review of %q is not valid", key)
	})
	s.must(pointerTable.on(s.b).len() <= limits.MaxPointers, "it has too many pointers")
	pointerTable.on(s.b).scan(func(name string, r *Record[*boardpb.Pointer]) bool {
		v := r.newest()
		hasSoundName := name != "" && len(name) <= limits.MaxPointerNameBytes
		hasSoundValue := len(v.Value) > 0 && len(v.Value) <= limits.MaxPointerBytes
		hasSoundTime := v.WallMs >= 0 && v.WallMs <= lastWallMs
		return s.must(hasSoundName && hasSoundValue && hasSoundTime, "the pointer %q is not valid", name)
	})
}

// isSoundReview checks a record against its item, which may be nil.
func isSoundReview(v *boardpb.ItemReview, l *boardpb.Lease) bool {
	if l == nil || v.Generation > l.Generation || v.Failed.GetGeneration() > l.Generation {
		return false
	}
	hasSoundFiles := areSoundFiles(offeredFiles(v)) && areSoundFiles(v.CarriedFiles) && areSoundFiles(v.Failed.GetAttachments())
	return hasSoundFiles && isSoundOffer(v.Offer) && hasSoundNotes(v, l)
}

func isSoundOffer(o *boardpb.Offer) bool {
	withinLimits := len(o.GetResult()) <= MaxValueBytes && len(o.GetCites()) <= MaxCites && len(o.GetRepeatedStep()) <= boardpb.MaxStepNameBytes
	return withinLimits && (o.GetResultsKey() == "" || CheckKey(o.ResultsKey) == "")
}

func hasSoundNotes(v *boardpb.ItemReview, l *boardpb.Lease) bool {
	if len(listedNotes(v, l, l.Generation)) != len(v.Notes) {
		return false
	}
	for i, n := range v.Notes {
		isNewestFirst := i == 0 || n.Generation < v.Notes[i-1].Generation
		hasSoundText := len(n.Note) > 0 && len(n.Note) <= limits.MaxReviewNoteBytes
		hasSoundTime := n.WallMs >= 0 && n.WallMs <= lastWallMs
		if !isNewestFirst || !hasSoundText || !hasSoundTime {
			return false
		}
	}
	return true
}
