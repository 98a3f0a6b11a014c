package client

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"raftboard/client/modeltext"
	wirepb "raftboard/transport/pb"
)

// This file has the two forms of the model's tool bb_read that read no key: the trace of a record, and a message.

// tracedRows is how many records one page of a trace has.
const tracedRows = 50

// readTrace is bb_read with the option trace. Each record is one line, so the model pages through the trace with from_line.
func readTrace(ctx context.Context, box toolbox, in readInput) (*Observation, error) {
	skip := uint32(min(max(in.FromLine, 1)-1, math.MaxInt32))
	trace, _, err := box.b.Trace(ctx, in.Key, tracedRows, skip, box.reading())
	if err != nil {
		return nil, err
	}
	return &Observation{Outcome: "ok", Text: modeltext.Trace(trace, int(skip))}, nil
}

// readMessage is bb_read for a key of the form msg:N. With it, this one tool can read every reference that a search or a trace
// shows.
func readMessage(ctx context.Context, box toolbox, in readInput) (*Observation, error) {
	number, err := strconv.ParseUint(strings.TrimPrefix(in.Key, "msg:"), 10, 64)
	if err != nil || number == 0 {
		return badInput("a message is named by its number, such as msg:17"), nil
	}
	if in.FromLine > 1 || in.ToLine > 0 {
		return badInput("a part of a message is named by from_byte and to_byte, not by lines"), nil
	}
	cited, _, err := box.b.ResolveCitation(ctx, &wirepb.CitationQuery{Sequence: number, Raw: true}, box.reading())
	switch {
	case err != nil:
		return nil, err
	case cited.GetArchived():
		return &Observation{Outcome: "compacted", Text: "compacted: " + in.Key + " has been archived. To find its digest, call bb_search"}, nil
	case cited.GetRow() == nil:
		return &Observation{Outcome: "not_found", Text: "not_found: there is no " + in.Key + ". To find a message, call bb_search"}, nil
	}
	size := uint64(len(cited.Row.Message.GetContent()))
	end := min(cmp.Or(in.ToByte, size), size)
	if in.FromByte > end {
		return badInput(fmt.Sprintf("from_byte is %d, and the text ends at byte %d", in.FromByte, end)), nil
	}
	text := modeltext.Message(cited.Row, int(in.FromByte), int(end), cmp.Or(in.LimitBytes, readBytes))
	return &Observation{Outcome: "ok", Text: text, Ref: in.Key}, nil
}
