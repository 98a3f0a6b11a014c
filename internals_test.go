package raftboard_test

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const numberSeries = `F|NS|KV|LS|VW|PH|TR|BB|SM|X|T`

var (
	citedRule      = regexp.MustCompile(`\b(?:` + numberSeries + `)-\d+[a-z]?\b|\bP\d\d?[a-z]?\b`)
	citedSection   = regexp.MustCompile(`\b(SPEC|DESIGN|RAFT|TESTING|TRIALS|ECOSYSTEM|PERF|STYLE)(?:\.md)? §?(\d+(?:\.\d+)?)`)
	citedScenarios = regexp.MustCompile(`(?:[ (§]|^s)(1\.8|2\.9|3\.7|4\.10|5\.2|6\.12)(?:-|_| tests? )(\d+(?:(?:_|, | and )\d+)*)(?:\.?$|\.\D|[^.\d])`)
	numberedName   = regexp.MustCompile(`\bTest(?:[A-Z]{1,2}\d+)+|^(?:[a-z]{1,2}\d+_)+`)
	numberInName   = regexp.MustCompile(`(?:` + numberSeries + `|P)\d+`)
	paddedNumber   = regexp.MustCompile(`^([A-Z]+)-?0*(\d)`)
)

// canonicalNumber makes T-04, T04 and T4 equal.
func canonicalNumber(number string) string { return paddedNumber.ReplaceAllString(number, "$1$2") }

// citedNumbers returns the numbers in a line of text or a file name, in canonical form.
func citedNumbers(line string) (numbers []string) {
	rules := citedRule.FindAllString(line, -1)
	for _, name := range numberedName.FindAllString(line, -1) {
		rules = append(rules, numberInName.FindAllString(strings.ToUpper(name), -1)...)
	}
	for _, rule := range rules {
		if percentile := slices.Contains([]string{"P50", "P90", "P95", "P99"}, rule); !percentile {
			numbers = append(numbers, canonicalNumber(rule))
		}
	}
	for _, m := range citedSection.FindAllStringSubmatch(line, -1) {
		numbers = append(numbers, m[1]+" "+m[2])
	}
	for _, m := range citedScenarios.FindAllStringSubmatch(line, -1) {
		for _, n := range captures(`0*(\d+)`, m[2]) {
			numbers = append(numbers, m[1]+"-"+n)
		}
	}
	return numbers
}

// citingLines returns a file's test declarations and comments. A citation may wrap, so a comment becomes one line.
func citingLines(text string) (lines []string) {
	inComment := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		wholeLine := strings.HasPrefix(line, "//") || strings.HasPrefix(line, "#")
		if wholeLine && inComment {
			lines[len(lines)-1] += strings.TrimLeft(line, "/#")
		} else if wholeLine || strings.HasPrefix(line, "func Test") || strings.Contains(line, "// ") {
			lines = append(lines, line)
		}
		inComment = wholeLine
	}
	return slices.DeleteFunc(lines, func(line string) bool { return !strings.ContainsAny(line, "0123456789") })
}

func TestCitedNumbersAreFoundInEveryForm(t *testing.T) {
	for text, want := range map[string]string{
		"x := 1 // SPEC F-20, T-04, RAFT P4b":     "F20,T4,P4b",
		"// as in (DESIGN\n\t// §10).":            "DESIGN 10",
		"# SPEC 2.9 tests 7, 8 and 9":             "SPEC 2.9,2.9-7,2.9-8,2.9-9",
		"# 6.12-3, 6.12-14.":                      "6.12-3,6.12-14",
		"func TestP26T78ACopy(t *testing.T) {":    "P26,T78",
		"t34_t58_once.txt // a name":              "T34,T58",
		"s6.12_01_02_seen.txt // a name":          "6.12-1,6.12-2",
		"// UTF-8, SHA-256 and the P99 of a call": "",
	} {
		if got := strings.Join(citedNumbers(strings.Join(citingLines(text), "\n")), ","); got != want {
			t.Errorf("%q cites %q, want %q", text, got, want)
		}
	}
}

func TestEveryCitedNumberIsExplained(t *testing.T) {
	explained := map[string]bool{}
	for _, page := range internalsPages(t) {
		for _, number := range captures(`(?m)^\| ([^|]+) \| \S`, readPage(t, page)) {
			explained[canonicalNumber(number)] = true
		}
	}
	cited := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules"):
			return filepath.SkipDir
		case slices.Contains([]string{".go", ".proto", ".txt", ".txtar", ".sh"}, filepath.Ext(path)):
			for _, line := range append(citingLines(readPage(t, path)), d.Name()) {
				for _, number := range citedNumbers(line) {
					cited[number] = path
				}
			}
		}
		return nil
	})
	if err != nil || len(cited) < 100 {
		t.Fatalf("found %d cited numbers: %v", len(cited), err)
	}
	for number, path := range cited {
		if !explained[number] {
			t.Errorf("%s cites %s: state the fact there instead, or add a line to docs/internals", path, number)
		}
	}
}

func internalsPages(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob("docs/internals/*.md")
	if err != nil {
		t.Fatal(err)
	}
	return paths
}
