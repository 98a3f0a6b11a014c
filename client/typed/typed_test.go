package typed_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
	boardpb "raftboard/fsm/pb"
)

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

type draft struct {
	Text   string
	hidden int
}

func TestAJobResumesAndTheNextOneGetsItsResult(t *testing.T) {
	t.Parallel()
	ctx, board, paid := t.Context(), boardtest.New(t), 0
	items := []typed.Item[string]{{Key: "claims/b", Input: "b", Needs: []string{"claims/a"}}, {Key: "claims/a", Input: "a"}}
	wantError(t, typed.PostAll(ctx, board, items), nil)
	wantError(t, typed.Post(ctx, board, "claims/a", "a"), nil)
	wantError(t, typed.Post(ctx, board, "claims/a", "other"), client.ErrExists)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, RetryAfter: time.Millisecond}
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (draft, error) {
		d, err := typed.Step(ctx, job, "write", func() (draft, error) { paid++; return draft{Text: job.Input}, nil })
		if job.Attempt == 1 {
			return d, errors.New("it crashed")
		}
		for _, key := range job.Needs {
			for before, err := range typed.Results[draft](ctx, board, key) {
				if err != nil {
					return d, err
				}
				d.Text += before.Value.Text
			}
		}
		return d, err
	}), nil)
	if got, err := typed.Get[draft](ctx, board, "claims/b"); got.Value.Text != "ba" || paid != 2 {
		t.Errorf("got %v, %v after %d steps", got, err, paid)
	}
	unfit := 0
	for _, err := range typed.Results[int](ctx, board, "claims/*") {
		unfit += strings.Count(err.Error(), "does not fit the type int")
	}
	if unfit != 2 {
		t.Errorf("%d results of another type came with an error", unfit)
	}
}

func TestItemsAreParkedWhenAnotherAttemptIsUseless(t *testing.T) {
	t.Parallel()
	ctx, board, parked := t.Context(), boardtest.New(t), map[string]uint32{}
	wantError(t, typed.PostAll(ctx, board, []typed.Item[any]{{Key: "claims/unfit", Input: "x"}, {Key: "claims/fails", Input: 1}}), nil)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, RetryAfter: time.Millisecond, OnItem: func(a client.Attempt) { parked[a.Key] = a.Number }}
	err := typed.Work(ctx, board, opts, func(context.Context, *typed.Job[int]) (int, error) { return 0, errors.New("no") })
	if _, stuck := errors.AsType[*client.StuckError](err); !stuck || parked["claims/unfit"] != 1 || parked["claims/fails"] != 3 {
		t.Errorf("the last attempts are %v, and the error is %v", parked, err)
	}
}

func TestAJobHasItsFiles(t *testing.T) {
	t.Parallel()
	ctx, board, dir := t.Context(), boardtest.New(t), t.TempDir()
	wantError(t, os.WriteFile(filepath.Join(dir, "a.txt"), []byte("apple"), 0o600), nil)
	files, err := board.Client().UploadDir(ctx, dir, client.TransferOptions{})
	wantError(t, err, nil)
	_, err = board.Client().PostAll(ctx, []*boardpb.Item{{Key: "claims/a", Value: []byte("1"), Attachments: files}}, client.PostAllOptions{})
	wantError(t, err, nil)
	wantError(t, typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, func(_ context.Context, job *typed.Job[int]) ([]byte, error) {
		dir = job.Dir
		return os.ReadFile(filepath.Join(dir, "a.txt"))
	}), nil)
	_, err = os.Stat(dir)
	wantError(t, err, os.ErrNotExist)
}

func TestMutateLosesNothingOfOthers(t *testing.T) {
	t.Parallel()
	ctx, board, calls := t.Context(), boardtest.New(t), 0
	count := func(m map[string]int) (map[string]int, error) { return map[string]int{"n": m["n"] + 1}, nil }
	_, err := typed.MutateOrCreate(ctx, board, "draft", nil, func(map[string]int) (map[string]int, error) {
		calls++
		_, err := typed.MutateOrCreate(ctx, board, "draft", nil, count)
		return nil, err
	})
	wantError(t, err, client.ErrConflict)
	if _, err := typed.Mutate(ctx, board, "draft", func(d draft) (draft, error) { return d, nil }); err == nil {
		t.Error("a type without the field n was stored")
	}
	if got, err := typed.Mutate(ctx, board, "draft", count); got["n"] != 5 || calls != 4 {
		t.Errorf("got %v, %v after %d calls", got, err, calls)
	}
}

func TestAnInvalidatedFindingComesWithAWarning(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	ref, err := typed.Append(ctx, board, "findings/db", "the pool deadlocks")
	wantError(t, err, nil)
	_, err = typed.Append(ctx, board, "findings/db", "so cap it", ref)
	wantError(t, err, nil)
	_, err = board.Client().Invalidate(ctx, ref, "it was the network")
	wantError(t, err, nil)
	if hits, err := typed.Search(ctx, board, "deadlock", typed.SearchOptions{}); len(hits) != 1 || hits[0].Ref != ref || hits[0].Warning == "" {
		t.Errorf("got %v, %v", hits, err)
	}
	for name, want := range map[string]string{ref: "the pool deadlocks", "findings/db": "so cap it"} {
		if got, err := typed.Get[string](ctx, board, name); got.Value != want || !strings.Contains(got.Warning, "invalidated") {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	_, err = typed.Get[string](ctx, board, "findings/db@3")
	wantError(t, err, client.ErrNotFound)
}

func TestConnectFollowsTheVariablesAndDoesNotGuess(t *testing.T) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "RAFTBOARD_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("RAFTBOARD_CONFIG_DIR", t.TempDir())
	for _, name := range []string{"RAFTBOARD_PROFILE", "RAFTBOARD_LOGIN", "RAFTBOARD_URL", "RAFTBOARD_CACERT"} {
		t.Setenv(name, "wrong")
		if _, err := typed.Connect(t.Context()); err == nil {
			t.Errorf("%s was ignored", name)
		}
		t.Setenv(name, "")
	}
	t.Setenv("RAFTBOARD_ENDPOINTS", boardtest.Endpoint(t))
	t.Setenv("RAFTBOARD_AS", "ann")
	board, err := typed.Connect(t.Context())
	wantError(t, err, nil)
	ref, _ := typed.Append(t.Context(), board, "findings/a", 1)
	if got, err := typed.Get[int](t.Context(), board, ref); got.Author != "ann" {
		t.Errorf("got %v, %v", got, err)
	}
	wantError(t, board.Close(), nil)
	t.Setenv("RAFTBOARD_PROFILE", "work")
	t.Setenv("RAFTBOARD_TOKEN", "rbt_of_another_cluster")
	if _, err := typed.Connect(t.Context()); err == nil || !strings.Contains(err.Error(), "unset them") {
		t.Errorf("a login with another token: %v", err)
	}
}
