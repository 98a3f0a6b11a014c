package service

import (
	"context"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// earlierPieceBytes is how much of a step's earlier text a hook sees again, so that it finds a secret which two emits share.
const earlierPieceBytes = 1 << 10

// askHookAboutPieces is askHook for an emit. A model's text comes in pieces of a few letters, so the hook also gets the text of
// each step as a reader would join it.
func (s *Service) askHookAboutPieces(ctx context.Context, e *Exchange, o *boardpb.Emit) (_ *boardpb.Hooked, busy *boardpb.Result) {
	var b *state.Board
	if n := s.member.Node.Load(); n != nil {
		b = n.View().Board(e.Board)
	}
	e.Texts = append(e.Texts, joinedTexts(b, o)...)
	h := new(boardpb.Hooked)
	if h.Rejected, busy = s.verdictOn(ctx, e); h.Rejected == "" {
		return h, busy
	}
	// The board stores a gap under the name of each step, which must not smuggle in what the hook has rejected.
	names := &boardpb.Emit{Key: o.Key, Generation: o.Generation}
	for _, p := range o.Pieces {
		names.Pieces = append(names.Pieces, &boardpb.Piece{Step: p.Step, Resets: true})
	}
	ofNames := *e
	ofNames.Message, ofNames.Texts = names, textsOf(nil, "", names.ProtoReflect())
	rejected, busy := s.verdictOn(ctx, &ofNames)
	h.AllowsStepNames = rejected == ""
	return h, busy
}

// joinedTexts has a text for each step of an emit: the end of what the board has of that step, and the new pieces. b may be nil.
func joinedTexts(b *state.Board, o *boardpb.Emit) (texts []Text) {
	var steps []string
	joined := map[string][]byte{}
	for _, p := range o.Pieces {
		text, isKnown := joined[p.Step]
		if !isKnown {
			steps, text = append(steps, p.Step), earlierText(b, o.Key, p.Step)
		}
		// A reset leaves the text, because a reader may have seen it.
		joined[p.Step] = append(text, plain(p.Value)...)
	}
	for i, step := range steps {
		texts = append(texts, Text{"joined/" + strconv.Itoa(i), strings.ToValidUTF8(string(joined[step]), "")})
	}
	return texts
}

func earlierText(b *state.Board, key, step string) (text []byte) {
	if b == nil || !b.Lease(key).GetPosted() {
		return nil
	}
	b.NewestPieces(b.Lease(key), step, func(p state.Piece) { text = append(text, plain(p.Value)...) })
	return text[max(0, len(text)-earlierPieceBytes):]
}
