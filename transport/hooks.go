package transport

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/service"
)

// Hooks are an operator's own rules (SPEC SM-49). The node that a caller talks to runs them, once for each call and before the
// call goes anywhere else, so every node needs the same ones. BeforeWrite is asked again, up to three more times, if the file
// that a call edits has changed meanwhile. A nil hook costs nothing.
//
//	cfg.Hooks.BeforeWrite = func(ctx context.Context, write *transport.Exchange) (rejection string, err error) {
//		if slices.ContainsFunc(write.Texts, hasPassword) {
//			return "no passwords on this board", nil
//		}
//		return "", nil
//	}
//	server, err := transport.Start(ctx, cfg)
//
// A hook must return when its context ends, which is after one second. It may be called concurrently, and must not change its
// argument. A work batch bundles several commands of a worker, called its steps; a hook gets each step as a command of its own.
type Hooks struct {
	// BeforeWrite is asked about every command that stores or deletes an author's content, before the command is proposed. It
	// returns "" to allow the command, or else the reason for rejecting it, which the author is shown. An error or a late answer
	// rejects the command too. A txn that edits a part of a file is always rejected, because the hook could not see the result.
	BeforeWrite func(context.Context, *Exchange) (rejection string, err error)
	// AfterRead is told of everything that shows a caller what the board holds, except an export or a snapshot. It cannot refuse
	// anything.
	AfterRead func(context.Context, *Exchange) error
	// StepsAtOnce is how many writes, or steps of one work batch, a hook gets at the same time; 0 is all of them. Set it
	// for a hook that serves only so many calls at once, so that no write spends its second in a queue. A write whose turn does
	// not come in time is refused as limit_requests, and clients repeat it.
	StepsAtOnce int
}

// Exchange is what one caller says to a board, or is shown of it.
type Exchange struct {
	Board     string
	Actor     *boardpb.Actor
	Loop      string // the caller's session on the board
	CallID    string
	Operation string        // as the protocol names it, such as set, file_append, get or watch
	Message   proto.Message // for a write, the operation; for a read, the answer exactly as it is sent
	Texts     []Text
}

// Text is one text of an Exchange, decoded so that a word cannot hide behind an escape such as \u0068. A JSON string becomes the
// text in it, and other JSON loses its needless escapes.
//
// For a write that changes a part of a file, the Text with At "file" is the whole file as it would be afterwards. A hook that
// looked only at each change would miss a word that two calls put together.
type Text struct {
	At   string `json:"at"` // the field: "value", "ops/0/set/key"
	Text string `json:"text"`
}

// forService adapts the hooks to the service, which cannot import the public types.
func (h Hooks) forService() (out service.Hooks) {
	out.StepsAtOnce = h.StepsAtOnce
	if h.BeforeWrite != nil {
		out.BeforeWrite = func(ctx context.Context, e *service.Exchange) (string, error) {
			return h.BeforeWrite(ctx, exchangeOf(e))
		}
	}
	if h.AfterRead != nil {
		out.AfterRead = func(ctx context.Context, e *service.Exchange) error { return h.AfterRead(ctx, exchangeOf(e)) }
	}
	return out
}

func exchangeOf(e *service.Exchange) *Exchange {
	texts := slices.Grow([]Text(nil), len(e.Texts))
	for _, text := range e.Texts {
		texts = append(texts, Text(text))
	}
	return &Exchange{Board: e.Board, Actor: e.Actor, Loop: e.Loop, CallID: e.CallID, Operation: e.Operation, Message: e.Message, Texts: texts}
}
