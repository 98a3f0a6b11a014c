package attemptinfo

import (
	"strings"
	"testing"
	"unicode/utf8"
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
		var got ReasonTemplate
		if got.Fill(reason, "claims/paris"); got.String() != want {
			t.Errorf("%q became %q, want %q", reason, got.String(), want)
		}
	}
}

func TestAnIdOfDigitsAloneStaysInItsGroup(t *testing.T) {
	id := func(reason, key string) uint64 {
		var of ReasonTemplate
		of.Fill(reason, key)
		return of.ID()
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
		var one, other ReasonTemplate
		one.Fill(c.one, "claims/a")
		if other.Fill(c.other, "claims/b"); (one.ID() == other.ID()) != c.same {
			t.Errorf("got %q and %q", one.String(), other.String())
		}
	}
}

func FuzzATemplateIsOneLineOfText(f *testing.F) {
	f.Add("the command ended with 1: a | é-1.2\n0x", "claims/a-1")
	f.Fuzz(func(t *testing.T, reason, key string) {
		var got ReasonTemplate
		if got.Fill(reason, key); utf8.ValidString(reason) && utf8.ValidString(key) && !utf8.ValidString(got.String()) || strings.Contains(got.String(), "\n") {
			t.Errorf("%q", got.String())
		}
	})
}
