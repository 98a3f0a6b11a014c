package boardtest_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

// A test runs its job on a real board.
func ExampleNew() {
	inTest(func(t testing.TB) { // func TestShout(t *testing.T) {
		ctx, board := t.Context(), boardtest.New(t)
		shout := func(_ context.Context, job *typed.Job[string]) (string, error) {
			return strings.ToUpper(job.Input), nil
		}

		if err := typed.Post(ctx, board, "claims/a", "apple"); err != nil {
			t.Fatal(err)
		}
		if err := typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, shout); err != nil {
			t.Fatal(err)
		}
		result, err := typed.WaitForResult[string](ctx, board, "claims/a")
		fmt.Println(result.Value, err)
	})
	// Output: APPLE <nil>
}

// A test takes a job through a question and a sleep of a day.
func ExampleJobs() {
	inTest(func(t testing.TB) { // func TestPublish(t *testing.T) {
		ctx, board := t.Context(), boardtest.New(t, boardtest.AnyKey)
		publish := func(ctx context.Context, job *typed.Job[string]) (bool, error) {
			question, err := typed.Ask(ctx, board, "approvals", "ann", "publish "+job.Input+"?")
			if err != nil {
				return false, err
			}
			answers, err := typed.WaitFor[bool](ctx, job, "approval", []string{question}, typed.WaitOptions{})
			if err != nil {
				return false, err
			}
			return answers.Results[question], typed.Sleep(ctx, job, "embargo", 24*time.Hour)
		}

		jobs := boardtest.NewJobs(t, board)
		boardtest.AddWorker(jobs, typed.WorkOptions{Pattern: "reports/*"}, publish)
		if err := typed.Post(ctx, board, "reports/a", "Raft"); err != nil {
			t.Fatal(err)
		}
		question := jobs.Run()[0]
		fmt.Println(question.Assignee, string(question.Input))
		jobs.Answer(question, true)
		jobs.Run()
		jobs.Wake("reports/a")
		jobs.Run()
		result, err := typed.WaitForResult[bool](ctx, board, "reports/a")
		fmt.Println(result.Value, err)
	})
	// Output:
	// ann "publish Raft?"
	// true <nil>
}

// Two agents use one board under their own names.
func ExampleEndpoint() {
	inTest(func(t testing.TB) { // func TestTeam(t *testing.T) {
		endpoint := boardtest.Endpoint(t)
		for _, name := range []string{"ann", "bob"} {
			board, err := typed.Dial(client.Config{Endpoints: []string{endpoint}, As: name}, "default")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = board.Close() })
			ref, err := typed.Append(t.Context(), board, "facts/team", name+" is here")
			fmt.Println(ref, err)
		}
	})
	// Output:
	// facts/team@1 <nil>
	// facts/team@2 <nil>
}

// inTest runs the body of a test inside an example, to which go test gives no testing.T.
func inTest(body func(testing.TB)) {
	t := &exampleT{}
	body(t)
	for _, cleanUp := range slices.Backward(t.cleanUps) {
		cleanUp()
	}
}

// exampleT has the methods of testing.TB that the examples reach. Any other one panics.
type exampleT struct {
	testing.TB
	cleanUps []func()
}

func (t *exampleT) Helper()                           {}
func (t *exampleT) Context() context.Context          { return context.Background() }
func (t *exampleT) Cleanup(fn func())                 { t.cleanUps = append(t.cleanUps, fn) }
func (t *exampleT) Error(args ...any)                 { log.Fatal(args...) }
func (t *exampleT) Fatal(args ...any)                 { log.Fatal(args...) }
func (t *exampleT) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }

func (t *exampleT) TempDir() string {
	dir, err := os.MkdirTemp("", "raftboard-example-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
