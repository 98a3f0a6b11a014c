//go:build medium || long

package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/testing/needs"
)

// printedText favours what is JSON, or nearly so, and the characters that readers like to trim.
func printedText(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	edge := func() string {
		return pick("", "", "", "\n", "\n", "\r\n", "\n\n", " ", "\r", "\t", "\ufeff", "\u00a0")
	}
	letters := ""
	for range random.IntN(6) {
		letters += pick("a", "é", " ", `\`, `"`, "{", "😀", string(random.Int32N(0x3000)))
	}
	number := pick("", "-") + fmt.Sprint(random.Uint64()>>random.IntN(64)) + pick("", "", ".5", ".10", ".0") + pick("", "", "e2", "e56")
	sample := pick("", "42", "3.10", "null", "true", `{"v": 3.10}`, "[1,\n2]", "a\r\nb", "\x1b[1m<&>\u2028", "caf\xe9")
	return edge() + pick(letters, `"`+letters+`"`, number, sample) + edge()
}

// "results --text" prints what the job has printed, with a final newline if that had none. Or else the item is parked, and then --text
// stores any text without another run. Only the space around an object or an array is no part of it.
func TestWhatAJobPrintsIsReadBackOrRefused(t *testing.T) {
	needs.Unix(t, "the job is cat")
	const cases = 120
	_, addr := launchNode(t)
	dir := t.TempDir()
	run := func(args ...string) (string, int) {
		stdout, _, status := raftboard(t, dir, []string{"RAFTBOARD_ENDPOINTS=" + addr, "TMPDIR=" + dir}, args...)
		return stdout, status
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	texts, names := map[string]string{}, ""
	for seed := range cases {
		name := fmt.Sprint("text", seed)
		texts[name] = printedText(rand.New(rand.NewPCG(1, uint64(seed))))
		write(name, texts[name])
		names += name + "\n"
	}
	write("names.txt", names)
	run("post", "--from", "names.txt", "--key", "claims/{line}")
	// readBack removes the texts that have a result.
	readBack := func() {
		for name, text := range texts {
			got, status := run("results", "claims/"+name, "--text")
			if status != exitcode.OK {
				continue
			}
			want := strings.TrimSuffix(text, "\n") + "\n"
			document := strings.Trim(strings.TrimPrefix(text, "\ufeff"), " \t\r\n")
			if text == "" {
				want = ""
			} else if json.Valid([]byte(document)) && strings.ContainsAny(document[:1], "{[") {
				want = document + "\n"
			}
			if got != want {
				t.Errorf("the job printed %q, which is read back as %q", text, got)
			}
			delete(texts, name)
		}
	}
	run("work", "claims/*", "--until-empty", "-j", "4", "-I", "{}", "--", "cat", "{}")
	readBack()
	if refused := len(texts); refused == 0 || refused > cases*2/3 {
		t.Errorf("%d of %d texts are refused", refused, cases)
	}
	run("retry", "claims/*")
	for name := range texts {
		write(name, "a second run")
	}
	run("work", "claims/*", "--until-empty", "--text", "-I", "{}", "--", "cat", "{}")
	readBack()
	for _, text := range texts {
		if utf8.ValidString(text) && !strings.Contains(text, "\x00") {
			t.Errorf("--text does not store %q", text)
		}
	}
}
