//go:build medium || long

package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// reading is what a reader has of an item when it ends.
type reading struct {
	texts                map[string]string // by step; a value that is no string stands as its JSON
	pieces, resets, gaps int
}

// follow starts a reader, and returns a function that waits for its end.
func (b *jobBoard) follow(key string) func() reading {
	r, done := reading{texts: map[string]string{}}, make(chan struct{})
	go func() {
		defer close(done)
		for event, err := range b.Follow(b.t.Context(), key, client.RunOptions{}) {
			if err != nil {
				b.t.Errorf("following %s: %v", key, err)
			}
			switch event.GetKind() {
			case wirepb.FollowEvent_KIND_PIECE:
				text := string(event.Value)
				_ = json.Unmarshal(event.Value, &text)
				r.texts[event.Step] += text
				r.pieces++
			case wirepb.FollowEvent_KIND_RESET:
				delete(r.texts, event.Step)
				r.resets++
			case wirepb.FollowEvent_KIND_GAP:
				r.gaps++
			}
		}
	}()
	return func() reading { <-done; return r }
}

func (r reading) want(t *testing.T, texts map[string]string) {
	t.Helper()
	if !maps.Equal(r.texts, texts) || r.gaps > 0 {
		t.Errorf("the reader has %.300q and %d gaps, want %.300q", r.texts, r.gaps, texts)
	}
}

func emitText(t *testing.T, ctx context.Context, l *client.Lease, text string) {
	t.Helper()
	value, _ := json.Marshal(text)
	if err := l.Emit(ctx, value); err != nil {
		t.Errorf("emit: %v", err)
	}
}

func TestAReaderEndsWithThePiecesOfTheTriesThatCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		reader, tries := b.follow("jobs/a"), 0
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			// The steps emit with the job's context, as the function of typed.Step does.
			draft := func(context.Context) ([]byte, error) {
				tries++
				var helper sync.WaitGroup
				helper.Go(func() { emitText(t, ctx, l, fmt.Sprint("try ", tries)) })
				helper.Wait()
				if _, err := l.Step(ctx, "inner", func(context.Context) ([]byte, error) { return nil, l.Emit(ctx, []byte(`{"a":1}`)) }); err != nil || tries > 1 {
					return nil, err
				}
				return nil, errors.New("the model broke off")
			}
			if _, err := l.Step(ctx, "draft", draft); err != nil {
				return client.Done{}, err
			}
			for try := range 2 {
				_, _ = l.Step(ctx, "again", func(context.Context) ([]byte, error) {
					emitText(t, ctx, l, fmt.Sprint("again ", try))
					time.Sleep(time.Second)
					return nil, []error{errors.New("once more"), nil}[try]
				})
			}
			_, _ = l.Step(ctx, "given up", func(context.Context) ([]byte, error) {
				emitText(t, ctx, l, "half")
				time.Sleep(time.Second)
				return nil, errors.New("the job does without it")
			})
			emitText(t, ctx, l, "outside")
			return client.Done{}, nil
		}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
		reader().want(t, map[string]string{"draft": "try 2", "inner": `{"a":1}`, "again": "again 1", "": "outside"})
	})
}

func TestAGoroutineThatOutlivesItsFailedStepLeavesAGapAndNoText(t *testing.T) {
	t.Parallel()
	for _, givesContext := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
			b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				pool := make(chan func())
				defer close(pool)
				inPool := func(ctx context.Context, text string) {
					pool <- func() { emitText(t, ctx, l, text) }
					pool <- func() {}
				}
				stale := ctx
				_, _ = l.Step(ctx, "draft", func(own context.Context) ([]byte, error) {
					if givesContext {
						stale = own
					}
					go func() {
						for task := range pool {
							task()
						}
					}()
					return nil, errors.New("the model broke off")
				})
				inPool(stale, "between")
				_, err := l.Step(ctx, "draft", func(own context.Context) ([]byte, error) {
					inPool(own, "right")
					inPool(stale, "late")
					return nil, nil
				})
				return client.Done{}, err
			}, "jobs/a 1 done"), nil)
			if r := b.follow("jobs/a")(); !maps.Equal(r.texts, map[string]string{"draft": "right"}) || r.gaps != 2 {
				t.Errorf("the reader has %+v", r)
			}
		})
	}
}

