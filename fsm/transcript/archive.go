package transcript

import (
	"bytes"
	"cmp"
	"math"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A digest is a message that summarizes a range of earlier ones on a desk (one conversation of the transcript). Archiving
// frees the text of those messages and leaves stubs that point to the digest. The caller first reads a page of them with
// PlanArchive and saves it, and then sends the command that frees exactly that page. Such a command is called a step.

// messageLog is a Board or a Txn, so that the plan and the command choose the same messages.
type messageLog interface {
	Forward(desk string, thread, from uint64, each func(p *boardpb.Posted) bool)
	InChannel(m *boardpb.Message) bool
	SummaryOf(desk string, thread, sequence uint64) *boardpb.Posted
}

// isArchivable tells whether a message in a digest's range is archived with that digest. A desk's channel is its main view, which
// shows the first message and the first reply of each thread. A thread's digest takes the other replies. The channel's digest
// takes everything else on the desk, because events and short threads can never get a digest of their own.
func isArchivable(log messageLog, d *boardpb.Digest, p *boardpb.Posted) bool {
	m := p.Message
	if p.Archived != nil || p.Digest != nil {
		return false
	}
	ofThread := m.Parent > 0 && !log.InChannel(m) && log.SummaryOf(m.Desk, m.Parent, m.Sequence) != nil
	return ofThread == (d.Thread > 0)
}

// ArchiveQuery selects what to archive.
type ArchiveQuery struct {
	Desk    *string                  // nil: every desk
	Through uint64                   // the number of the last message to archive; 0: no limit
	After   *boardpb.ArchiveMessages // the previous step; nil: start at the beginning
}

// PlanArchive returns the next digested messages and the command that frees them, which is nil when
// nothing is left. The steps of a plan do not overlap, so a caller can save all before it frees any.
func PlanArchive(b *state.Board, q ArchiveQuery) (rows []Row, step *boardpb.ArchiveMessages, r *boardpb.Result) {
	if q.Desk != nil {
		if r := board.CheckDesk(*q.Desk); r != nil {
			return nil, nil, r
		}
	}
	previous := b.Message(q.After.GetDigest())
	if q.After != nil && previous.GetDigest() == nil {
		return nil, nil, board.Explain(board.StaleArchiveStep())
	}
	b.SummariesFrom(previous, func(digest *boardpb.Posted) bool {
		desk, d := digest.Message.Desk, digest.Digest
		if q.Desk != nil && desk != state.DeskOf(*q.Desk) {
			return true
		}
		from := d.From
		if desk == previous.GetMessage().GetDesk() && d.Thread == previous.GetDigest().GetThread() {
			from = max(from, q.After.Through+1)
		}
		rows, step = planStep(b, digest, from, min(d.Through, cmp.Or(q.Through, math.MaxUint64)))
		return step == nil
	})
	return rows, step, nil
}

func planStep(b *state.Board, digest *boardpb.Posted, from, through uint64) (rows []Row, _ *boardpb.ArchiveMessages) {
	var source state.Source
	looked, size := 0, 0
	b.Forward(digest.Message.Desk, digest.Digest.Thread, from, func(p *boardpb.Posted) bool {
		if p.Message.Sequence > through {
			return false
		}
		if isArchivable(b, digest.Digest, p) {
			row := rowOf(b, p)
			size += proto.Size(p) + proto.Size(row.Mark)
			if size > pageBytes && len(rows) > 0 {
				return false
			}
			rows = append(rows, row)
			source.Add(p)
		}
		// archiveMessages begins at the first row and has the same limit, so count from there.
		if len(rows) > 0 {
			looked++
		}
		return looked < state.ArchivePerStep
	})
	if len(rows) == 0 {
		return nil, nil
	}
	return rows, &boardpb.ArchiveMessages{Digest: digest.Message.Sequence, SourceHash: source.Hash(),
		From: rows[0].Posted.Message.Sequence, Through: rows[len(rows)-1].Posted.Message.Sequence}
}

// archiveMessages frees the messages of one step. The hash shows that the caller has read exactly what is freed.
func archiveMessages(x *state.Txn, o *boardpb.ArchiveMessages) *boardpb.Result {
	digest := x.Message(o.Digest)
	d := digest.GetDigest()
	if d == nil || o.From < d.From || o.Through > d.Through {
		return board.StaleArchiveStep()
	}
	var messages []*boardpb.Posted
	var source state.Source
	looked := 0
	x.Forward(digest.Message.Desk, d.Thread, o.From, func(p *boardpb.Posted) bool {
		looked++
		if looked > state.ArchivePerStep || p.Message.Sequence > o.Through {
			return false
		}
		if isArchivable(x, d, p) {
			messages = append(messages, p)
			source.Add(p)
		}
		return true
	})
	if len(messages) == 0 || !bytes.Equal(source.Hash(), o.SourceHash) {
		return board.StaleArchiveStep()
	}
	before, key := x.LiveBytes(), state.MessageKey(o.Digest)
	x.ArchiveMessages(digest, messages)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_ARCHIVE, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Key: key, Reason: digest.Message.Desk})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key,
		Tally: &boardpb.Tally{Purged: uint64(len(messages)), PurgedBytes: before - x.LiveBytes()}}
}

// readable puts a pointer to the digest in the place of an archived message's text, and a note in that of an erased one.
func readable(b *state.Board, p *boardpb.Posted) *boardpb.Posted {
	if p.Erased {
		p = proto.CloneOf(p)
		p.Message.Content, p.Sidecar = state.ErasedText, nil
		return p
	}
	if p.Archived == nil {
		return p
	}
	b.NeedText(p)
	p = proto.CloneOf(p)
	p.Message.Content = "[archived: see " + state.MessageKey(p.Archived.Digest) + "]"
	return p
}

// checkRetractions refuses p if it retracts a message of its desk that has been removed. The board no longer knows who wrote the
// removed message, so the retraction would have no effect.
func checkRetractions(x *state.Txn, p *boardpb.Posted) (r *boardpb.Result) {
	state.EachSuperseded(p, func(n uint64) {
		if r == nil && x.RemovalOf(n).GetMessage().GetDesk() == p.Message.Desk {
			r = board.MissingMessage(x, n)
		}
	})
	return r
}

// digestFor is the digest that a stub was archived with, or the wider one that has replaced it.
func digestFor(b *state.Board, stub *boardpb.Posted) *boardpb.Posted {
	p := b.Today().Message(stub.Archived.Digest)
	return cmp.Or(b.SummaryOf(p.Message.Desk, p.Digest.Thread, p.Digest.From), p)
}
