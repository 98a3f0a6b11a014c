//go:build long

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestTheShellBlockOfTheReadmeEndsValid(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(readme), -1)
	if len(blocks) == 0 {
		t.Fatal("jepsen/README.md has no sh block")
	}
	for _, block := range blocks {
		for line := range strings.Lines(block[1]) {
			arguments, found := strings.CutPrefix(line, "go run ./jepsen/cmd/faults ")
			if !found {
				t.Fatalf("this test cannot run %q: fence that block without a language", line)
			}
			if status, out, errs := faults(append(strings.Fields(arguments), "--dir", t.TempDir())...); status != 0 || !strings.HasPrefix(out, "VALID ") {
				t.Errorf("%s ended with %d:\n%s%s", line, status, out, errs)
			}
		}
	}
}