func TestOverlappingCallsOfOneNameLeaveAGapAndNoText(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			var calls sync.WaitGroup
			for i, name := range []string{"draft", "draft", "quiet", "quiet"} {
				calls.Go(func() {
					time.Sleep(time.Duration(i) * time.Second)
					_, _ = l.Step(ctx, name, func(ctx context.Context) ([]byte, error) {
						if name == "draft" {
							emitText(t, ctx, l, "mixed")
						}
						time.Sleep(5 * time.Second)
						return nil, nil
					})
				})
			}
			calls.Wait()
			return client.Done{}, nil
		}, "jobs/a 1 done"), nil)
		if r := b.follow("jobs/a")(); len(r.texts) > 0 || r.gaps != 1 {
			t.Errorf("the reader has %+v", r)
		}
	})
}

func TestAStepThatLosesARaceOrIsRefusedLeavesNoPieces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			go func() {
				_, _ = l.Step(ctx, "slow", func(ctx context.Context) ([]byte, error) {
					emitText(t, ctx, l, "half")
					<-ctx.Done()
					return nil, ctx.Err()
				})
			}()
			_, _ = l.Step(ctx, "refused", func(ctx context.Context) ([]byte, error) { return []byte("no JSON"), l.Emit(ctx, []byte("1")) })
			_, err := l.Step(ctx, "quick", func(ctx context.Context) ([]byte, error) {
				time.Sleep(time.Second)
				return nil, l.Emit(ctx, []byte(`"whole"`))
			})
			return client.Done{}, err
		}, "jobs/a 1 done"), nil)
		b.follow("jobs/a")().want(t, map[string]string{"quick": "whole"})
	})
}

func TestAStepAndAWaitComeBehindTheirPieces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		seen := func(want string) bool {
			for events, err := range b.FollowPages(t.Context(), "jobs/a", client.RunOptions{}) {
				mustWork(t, err)
				return strings.Contains(fmt.Sprint(events), want)
			}
			return false
		}
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			_, err := l.Step(ctx, "draft", func(ctx context.Context) ([]byte, error) { return nil, l.Emit(ctx, []byte(`"drafted"`)) })
			if err != nil || !seen("drafted") {
				t.Errorf("the step was stored before its piece: %v", err)
			}
			emitText(t, ctx, l, "resting")
			if err = l.Sleep(ctx, "rest", time.Minute); err != nil && !seen("resting") {
				t.Error("the job was suspended before its piece")
			}
			return client.Done{}, err
		}, "jobs/a 1 done", "jobs/a 1 waiting"), nil)
	})
}

func TestManyJobsEmitEachPieceOnceThroughTheLossOfTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const jobs, words = 20, 300
		b := newJobBoard(t, 3, jobSettings(0, 0))
		var attempts []string
		var readers []func() reading
		for i := range jobs {
			key := fmt.Sprintf("jobs/%02d", i)
			b.enqueue(&boardpb.Item{Key: key})
			attempts, readers = append(attempts, key+" 1 done"), append(readers, b.follow(key))
		}
		text := ""
		for n := range words {
			text += fmt.Sprint(n, `"é\ `)
		}
		time.AfterFunc(time.Second, func() { b.cluster.Kill(b.cluster.Leader()) })
		b.wantError(b.work(client.WorkOptions{Concurrency: jobs, UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			for word := range strings.SplitAfterSeq(text, " ") {
				emitText(t, ctx, l, word)
				time.Sleep(5 * time.Millisecond)
			}
			return client.Done{}, nil
		}, attempts...), nil)
		for _, reader := range readers {
			r := reader()
			r.want(t, map[string]string{"": text})
			if r.pieces > words/4 {
				t.Errorf("%d words came as %d pieces", words, r.pieces)
			}
		}
	})
}

