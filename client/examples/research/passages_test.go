package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/text/encoding/unicode"
)

const notes = "# Notes\nThe café opens at nine\nand closes at five.\n\nShort.\n```\necho this is code and no finding\n```\nIts oven is never switched off.\n"

func TestAFileGivesTheSamePassagesHoweverItWasSaved(t *testing.T) {
	crlf := strings.ReplaceAll(notes, "\n", "\r\n")
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	if err != nil {
		t.Fatal(err)
	}
	want := []passage{{"The café opens at nine and closes at five.", "a: b.md:2"}, {"Its oven is never switched off.", "a: b.md:9"}}
	for name, text := range map[string]string{
		"plain": notes, "CRLF": crlf, "BOM": "\ufeff" + notes, "UTF-16": wide, "CR": strings.ReplaceAll(notes, "\n", "\r"),
		"no last line end": strings.TrimSpace(notes), "trailing blanks": strings.ReplaceAll(notes, "\n", " \t\n"),
	} {
		files := fstest.MapFS{"a: b.md": {Data: []byte(text)}}
		if got, skipped := survey(files); !slices.Equal(got, want) || skipped != nil {
			t.Errorf("%s: got %q, and left out %v", name, got, skipped)
		}
		for _, p := range want {
			if err := check(files, p); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestWhatIsNotTextIsNamedAndLeftOut(t *testing.T) {
	found, skipped := survey(fstest.MapFS{
		"empty": {}, ".git/notes": {Data: []byte(notes)}, "binary": {Data: []byte(notes + "\x00")},
		"latin1": {Data: []byte(strings.ReplaceAll(notes, "é", "\xe9"))},
	})
	if said := fmt.Sprint(skipped); len(found) > 0 || len(skipped) != 2 || !strings.Contains(said, "binary") || !strings.Contains(said, "latin1") {
		t.Errorf("got %q, and left out %s", found, said)
	}
}

func TestTheVerifierRefutesWhatItsSourceDoesNotSay(t *testing.T) {
	const quote = "The café opens at nine"
	for _, p := range []passage{
		{"The café opens at ten", "a:2"}, {"", "a:2"}, {quote, "a:3"}, {quote, "a:0"}, {quote, "a:99"}, {quote, "b:2"}, {quote, "2"},
	} {
		if check(fstest.MapFS{"a": {Data: []byte(notes)}}, p) == nil {
			t.Errorf("%q was confirmed", p)
		}
	}
}
