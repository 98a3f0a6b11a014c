package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A digest is a message that summarizes earlier ones, after which those can be archived to free room. Package transcript
// archives them in steps of bounded size. This file has the refusals that concern archiving, and decides whether a
// digest fits on a full board.

// The cases of refusals about archiving, in Result.Field.
const (
	fieldArchived    = "archived"     // with the code compacted: the message was removed; Version is the number of its digest
	fieldArchiveStep = "archive_step" // with the code bad_request: the step does not match the board
)

// hintArchive says how to free the room that messages take.
const hintArchive = "summarize old messages with {transcript-digest}, then free them with {transcript-archive}"

// Removals is a Board or a Txn. RemovalOf returns the record of the step that archived a message, or nil.
type Removals interface {
	RemovalOf(sequence uint64) *boardpb.Posted
}

// MissingMessage refuses a request for a message: compacted if archiving removed it, else not_found.
func MissingMessage(in Removals, sequence uint64) *boardpb.Result {
	r := &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: state.MessageKey(sequence)}
	if step := in.RemovalOf(sequence); step != nil {
		r.Code, r.Field, r.Version = boardpb.Code_CODE_COMPACTED, fieldArchived, step.Archived.Digest
	}
	return r
}

// missingRecord is MissingMessage for a ref of any kind.
func missingRecord(in Removals, ref state.Ref) *boardpb.Result {
	if n, is := state.MessageOf(ref.String()); is {
		return MissingMessage(in, n)
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: ref.String()}
}

// orItsDigest replaces the ref of a removed message with the ref of its digest.
func orItsDigest(x *state.Txn, text string) string {
	if n, is := state.MessageOf(text); is {
		if step := x.RemovalOf(n); step != nil {
			return state.MessageKey(step.Archived.Digest)
		}
	}
	return text
}

// StaleArchiveStep refuses a step that would not free exactly the messages that its caller has read.
func StaleArchiveStep() *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: fieldArchiveStep}
}

// RoomForDigest refuses a digest that does not fit, or returns nil. need is the digest's size, and covered is the size of
// the messages that it newly covers. A full board still takes a digest into the reserve above its limit, because nothing can
// be archived without one. Once the reserve is used up too, the digest must not be larger than those messages.
func RoomForDigest(x *state.Txn, key string, need, covered uint64) *boardpb.Result {
	r := RoomFor(x, key, need)
	if r == nil || digestsHaveNoReserve(x) {
		return r
	}
	if inReserve(x, need) || need <= covered {
		return nil
	}
	return r
}

// explainArchive words the refusals of this file. It also adds hintArchive to the hint if a board is full, or if a message does
// not fit into a budget of the cluster.
func explainArchive(r *boardpb.Result) {
	_, isMessage := state.MessageOf(r.Key)
	switch {
	case r.Code == boardpb.Code_CODE_COMPACTED && r.Field == fieldArchived:
		r.Message = fmt.Sprintf("%s was archived, and the digest %s stands for it", r.Key, state.MessageKey(r.Version))
		r.Hint = "read the digest with {transcript-resolve $version}; to answer or correct it, post a new message with {with-cite msg:$version}"
	case r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == fieldArchiveStep:
		r.Message = "this step does not match the digested messages on the board, so it freed nothing"
		r.Hint = "keep what you saved, and run {transcript-archive-again} again with a new file"
	case r.Code == boardpb.Code_CODE_LIMIT_BOARD_BYTES && isMessage:
		r.Hint = hintArchive + "; or " + r.Hint
	case r.Code == boardpb.Code_CODE_LIMIT_BOARD_BYTES && !namesBudget(r):
		r.Hint += "; or " + hintArchive
	}
}
