package httpapi

import (
	"encoding/hex"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func digestRoutes() group {
	return group{name: "digests", about: "Summaries of old messages, and archiving the messages that they cover.", routes: []route{
		{method: "GET", path: onTranscript + "/digest", id: "planDigest", summary: "Find the messages to summarize next",
			handler: handle(planDigest), answer: "rev:int due:bool from:int through:int rows:int hash text?"},
		{method: "POST", path: onTranscript + "/digest", id: "postDigest", summary: "Post a summary (digester)",
			handler: handle(postDigest), answer: "Result"},
		{method: "GET", path: onTranscript + "/archive", id: "planArchive", summary: "Read the next digested messages to archive (operator)",
			handler: handle(planArchive), answer: "rev:int messages:[Message] step?:ArchiveStep"},
		{method: "POST", path: onTranscript + "/archive", id: "archiveMessages", summary: "Free the messages of a step for good; save them first (operator)",
			handler: handle(archiveMessages), answer: "...Result messages:int freed_bytes:int"},
	}, shapes: shapes{"ArchiveStep": "digest:int from:int through:int hash"}}
}

func planDigest(q *request, in *struct {
	conversation
	FoldAfter *uint64 `query:"fold_after" doc:"So many messages before the newest 30 make a digest due. The default is 20."`
	FoldChars *uint64 `query:"fold_chars" doc:"So many characters in them make it due as well. The default is 400,000."`
	fencedText
	reading
}) (jsonform.Object, error) {
	query := &wirepb.PlanQuery{Desk: in.Desk, Thread: in.Thread, FoldAfter: in.FoldAfter, FoldChars: in.FoldChars, Text: in.Fenced, Nonce: in.Nonce}
	got, read, err := q.board.PlanDigest(q.ctx, query, q.readOptions(in.reading))
	return jsonform.DigestPlan(read.Rev, got), err
}

// messageRange is a range of messages that planDigest or planArchive gave the caller. The hash proves
// that the caller has read them.
type messageRange struct {
	From    uint64 `json:"from" required:"true"`
	Through uint64 `json:"through" required:"true"`
	Hash    string `json:"hash" required:"true" doc:"The hash that GET gave."`
}

func (r messageRange) sourceHash() ([]byte, error) {
	hash, err := hex.DecodeString(r.Hash)
	if err != nil {
		return nil, badRequest("hash", "copy it from a GET of this route", "the hash is not hexadecimal")
	}
	return hash, nil
}

func postDigest(q *request, in *struct {
	Text   string   `json:"text" required:"true" doc:"At most 4,000 characters."`
	Desk   string   `json:"desk"`
	Thread uint64   `json:"thread"`
	Pinned []uint64 `json:"pinned" doc:"Messages of the range that must not be forgotten, in order."`
	messageRange
	inLoop
}) (jsonform.Object, error) {
	hash, err := in.sourceHash()
	if err != nil {
		return nil, err
	}
	op := &boardpb.PostDigest{Desk: in.Desk, Thread: in.Thread, From: in.From, Through: in.Through, SourceHash: hash, Text: in.Text, Pinned: in.Pinned}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PostDigest{PostDigest: op}}))
}

func planArchive(q *request, in *struct {
	Desk    *string `query:"desk" doc:"The default is every desk."`
	Through *uint64 `query:"through" doc:"Only messages up to this number."`
}) (jsonform.Object, error) {
	query := &wirepb.ArchiveQuery{Desk: in.Desk}
	if in.Through != nil {
		query.Through = *in.Through
		if query.Through == 0 {
			return nil, badRequest("through", "leave it out to archive every digested message", "through=0 names no message")
		}
	}
	got, read, err := q.board.PlanArchive(q.ctx, query, client.ReadOptions{})
	step := got.GetStep()
	plan := jsonform.Obj("rev", read.Rev, "messages", jsonform.Each(got.GetRows(), func(row *wirepb.ProjectRow) jsonform.Object {
		return jsonform.ArchivedMessage(row, step.GetDigest())
	}))
	if step != nil {
		plan.Add("step", jsonform.Obj("digest", step.Digest, "from", step.From, "through", step.Through, "hash", hex.EncodeToString(step.SourceHash)))
	}
	return plan, err
}

func archiveMessages(q *request, in *struct {
	Digest uint64 `json:"digest" required:"true"`
	messageRange
}) (jsonform.Object, error) {
	hash, err := in.sourceHash()
	if err != nil {
		return nil, err
	}
	res, err := q.board.ArchiveMessages(q.ctx, &boardpb.ArchiveMessages{Digest: in.Digest, From: in.From, Through: in.Through, SourceHash: hash})
	answer, err := written(res, err)
	return append(answer, jsonform.Obj("messages", res.GetTally().GetPurged(), "freed_bytes", res.GetTally().GetPurgedBytes())...), err
}
