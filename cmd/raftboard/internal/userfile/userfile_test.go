package userfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/platform"
)

func writing(text string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}
}

func wantOnlyFile(t *testing.T, path, want string) {
	t.Helper()
	all, _ := os.ReadDir(filepath.Dir(path))
	if got, err := os.ReadFile(path); string(got) != want || len(all) != 1 {
		t.Errorf("the file holds %q (%v), want %q; the directory has %v", got, err, want, all)
	}
}

func TestCreateNeedsNoHardLinksAndReplacesNothing(t *testing.T) {
	for _, publish := range []func(string, string) error{platform.PublishNew, platform.ReserveAndRename} {
		path := filepath.Join(t.TempDir(), "file")
		if err := create(path, "", Content{Write: writing("ours")}, publish); err != nil {
			t.Fatal(err)
		}
		wantOnlyFile(t, path, "ours")

		path = filepath.Join(t.TempDir(), "file")
		meanwhile := func(io.Reader) error { return os.WriteFile(path, []byte("theirs"), 0o600) }
		if err := create(path, "", Content{Write: writing("ours"), Check: meanwhile}, publish); !strings.Contains(fmt.Sprint(err), "exists already") {
			t.Errorf("a name that was taken meanwhile: %v", err)
		}
		wantOnlyFile(t, path, "theirs")
	}
}

func TestAFailedCheckFailsEveryKindOfWrite(t *testing.T) {
	path, damaged := filepath.Join(t.TempDir(), "file"), errors.New("damaged")
	if err := Create(path, "", Content{Write: writing("old")}); err != nil {
		t.Fatal(err)
	}
	bad := Content{Write: writing("new"), Check: func(io.Reader) error { return damaged }}
	for i, err := range []error{Create(path+"2", "", bad), Replace(path, bad), Stream(io.Discard, bad)} {
		if !errors.Is(err, damaged) {
			t.Errorf("write %d: %v", i, err)
		}
	}
	wantOnlyFile(t, path, "old")
}

func TestAnInterruptionEndsTheWaitForStandardInput(t *testing.T) {
	silent, w := io.Pipe()
	defer func() { _ = w.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := NewReader(ctx, silent)
	if _, err := r.Bytes(Standard); err == nil || !r.Interrupted() {
		t.Errorf("error %v, interrupted %v", err, r.Interrupted())
	}
}

func TestDecode(t *testing.T) {
	for input, want := range map[string]string{
		`{"a":"\ud83d\ude80\/\u0000"}`:      "<🚀/\x00>",
		"\t{\"a\"\r\n:\t\"x\u0085\x7f\"}":   "<x\u0085\x7f>",
		"\ufeffa: x\r\n---\r\n":             "<x>",
		"\xfe\xff\x00a\x00:\x00 \x00\xe9":   "<é>",
		"{a: x,}":                           "<x>",
		"":                                  "is empty",
		"\ufeff# a: x\n---\n":               "is empty",
		"```yaml\na: x\n```":                "code fence in line 1",
		"a:\n\tb: x":                        "line 2 with spaces",
		"a:\u00a0x":                         "no-break space in line 1",
		"{\"a\": // why\n\"x\"}":            "line 1 has a comment",
		`{"a":"\ud83d"}`:                    "half of a surrogate pair",
		"null":                              "is empty",
		"a: x\n---\na: y":                   "line 2: a second document",
		"{\n\"b\": 1}":                      "line 2: field b not found",
		"{\"a\":\"x\",\n\"a\":\"y\"}":       "already defined",
		"{\n// why\n\"a\":\"x\"}":           "line 2 has a comment",
		"\na: caf\xe9":                      "not UTF-8, or has a NUL, at byte 7 (line 2)",
		strings.Repeat(" ", MaxBytes) + "a": "too_large",
	} {
		var into struct{ A string }
		err := NewReader(t.Context(), strings.NewReader(input)).Decode(Standard, "", &into)
		_, hint := exitcode.Explain(err)
		if got := fmt.Sprintf("<%s> %v; %s", into.A, err, hint); !strings.Contains(got, want) || want[0] == '<' && err != nil {
			t.Errorf("%.40q: got %q, want %q", input, got, want)
		}
	}
}

func TestOnlyProseGetsTheAdviceToSendText(t *testing.T) {
	for input, want := range map[string]string{
		"```json\n{\"a\":1}\n```":         "line 1 has a Markdown code fence",
		"\r\n```\r\n[1]\r\n```":           "line 2 has a Markdown code fence",
		"Here it is:\n```json\n{}\n```\n": "line 2 has a Markdown code fence",
		"{\n\"a\":1,\n}":                  "line 2 has a trailing comma",
		"Here it is:\n```\n{}\n```\n":     "line 2 has a Markdown code fence",
		"// note\n{}":                     "line 1 has a comment",
		"{\"a\":\"//\"\n/* note */}":      "line 2 has a comment",
		"[1,\nNaN]":                       "line 2 has NaN",
		`{"a":-Infinity}`:                 "Infinity",
		`{"a":None}`:                      "true, false or null",
		`{'a':1}`:                         "double quotes",
		"{}\n{}":                          "line 2 has a second value",
		`{"a":1`:                          "correct the JSON",
		`{file:x}`:                        "shell removed the quotes",
		`[a,b]`:                           "shell removed the quotes",
		"\"caf\xe9\"":                     "convert it to UTF-8",
		"":                                "it is empty",
		"plain words":                     "--text",
		"[draft] None of it":              "--text",
		"[1] is the source":               "--text",
		"# Title\nwords":                  "--text",
		"```sh\nls\n```":                  "--text",
	} {
		line, hint := exitcode.Explain(Value{Field: "value", Argument: true, TextFlag: true}.Check([]byte(input)))
		if got := line + "; " + hint; !strings.Contains(got, want) || want != "--text" && strings.Contains(got, "--text") {
			t.Errorf("%q: got %q, want %q", input, got, want)
		}
	}
}
