package service

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	wirepb "raftboard/transport/pb"
)

func TestASearchWaitsForItsTurnAndTooManyAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(&member.Local{Self: &boardpb.Node{}}, nil, Hooks{}, limits.NewGate("calls", 1), nil, nil)
		request := &wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Find{Find: &wirepb.FindQuery{Text: "x"}}}
		for range cap(s.searchTurns) {
			s.searchTurns <- struct{}{}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if r := s.searchInTurn(ctx, nil, nil, request).Failure; r.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || ctx.Err() == nil {
			t.Errorf("without a turn: %v", r)
		}
		s.searches.Inside.Store(maxSearches)
		if r := s.Read(t.Context(), nil, request).Failure; r.GetMessage() != "this node already has 256 searches; that is its limit" {
			t.Errorf("past the limit: %v", r)
		}
	})
}
