package service

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/fsm/board"
	"raftboard/fsm/files"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

const (
	// hookTime is how long one call of a hook may take. A hook is an operator's code that checks writes or observes reads.
	hookTime = time.Second
	// hookRepeats is how often a write of a file is shown to a hook again because the file changed.
	hookRepeats = 3
)

// Hooks mirrors transport.Hooks, which documents it. A nil field is no hook.
type Hooks struct {
	BeforeWrite func(context.Context, *Exchange) (rejection string, err error)
	AfterRead   func(context.Context, *Exchange) error
	StepsAtOnce int
}

// Exchange mirrors transport.Exchange.
type Exchange struct {
	Board, Loop, CallID, Operation string
	Actor                          *boardpb.Actor
	Message                        proto.Message
	Texts                          []Text
}

// Text mirrors transport.Text.
type Text struct{ At, Text string }

// proposeUnderHook proposes any command on a node that has a BeforeWrite hook.
func (s *Service) proposeUnderHook(ctx context.Context, c *boardpb.Command) (r *boardpb.Result, leader *wirepb.Leader) {
	sum := sumOfWork(c)
	if repeat := s.verdicts.asRepeat(sum, c); repeat != nil {
		return s.Propose(ctx, repeat)
	}
	c, busy := s.screenReports(ctx, c)
	switch {
	case busy != nil:
		return busy, nil
	case board.Says(c):
		return s.proposeHooked(ctx, c, sum)
	}
	r, leader = s.Propose(ctx, c)
	s.verdicts.keep(sum, c, r)
	return r, leader
}

// proposeHooked asks the hook about a command, and proposes the command with the hook's verdict. A verdict on an edit holds only
// for the text that the file had then. If the file has changed meanwhile, the hook is asked again, and after hookRepeats the
// result is a conflict.
func (s *Service) proposeHooked(ctx context.Context, c *boardpb.Command, sum *commandSum) (*boardpb.Result, *wirepb.Leader) {
	for n := 0; ; n++ {
		b, refused := s.boardForHook(ctx, c, n > 0)
		if refused != nil {
			return refused, nil
		}
		c = proto.CloneOf(c) // the node may still hold the command of the last try
		if c.Hooked, refused = s.askHook(ctx, c, b); refused != nil {
			return refused, nil
		}
		// Last tells the state machine that no further try will follow.
		c.Hooked.Last = n == hookRepeats
		r, leader := s.Propose(ctx, c)
		fileChanged := r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && r.Field == board.FieldHook
		if c.Hooked.Last || r.Replayed || !fileChanged {
			s.verdicts.keep(sum, c, r)
			return r, leader
		}
	}
}

// boardForHook returns the command's board, or nil. With now, it waits for a linearizable View, and otherwise it takes this
// node's.
func (s *Service) boardForHook(ctx context.Context, c *boardpb.Command, now bool) (*state.Board, *boardpb.Result) {
	n := s.member.Node.Load()
	if n == nil {
		return nil, s.member.NoMember()
	}
	view := n.View()
	if now {
		var refused *boardpb.Result
		if view, refused = s.View(ctx, n, node.Consistency{Kind: node.Linearizable, Board: c.Board}); refused != nil {
			return nil, refused
		}
	}
	return view.Board(c.Board), nil
}

// askHook returns the hook's verdict, or a refusal if the hook is too busy to be asked.
func (s *Service) askHook(ctx context.Context, c *boardpb.Command, b *state.Board) (_ *boardpb.Hooked, busy *boardpb.Result) {
	if c.GetWorkBatch() != nil {
		return s.askHookAboutSteps(ctx, c), nil
	}
	if slices.ContainsFunc(c.GetTxn().GetOps(), func(o *boardpb.TxnOp) bool { return editsFile(board.Alone(c, o)) }) {
		return &boardpb.Hooked{Rejected: "the rules of this node see whole files: in a txn write them with file_create, or edit them by a command alone"}, nil
	}
	if c.GetTxn() != nil && board.WritesByFileID(c) {
		return &boardpb.Hooked{Rejected: "the rules of this node see the paths of files: in a txn name a file by its path, not by its id"}, nil
	}
	// A hook's rule about a path must also apply to a write that gives the file's id instead. So the hook is shown the path, and
	// is asked again if the file has moved by the time of the write.
	number := board.WrittenFileID(c)
	h, op := &boardpb.Hooked{Edits: number > 0}, operationField(c)
	if number > 0 && b != nil {
		if f := b.File(number); f != nil && !f.Deleted {
			c, h.FileRev, h.Incarnation = board.WithFilePath(c, f.Path), f.Rev, b.Incarnation()
		}
	}
	said := c.ProtoReflect().Get(op).Message()
	e := &Exchange{Board: c.Board, Actor: c.Actor, Loop: c.Loop, CallID: c.CallId, Operation: string(op.Name()),
		Message: said.Interface(), Texts: textsOf(nil, "", said)}
	f, text, edits := files.Preview(b, c)
	if edits {
		e.Texts = append(e.Texts, Text{"file", text})
		h.Edits, h.FileRev = true, f.GetRev()
		if b != nil {
			h.Incarnation = b.Incarnation()
		}
	}
	if o := c.GetEmit(); o != nil {
		return s.askHookAboutPieces(ctx, e, o)
	}
	h.Rejected, busy = s.verdictOn(ctx, e)
	return h, busy
}

