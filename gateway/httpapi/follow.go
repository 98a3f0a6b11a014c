package httpapi

import (
	"cmp"
	"net/http"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	wirepb "raftboard/transport/pb"
)

func followRoutes() group {
	return group{name: "follow", about: "The output of a job while it runs, with its states and its ending.", routes: []route{
		{method: "POST", path: onBoard + "/claims/{lease}/emit", id: "emit", summary: "Send pieces of output to the readers of your item",
			handler: handle(emitPieces), answer: "Result"},
		{method: "GET", path: onBoard + "/follow/{key...}", id: "follow",
			summary: "Stream the events of a run until its end, or read a page of them with Accept: application/json",
			handler: handle(followRun), answer: "events:[RunEvent]", media: []string{mediaEventStream}},
	}, shapes: shapes{"RunEvent": "kind cursor key state? progress? step? value?:any reason? result?:any result_gone?:bool"}}
}

type piece struct {
	Step  string       `json:"step" doc:"The innermost step that is running. Leave it out outside steps."`
	Value jsonform.Raw `json:"value" doc:"Any JSON value of up to 64 KiB."`
	Reset bool         `json:"reset" doc:"Instead of a value: the earlier pieces of the step no longer count."`
	Lost  bool         `json:"lost" doc:"Instead of a value: pieces of the step are missing, so readers get a gap."`
}

func emitOf(h lease.Handle, pieces []piece) *boardpb.Emit {
	op := &boardpb.Emit{Key: h.Key, Generation: h.Generation, Pieces: make([]*boardpb.Piece, len(pieces))}
	for i, p := range pieces {
		op.Pieces[i] = &boardpb.Piece{Step: p.Step, Value: p.Value, Resets: p.Reset, Lost: p.Lost}
	}
	return op
}

func emitPieces(q *request, in *struct {
	onClaim
	Pieces []piece `json:"pieces" required:"true" doc:"Up to 1,024, with 512 KiB together. Send an Idempotency-Key, or a repeat adds them again."`
}) (jsonform.Object, error) {
	return in.write(q, nil, func(who lease.Caller, h lease.Handle) (*boardpb.Result, error) {
		return q.loops.Do(q.ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Emit{Emit: emitOf(h, in.Pieces)}})
	})
}

type followInput struct {
	Key         string `path:"key" doc:"The item."`
	Children    bool   `query:"children" doc:"Also the events of its descendants, including those that are posted later."`
	After       string `query:"after" doc:"Begin behind the event with this cursor. The default is to begin with what the board has."`
	LastEventID string `header:"Last-Event-ID" doc:"Resume behind this id, whatever after says."`
}

// followRun writes each page before it reads the next, so a slow reader has no queue. A stream that breaks off has no last event.
// Its reader connects again, and gets any lasting refusal as a status then.
func followRun(q *request, in *followInput) (jsonform.Object, error) {
	q.w.Header().Set("Vary", "Accept")
	accept := strings.Join(q.r.Header.Values("Accept"), ",")
	wantsPage, begun := strings.Contains(accept, mediaJSON) && !acceptsEventStream(accept), false
	for events, err := range q.board.FollowPages(q.ctx, in.Key, client.RunOptions{Children: in.Children, After: cmp.Or(in.LastEventID, in.After)}) {
		if wantsPage {
			return jsonform.Obj("events", jsonform.Each(events, jsonform.RunEvent)), err
		}
		if !begun {
			if err != nil && !needsEmptyStream(q, err) {
				return nil, err
			}
			begun, err = true, cmp.Or(q.beginStream(), err)
		}
		if err != nil || q.sendRunEvents(events) != nil {
			break
		}
	}
	return nil, errAnswered
}

func (q *request) sendRunEvents(events []*wirepb.FollowEvent) error {
	text := q.api.answers.Get(256 * len(events))
	for _, e := range events {
		text = appendEvent(text, jsonform.RunEventKind(e), e.Cursor, jsonform.RunEvent(e))
	}
	if len(events) == 0 {
		text = append(text, ": keepalive\n\n"...)
	}
	_, err := q.w.Write(text)
	q.api.answers.Put(text)
	return cmp.Or(err, http.NewResponseController(q.w).Flush())
}
