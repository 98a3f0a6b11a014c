package client_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func TestALaterTryDoesNotDenyOneThatMayHaveCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		proposed, message := perhaps, "after it was proposed"
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
			defer func() { proposed, message = no, "before it was proposed" }()
			return c.applied(&boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: proposed, Message: message})
		})
		_, err := s.client(client.Config{}, "n1:1").Board("default").Set(t.Context(), "draft", []byte(`1`), client.SetOptions{})
		if !errors.Is(err, client.ErrUnknown) || !strings.Contains(err.Error(), "outcome is unknown") || strings.Contains(err.Error(), "before it was") {
			t.Errorf("got %v", err)
		}
	})
}

func TestAnOperationInStepsIsNotDoneOnlyIfNoStepWas(t *testing.T) {
	operations := map[string]func(*testing.T, *client.Board, bool) error{
		"cancel": func(t *testing.T, b *client.Board, dry bool) error {
			_, err := b.Cancel(t.Context(), client.Selection{Pattern: "claims/*", DryRun: dry}, client.CancelOptions{})
			return err
		},
		"purge": func(t *testing.T, b *client.Board, dry bool) error {
			_, err := b.Purge(t.Context(), "claims/*", client.PurgeOptions{DryRun: dry})
			return err
		},
	}
	for name, operation := range operations {
		for _, test := range []struct {
			steps int
			dry   bool
			want  error
		}{{0, false, client.ErrNotDone}, {1, true, client.ErrNotDone}, {1, false, client.ErrUnknown}} {
			synctest.Test(t, func(t *testing.T) {
				s, left := newStage(t, "n1:1"), test.steps
				s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
					if c.cmd.GetCancelItems() == nil && c.cmd.GetPurge() == nil {
						return c.routine()
					}
					if left--; left < 0 {
						return unavailable(c, no)
					}
					return c.applied(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: "claims/next"})
				})
				if err := operation(t, s.client(client.Config{}, "n1:1").Board("default"), test.dry); !errors.Is(err, test.want) {
					t.Errorf("%s with %+v: %v", name, test, err)
				}
			})
		}
	}
}
