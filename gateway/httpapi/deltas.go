package httpapi

import (
	"errors"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func deltaRoutes() group {
	return group{name: "deltas", about: "The messages that a reader has not seen yet. The board keeps a watermark for each principal.", routes: []route{
		{method: "GET", path: onTranscript + "/delta", id: "getDelta", summary: "Read the messages after your watermark",
			handler: handle(getDelta), answer: "rev:int messages:[Message] token more:bool text?"},
		{method: "POST", path: onTranscript + "/accept", id: "acceptMessages", summary: "Move your watermark past what you have read",
			handler: handle(acceptMessages), answer: "Result"},
		{method: "POST", path: onTranscript + "/present", id: "notePresent", summary: "Leave a message that you know out of your deltas",
			handler: handle(notePresent), answer: "Result"},
		{method: "GET", path: onTranscript + "/state", id: "getWatermarks", summary: "Get your watermarks",
			handler: handle(getWatermarks), answer: "rev:int state:Watermarks"},
		{method: "PUT", path: onTranscript + "/state", id: "importWatermarks", summary: "Replace your watermarks",
			handler: handle(importWatermarks), answer: "Result"},
		{method: "DELETE", path: onTranscript + "/state", id: "dropWatermark", summary: "Drop your watermark of one conversation",
			handler: handle(dropWatermark), answer: "Result"},
	}, shapes: shapes{
		"Watermarks":   "format:int conversations:[Watermark]",
		"Watermark":    "conversation:Conversation watermark:int present_above_watermark:[int]",
		"Conversation": "desk_id thread_root:int|null",
	}}
}

func getDelta(q *request, in *struct {
	conversation
	Before  uint64 `query:"before" doc:"Stop before this message, which you know."`
	CatchUp bool   `query:"catch_up" doc:"Deliver a gap of more than 2,048 messages in pages, instead of refusing it."`
	fencedText
	reading
}) (jsonform.Object, error) {
	const startOver = "GET /transcript with the same desk and thread, and POST its token to /transcript/accept"
	query := &wirepb.DeltaQuery{Desk: in.Desk, Thread: in.Thread, Before: in.Before, CatchUp: in.CatchUp, Text: in.Fenced, Nonce: in.Nonce}
	got, read, err := q.board.Delta(q.ctx, query, q.readOptions(in.reading))
	if errors.Is(err, client.ErrNotInitialized) {
		resultOf(err).Hint = startOver
	}
	if why := got.GetReinitialize(); why != wirepb.Reinitialize_REINITIALIZE_UNSPECIFIED {
		reason, hint := jsonform.EnumWord(why.String(), "REINITIALIZE_"), startOver
		if why == wirepb.Reinitialize_REINITIALIZE_GAP_TOO_LARGE {
			hint = "read the gap in pages with ?catch_up=true; to skip it, " + startOver
		}
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Reason: reason, Message: reason + ": no delta can be given", Hint: hint})
	}
	return jsonform.Delta(read.Rev, got), err
}

func acceptMessages(q *request, in *struct {
	Token string `json:"token" required:"true" doc:"The token of a delta or of a conversation."`
	inLoop
}) (answer jsonform.Object, err error) {
	who := q.who(in.inLoop)
	if !q.hasLoop(in.inLoop) {
		// The command needs a loop (a session on the board), although the watermark belongs to the principal. The caller
		// named no loop, so we open one. It gets a short life, because an agent with an open loop counts as being at work.
		who.Agent, who.TTL = "transcript-accept", 10*time.Second
	}
	err = q.loops.With(q.r.Context(), who, func(l *client.Loop) (err error) {
		answer, err = written(q.board.AttachLoop(l.ID()).CommitDelta(q.ctx, in.Token))
		return err
	})
	return answer, err
}

func notePresent(q *request, in *struct {
	Desk     string `json:"desk"`
	Thread   uint64 `json:"thread"`
	Sequence uint64 `json:"sequence" required:"true" doc:"The number of the message."`
	inLoop
}) (jsonform.Object, error) {
	op := &boardpb.NotePresent{Desk: in.Desk, Thread: in.Thread, Sequence: in.Sequence}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_NotePresent{NotePresent: op}}))
}

func getWatermarks(q *request, in *reading) (jsonform.Object, error) {
	all, read, err := q.board.Watermarks(q.ctx, q.readOptions(*in))
	return jsonform.Watermarks(read.Rev, all), err
}

func importWatermarks(q *request, in *struct {
	State jsonform.Raw `json:"state" required:"true" doc:"The state that GET gave."`
	Rev   uint64       `json:"rev" doc:"It has no effect, and lets you send the answer of GET back whole."`
}) (jsonform.Object, error) {
	all, err := client.ParseWatermarks(in.State)
	if err != nil {
		return nil, badRequest("state", "GET /transcript/state shows the form", "state: %.200v", err)
	}
	return written(q.board.ImportWatermarks(q.ctx, all))
}

func dropWatermark(q *request, in *conversation) (jsonform.Object, error) {
	return written(q.board.DropConversation(q.ctx, in.Desk, in.Thread))
}
