package board

import (
	"cmp"
	"fmt"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// A worker with the policy until_empty exits when it runs out of work, and does not wait for room. So it loses a result that a
// full board refuses. If a supervisor kept restarting it, it would pay for the same jobs again and again. So the event that
// records the refusal (its "note") has the size of the work that did not fit, and a full board turns such a worker away
// until that size fits.

// The Reason of such a note says what did not fit: a job's result, or a step that the job tried to save.
const unfitResult, unfitStep = "result", "step"

// noteUnfitWork completes the note of a refusal for lack of room, if the command brought a job's work.
func noteUnfitWork(x *state.Txn, note *boardpb.Event) {
	switch op := x.Command().Op.(type) {
	case *boardpb.Command_Complete:
		o := op.Complete
		result := &boardpb.Entry{Key: cmp.Or(o.ResultsKey, o.Key), Value: resultOf(o), Cites: o.Cites,
			Author: state.Principal(x.Command().Actor), Attachments: withoutTickets(o.Attachments)}
		// The refusal may also be about an item that a trigger would post. Only a refusal of the result itself counts here.
		if note.Key == result.Key {
			note.Key, note.Generation = o.Key, o.Generation // from here on, the note names the item, and not the key of its result
			note.Reason, note.UnfitBytes = unfitResult, state.EntryBytes(result)
		}
	case *boardpb.Command_StoreSteps:
		note.Generation = op.StoreSteps.Generation
		note.Reason, note.UnfitBytes = unfitStep, x.StepGrowth(op.StoreSteps)
	}
}

// checkRoomForWorker refuses a worker that would run a job whose work still does not fit. A board that is not full refuses no
// worker. On such a board the job's output was simply too large, and somebody may have fixed the job since.
func checkRoomForWorker(x *state.Txn, worker *boardpb.Process) *boardpb.Result {
	if !worker.GetPolicy().GetUntilEmpty() || forgetsUnfitWork(x) {
		return nil
	}
	if isFull := !x.HasRoom(0); !isFull {
		return nil
	}
	// A running worker must be able to open further loops (sessions), for example to announce that it is shutting down.
	name := state.WorkerOf(&boardpb.Loop{Principal: state.Principal(x.Command().Actor), Process: worker})
	if worker.Policy.Draining || x.ActiveLoopOf(name) != nil {
		return nil
	}
	for _, note := range x.UnfitWork() {
		if wouldRunAgain(x, worker, note) && !fitsNow(x, note) {
			return fullBoard(x, note.Key, note.UnfitBytes)
		}
	}
	return nil
}

// wouldRunAgain tells whether the worker could be the first to get a note's item since the refusal.
func wouldRunAgain(x *state.Txn, worker *boardpb.Process, note *boardpb.Event) bool {
	item := x.Lease(note.Key)
	if item.Status() != boardpb.ItemStatus_ITEM_STATUS_READY || item.Generation != note.Generation {
		return false
	}
	if x.HoldOn(item.Key).Why == boardpb.FieldPaused {
		return false
	}
	isInScope := Admit(x.Cluster(), x.Command().Actor, Reach{Board: x.BoardName(), Keys: []string{item.Key}}) == nil
	return isInScope && matches(worker.Pattern, item.Key) && leaseinfo.IsWorkFor(item, Caller(x))
}

// fitsNow tells whether the work of a note would fit now. As the write itself would, it counts the reserve (the room
// beyond the limit for finishing work), and drops old history if that makes room.
func fitsNow(x *state.Txn, note *boardpb.Event) bool {
	fitsReserve := inReserve
	if note.Reason == unfitStep {
		fitsReserve = inHalfTheReserve
	} else if !x.FiringsLeaveRoomFor(note.UnfitBytes) {
		return false
	}
	return fitsReserve(x, note.UnfitBytes) || x.MakeRoom(note.Key, note.UnfitBytes)
}

// ampleRoom is more than any result or step takes. A board with so much left need not read its notes.
const ampleRoom = 32 << 20

// whyFull makes the row of `raftboard why` that names the size limit which the work on a ready or held item may run into.
func whyFull(b *state.Board, item *boardpb.Lease) []WhyRow {
	canRun := item.Status() == boardpb.ItemStatus_ITEM_STATUS_READY || item.Status() == boardpb.ItemStatus_ITEM_STATUS_HELD
	if !canRun || forgetsUnfitWork(b) {
		return nil
	}
	limit, left := nearestLimit(b)
	if left >= ampleRoom {
		return nil
	}
	var about []string
	if left == 0 {
		about = append(about, limit+" is used up")
	}
	if note := unfitNoteOf(b, item, left); note != nil {
		about = append(about, fmt.Sprintf("a %s of %d bytes was refused for lack of room", note.Reason, note.UnfitBytes))
	}
	if len(about) == 0 {
		return nil
	}
	return []WhyRow{{What: "full", About: strings.Join(about, ", and "), Wording: hint.New("{stats-room}")}}
}

// WaitsForRoom tells whether the holder of an item has brought a result or a step that still does not fit.
func WaitsForRoom(b *state.Board, item *boardpb.Lease) bool {
	if item.Status() != boardpb.ItemStatus_ITEM_STATUS_HELD {
		return false
	}
	_, left := nearestLimit(b)
	return left < ampleRoom && unfitNoteOf(b, item, left) != nil
}

// unfitNoteOf returns the note of work of an item's last attempt that needs more than the bytes that are left, or nil.
func unfitNoteOf(b *state.Board, item *boardpb.Lease, left uint64) *boardpb.Event {
	for _, note := range b.UnfitWork() {
		isOfLastAttempt := note.Key == item.Key && note.Generation == item.Generation
		if isOfLastAttempt && note.UnfitBytes > left {
			return note
		}
	}
	return nil
}

// nearestLimit names the limit with the least room, and says how many bytes fit under it without its reserve.
func nearestLimit(b *state.Board) (name string, left uint64) {
	underCap, underMemoryBudget := b.Room()
	switch disk := b.DiskRoom(); {
	case disk != nil && disk.Left <= min(underCap, underMemoryBudget):
		return "the cluster's disk budget", disk.Left
	case underMemoryBudget <= underCap:
		return "the cluster's memory budget", underMemoryBudget
	}
	return "the board's max_board_bytes", underCap
}