// verdictOn returns the hook's reason to reject a write, or "". It returns a refusal instead if the hook is too busy to be asked.
func (s *Service) verdictOn(ctx context.Context, e *Exchange) (rejected string, busy *boardpb.Result) {
	if busy := s.hookTurns.take(ctx); busy != nil {
		return "", busy
	}
	defer s.hookTurns.release()
	ctx, cancel := hookContext(ctx)
	defer cancel()
	why, err := s.Hooks.BeforeWrite(ctx, e)
	if err == nil {
		err = ctx.Err() // it took too long, whatever it says
	}
	if err != nil {
		s.logger.Warn("a hook failed, so a write is refused", "board", e.Board, "by", e.Actor.Principal, "operation", e.Operation, "error", err)
		why = "what applies the rules of this node failed or took too long, so nothing was written: the node's log says why"
	}
	return refusal.Clip(strings.Join(strings.Fields(strings.ToValidUTF8(why, "")), " "), state.MaxText), nil
}

// editsFile tells whether a command changes a part of a file. A hook cannot judge that within a txn, because the resulting text
// is known only when the txn is applied.
func editsFile(one *boardpb.Command) bool {
	return one.GetFileStrReplace() != nil || one.GetFileInsert() != nil || one.GetFileAppend() != nil
}

// hookContext limits a hook to hookTime. A caller that leaves does not cancel a hook that has been asked.
func hookContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), hookTime)
}

// tellHook tells the hook what somebody is shown.
func (s *Service) tellHook(ctx context.Context, e *Exchange) {
	e.Texts = textsOf(nil, "", e.Message.ProtoReflect())
	ctx, cancel := hookContext(ctx)
	defer cancel()
	if err := s.Hooks.AfterRead(ctx, e); err != nil {
		s.logger.Error("a hook did not see what was read", "board", e.Board, "by", e.Actor.Principal, "operation", e.Operation, "error", err)
	}
}

// operationField is the field that is set in the oneof of a command or a query.
func operationField(m proto.Message) protoreflect.FieldDescriptor {
	r := m.ProtoReflect()
	return r.WhichOneof(r.Descriptor().Oneofs().Get(0))
}

func operationOf(m proto.Message) string { return string(operationField(m).Name()) }

// textsOf adds the texts of a message, in the order of its fields.
func textsOf(all []Text, at string, m protoreflect.Message) []Text {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		d := fields.Get(i)
		// Of an attachment, the hook sees only the name. A rule against secrets would mistake the attachment's hash for a secret.
		if !m.Has(d) || m.Descriptor().Name() == "Attachment" && d.Name() != "name" {
			continue
		}
		path := at + string(d.Name())
		if !d.IsList() {
			all = textOf(all, path, d, m.Get(d))
			continue
		}
		for j := range m.Get(d).List().Len() {
			all = textOf(all, path+"/"+strconv.Itoa(j), d, m.Get(d).List().Get(j))
		}
	}
	return all
}

func textOf(all []Text, at string, d protoreflect.FieldDescriptor, v protoreflect.Value) []Text {
	switch d.Kind() {
	case protoreflect.MessageKind:
		return textsOf(all, at+"/", v.Message())
	case protoreflect.StringKind:
		return append(all, Text{at, v.String()})
	case protoreflect.BytesKind:
		if d.Parent().Name() == "LogPiece" { // output may be binary, or cut within a character
			return append(all, Text{at, strings.ToValidUTF8(string(v.Bytes()), "\ufffd")})
		}
		if utf8.Valid(v.Bytes()) { // else it is a hash
			return append(all, Text{at, plain(v.Bytes())})
		}
	}
	return all
}

// plain decodes a JSON document as transport.Text describes, and returns any other value as it is.
func plain(value []byte) string {
	from := json.NewDecoder(bytes.NewReader(value))
	from.UseNumber()
	var document any
	if from.Decode(&document) != nil || from.More() {
		return string(value)
	}
	if text, is := document.(string); is {
		return text
	}
	var out bytes.Buffer
	to := json.NewEncoder(&out)
	to.SetEscapeHTML(false)
	if to.Encode(document) != nil {
		return string(value)
	}
	return strings.TrimSuffix(out.String(), "\n")
}