func TestEmitWaitsOnceMuchIsUnsentAndDropsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const parts = 100
		b, part := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), strings.Repeat("x", 60_000)
		var emitted atomic.Int64
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true, Duration: time.Minute}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			b.cluster.Kill(0)
			time.AfterFunc(10*time.Second, func() {
				if n := emitted.Load(); n < 60 || n > 75 {
					t.Errorf("%d parts were taken during the outage", n)
				}
				b.cluster.Restart(0)
			})
			for range parts {
				emitText(t, ctx, l, part)
				emitted.Add(1)
			}
			for range 3000 { // more than one Emit holds
				mustWork(t, l.Emit(ctx, []byte("1")))
			}
			return client.Done{}, nil
		}, "jobs/a 1 done"), nil)
		b.follow("jobs/a")().want(t, map[string]string{"": strings.Repeat(part, parts) + strings.Repeat("1", 3000)})
	})
}

func TestARefusedPieceFailsACallAndNotTheResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 32<<10), "jobs/a")
		warnings := 0
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true, OnError: counting(&warnings, "readers miss output")}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			mustBe(t, l.Emit(ctx, []byte("hello")), client.ErrBadEncoding)
			mustBe(t, l.Emit(ctx, nil), client.ErrBadEncoding)
			mustBe(t, l.Emit(ctx, fmt.Appendf(nil, "%q", strings.Repeat("x", boardpb.MaxPieceBytes))), client.ErrTooLarge)
			_, err := l.Step(ctx, "large", func(ctx context.Context) ([]byte, error) {
				emitText(t, ctx, l, strings.Repeat("x", 60_000))
				return nil, nil
			})
			mustBe(t, l.Emit(ctx, []byte("1")), client.ErrLimitBoardBytes)
			emitText(t, ctx, l, "small")
			return client.Done{}, err
		}, "jobs/a 1 done"), nil)
		if r := b.follow("jobs/a")(); r.gaps != 1 || r.texts[""] != "small" || warnings != 1 {
			t.Errorf("the reader has %+v, after %d warnings", r, warnings)
		}
	})
}

func TestPiecesHoldNoResultUpAtTheLimitOfIdempotencyKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		useUpKeys(t, b.Board)
		res, err := b.As("producer").Set(t.Context(), "jobs/a", []byte("1"), client.SetOptions{})
		ok(t, "post", res, err)
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			err := b.AttachLoop(l.Loop().ID()).Emit(ctx, l.For(), []byte(`"attached, "`))
			emitText(t, ctx, l, "held")
			return client.Done{}, err
		}, "jobs/a 1 done"), nil)
		b.follow("jobs/a")().want(t, map[string]string{"": "attached, held"})
	})
}

func TestAPieceThatIsLostAtTheLimitOfIdempotencyKeysLeavesAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		l := b.claimByHand("jobs/a")
		piece := &boardpb.Emit{Key: l.Key(), Generation: l.Generation(), Pieces: []*boardpb.Piece{{Step: "draft", Value: []byte("1")}}}
		b.loseAnswersFor(3 * time.Second)
		res := b.WithoutKeyIfNoneIsLeft(t.Context(), &boardpb.Command{Loop: l.Loop().ID(), Op: &boardpb.Command_Emit{Emit: piece}},
			&boardpb.Result{Code: boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS})
		_, err := l.CompleteWith(t.Context(), client.Done{})
		mustWork(t, err)
		if r := b.follow("jobs/a")(); res.Code != boardpb.Code_CODE_UNAVAILABLE || r.gaps != 1 || r.pieces > 1 {
			t.Errorf("the job is told %v, and the reader has %+v", res, r)
		}
	})
}

func TestAValueThatTheBoardWouldRefuseCostsNoOtherPiece(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		deepest := strings.Repeat("[", state.MaxDepth) + `"["` + strings.Repeat("]", state.MaxDepth)
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			emitText(t, ctx, l, "before ")
			for _, value := range []string{`{"a":1,"a":2}`, `"\ud83d"`, "[" + deepest + "]"} {
				if l.Emit(ctx, []byte(value)) == nil {
					t.Errorf("%.20s was taken", value)
				}
			}
			return client.Done{}, l.Emit(ctx, []byte(deepest))
		}, "jobs/a 1 done"), nil)
		b.follow("jobs/a")().want(t, map[string]string{"": "before " + deepest})
	})
}
