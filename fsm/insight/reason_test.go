package insight

import (
	"strings"
	"testing"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestAReasonKeepsWhatTellsFailuresApart(t *testing.T) {
	for reason, want := range map[string]string{
		"timeout after 30.5s on claims/paris (paris), not parish":                  "timeout after <n> on <key> (<key>), not parish",
		"row 404 is bad at 2026-01-02T10:11:12Z":                                   "row <n> is bad at <n>:<n>:<n>",
		"HTTP 429, retry in 17 s":                                                  "HTTP 429, retry in <n> s",
		"HTTP/1.1 503":                                                             "HTTP/<n> 503",
		"openai.RateLimitError: Error code: 429 - req_8fKq2LmZx0Pw":                "openai.RateLimitError: Error code: 429 - <id>",
		"500 Server Error for url: http://10.0.0.7:8080/p17":                       "500 Server Error for url: http://<n>:<n>/p<n>",
		"status_code=404 for 3f2b8c1e-0a4d-4e5f-9b6a-7c8d9e0f1a2b at 0xc000123456": "status_code=404 for <id> at <id>",
		"exit status 137":                                                          "exit status 137",
		"a batch with 12 rows":                                                     "a batch with <n> rows",
		"got 512 bytes":                                                            "got <n> bytes",
		"第17行\x01失败":                                                               "第<n>行 失败",

		"Traceback (most recent call last):\n  File \"a.py\", line 3\n    f()\nKeyError: 'row7'\n":        "KeyError: 'row<n>'",
		"the command ended with 2: …line 3, in f | g(x) | S3UploadError: 12 parts":                        "the command ended with 2: S3UploadError: <n> parts",
		"the command ended with 1: throw e | TypeError: x is null | at f (a.js:1:2) | Node.js v22.1.0":    "the command ended with 1: TypeError: x is null",
		"panic: index out of range [5]\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:12 +0x1d":   "panic: index out of range [<n>]",
		"the command ended with 7: connecting | curl: (7) Failed to connect to localhost port 80 in 3 ms": "the command ended with 7: curl: (<n>) Failed to connect to localhost port <n> in <n> ms",
	} {
		var got template
		if got.fill(reason, "claims/paris"); got.String() != want {
			t.Errorf("%q became %q, want %q", reason, got.String(), want)
		}
	}
}

func TestAnIdOfDigitsAloneStaysInItsGroup(t *testing.T) {
	id := func(reason, key string) uint64 {
		var of template
		of.fill(reason, key)
		return of.id()
	}
	if id("job 9f3a11c2 on lima failed", "claims/lima") != id("job 90311102 on 7 failed", "claims/7") {
		t.Error("they are in two groups")
	}
	if id("HTTP 429", "claims/429") != id("HTTP 429", "claims/1") || id("HTTP 429", "claims/1") == id("HTTP 500", "claims/1") {
		t.Error("the status does not decide the group")
	}
}

func TestTheReasonsOfOneOutageMakeOneGroup(t *testing.T) {
	for _, c := range []struct {
		one, other string
		same       bool
	}{
		{"HTTP 503, retry after Thu, 31 Dec 2026 23:59:00 GMT", "HTTP 503, retry after Fri, 01 Jan 2027 00:04:00 GMT", true},
		{"Thu Dec 31 11:59:00 PM UTC 2026: HTTP 503", "Fri Jan  1 12:04:00 AM UTC 2027: HTTP 503", true},
		{"HTTP 503 (req_8fKq2LmZx0Pw)", "HTTP 503 (req_hfKqzLmZxaPw)", true},
		{"HTTP 503, cf-ray: a81f2c3d4e5f6a7b-FRA", "HTTP 503, cf-ray: b9ff0c1d22aa6e01-IAD", true},
		{`{"code":503,"requestId":"Kq2LmZx0"}`, `{"code":503,"requestId":"pWzRtyUa"}`, true},
		{"the id contains a slash", "the id requires a slash", false},
		{"no data for May", "no data for Sun", false},
	} {
		var one, other template
		one.fill(c.one, "claims/a")
		if other.fill(c.other, "claims/b"); (one.id() == other.id()) != c.same {
			t.Errorf("got %q and %q", one.String(), other.String())
		}
	}
}

func FuzzATemplateIsOneLineOfText(f *testing.F) {
	f.Add("the command ended with 1: a | é-1.2\n0x", "claims/a-1")
	f.Fuzz(func(t *testing.T, reason, key string) {
		var got template
		if got.fill(reason, key); utf8.ValidString(reason) && utf8.ValidString(key) && !utf8.ValidString(got.String()) || strings.Contains(got.String(), "\n") {
			t.Errorf("%q", got.String())
		}
	})
}

func TestAPreviewEndsBetweenLetters(t *testing.T) {
	long := `"` + strings.Repeat(`\u00e9`, 500) + `"`
	for value, want := range map[string]Preview{
		`"caf\u00e9 \ud83d\ude00 \\u00e9 \u0007"`: {Text: `"café 😀 \\u00e9 \u0007"`, Bytes: 39},
		long: {Text: `"` + strings.Repeat("é", 119), Bytes: 3002, Truncated: true},
	} {
		if got := ValuePreview([]byte(value)); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if got := endOf(strings.Repeat("é", 200) + "!"); got.Text != strings.Repeat("é", 119)+"!" || !got.Truncated {
		t.Errorf("got %+v", got)
	}
}

func TestARateKeepsEachGrantBackUntilItsPlaceIsFree(t *testing.T) {
	rule := &boardpb.QueueRule{Rate: &boardpb.Rate{Count: 4, PerMs: 1000}, Grants: []*boardpb.Grants{{TMs: 100, Count: 2}, {TMs: 400, Count: 1}}}
	for i, want := range []float64{0, 600, 600, 900, 1000, 1600, 1600, 1900, 2000} {
		if got := timeOfGrant(rule, uint64(i+1), 500); got != want {
			t.Errorf("grant %d comes in %v ms, want %v", i+1, got, want)
		}
	}
}

func TestABudgetWithAWindowStartsAsManyJobsInEachAsItPaysFor(t *testing.T) {
	spent := &boardpb.Spending{Budget: &boardpb.QueueBudget{Limit: new(10.0), PerMs: 1000}, Spent: []*boardpb.Spent{{TMs: 100, Units: 10}}, EndedCost: 10, Ended: 2}
	rule := state.RuleState{QueueRule: &boardpb.QueueRule{Budgets: []*boardpb.Spending{spent}}}
	for i, want := range []float64{600, 600, 1600, 1600, 2600} {
		if got, _ := timeOfStart(rule, uint64(i+1), 500); got != want {
			t.Errorf("grant %d comes in %v ms, want %v", i+1, got, want)
		}
	}
}
