package advice_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

const (
	python     = wirepb.AdviceQuery_LANGUAGE_PYTHON
	typescript = wirepb.AdviceQuery_LANGUAGE_TYPESCRIPT
)

func settings() *boardpb.BoardSettings {
	const leased = boardpb.Mode_MODE_LEASED
	return &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
		{Pattern: "jobs/*", Mode: leased},
		{Pattern: "few/a*", Mode: leased, MaxAttempts: 2},
		{Pattern: "few/b*", Mode: leased, MaxAttempts: 7, LeaseMs: 600_000},
		{Pattern: "deploy", Mode: leased},
		{Pattern: "notes", Mode: boardpb.Mode_MODE_SHARED},
	}}
}

func TestWhatTheClaimsOfAWorkerSay(t *testing.T) {
	t.Parallel()
	type (
		ask   = wirepb.AdviceQuery
		start = wirepb.StartAdvice
	)
	for q, want := range map[*ask]*start{
		{Pattern: "jobs/*"}:                   {Pattern: "jobs/*", MaxAttempts: 3, TtlMs: 30_000},
		{Pattern: "jobs/"}:                    {Pattern: "jobs/**", MaxAttempts: 3, TtlMs: 30_000},
		{Pattern: "jobs"}:                     {Pattern: "jobs", MaxAttempts: 3, TtlMs: 30_000},
		{Pattern: "few/ax*"}:                  {Pattern: "few/ax*", MaxAttempts: 3, TtlMs: 30_000},
		{Pattern: "few/*x"}:                   {Pattern: "few/*x", MaxAttempts: 7},
		{Pattern: "few/b1"}:                   {Pattern: "few/b1", MaxAttempts: 7},
		{Pattern: "few", Language: python}:    {Pattern: "few/**", MaxAttempts: 7},
		{Pattern: "notes", Language: python}:  {Pattern: "notes/**", MaxAttempts: 3},
		{Pattern: "deploy", Language: python}: {Pattern: "deploy", MaxAttempts: 3},

		{Pattern: "few/*", MaxAttempts: new(uint32(1))}:                 {Pattern: "few/*", MaxAttempts: 1},
		{Pattern: "few/*", MaxAttempts: new(uint32(0))}:                 {Pattern: "few/*", MaxAttempts: boardpb.NoAttemptLimit},
		{Pattern: "few/*", MaxAttempts: new(uint32(0)), RetryForMs: 10}: {Pattern: "few/*"},
	} {
		if got := (advice.Worker{AdviceQuery: q}).Start(settings()).Start; !proto.Equal(got, want) {
			t.Errorf("%v: got %v, want %v", q, got, want)
		}
	}
}

func TestANamespaceThatCutsRetriesShortIsNamedInTheWorkersLanguage(t *testing.T) {
	t.Parallel()
	for language, want := range map[wirepb.AdviceQuery_Language]string{
		typescript: "cuts retryForMs short; to retry for the whole time, set it to 0: `raftboard board settings -b team 'few/a*:max_attempts=0'`",
		0:          "cuts retry_for_ms short; to retry for the whole time, set it to 0: PUT /settings",
	} {
		// The pauses of seven attempts add up to just this time.
		w := advice.Worker{Board: "team", AdviceQuery: &wirepb.AdviceQuery{Pattern: "**", RetryForMs: 63_000, Language: language}}
		if got := w.Start(settings()).Notices; len(got) != 1 || !strings.HasSuffix(got[0].Text, "after 1s of pauses, and so "+want) {
			t.Errorf("%v: %v", language, got)
		}
	}
}

func TestWhatFollowsAFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // its clock begins at midnight
		for _, c := range []struct {
			attempt             uint32
			retryForMs, pauseMs int64
			park, ofBatch       bool
			want                string
		}{
			{attempt: 1, want: "if attempts are left, it is tried again at once"},
			{attempt: 2, pauseMs: 2000, want: "if attempts are left, it is tried again in 2s, at 01:00:02"},
			{attempt: 3, pauseMs: 4000, want: "it is parked"},
			{attempt: 1, park: true, ofBatch: true, want: "they are parked"},
			{attempt: 1, retryForMs: 9000, want: "it is parked"},
			{attempt: 3, retryForMs: 9000, pauseMs: 4000,
				want: "it is tried again in 4s, at 01:00:04; to end the wait, run `raftboard retry jobs/a --status delayed`"},
			{attempt: 1, retryForMs: 9000, pauseMs: 1000, ofBatch: true,
				want: "each is tried again alone in 1s, at 01:00:01; to end the wait, run `raftboard retry 'jobs/*' --status delayed`"},
		} {
			w := advice.Worker{Board: "default", AdviceQuery: &wirepb.AdviceQuery{Pattern: "jobs/*", Language: python, UtcOffsetS: new(int32(3600)),
				MaxAttempts: new(uint32(3)), RetryForMs: c.retryForMs}}
			if got := w.Outlook(c.attempt, &boardpb.Fail{Key: "jobs/a", Park: c.park}, &boardpb.Result{RetryAfterMs: c.pauseMs}, c.ofBatch); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		}
	})
}
