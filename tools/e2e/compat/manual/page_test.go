//go:build compat

package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These pages need several machines, a model or another system, or are for those who work on raftboard. TestTheOtherPagesCommandsExist checks
// their commands.
var notRun = []string{
	"architecture", "backup", "benchmarks", "containers", "dashboard", "deploy", "extending", "feature-levels", "full-disk", "guarantees",
	"install", "kubernetes", "limits", "login", "lost-majority", "lost-writes", "memory", "monitoring", "nodes", "operate", "overnight",
	"performance", "proxy", "replace-node", "rotate-certificates", "team", "upgrade", "windows",
}

var extensions = map[string]string{"sh": "sh", "python": "py", "js": "mjs", "ts": "ts", "go": "go"}

type block struct{ language, code string }

type page struct {
	name   string
	blocks []block
}

func releasedPages(t *testing.T) (pages []page) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(setting(t, "COMPAT_OLD_TREE"), "docs/*.md"))
	must(t, err)
	for _, path := range append(paths, filepath.Join(setting(t, "COMPAT_OLD_TREE"), "README.md")) {
		p := page{name: strings.TrimSuffix(filepath.Base(path), ".md")}
		for _, m := range regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```").FindAllStringSubmatch(readFile(t, path), -1) {
			p.blocks = append(p.blocks, block{m[1], m[2]})
		}
		if slices.ContainsFunc(p.blocks, func(b block) bool { return extensions[b.language] != "" }) {
			pages = append(pages, p)
		}
	}
	return pages
}

func (p page) code(language string) (code string) {
	for _, b := range p.blocks {
		if b.language == language {
			code += b.code
		}
	}
	return code
}

func (p page) files() map[string]string {
	files, counts := map[string]string{}, map[string]int{}
	for _, b := range p.blocks {
		if counts[b.language]++; extensions[b.language] != "" {
			files[fmt.Sprint(counts[b.language], ".", extensions[b.language])] = b.code
		}
	}
	return files
}

func (p page) script(t *testing.T) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join("testdata", p.name+".sh"))
	if os.IsNotExist(err) {
		return p.code("sh")
	}
	must(t, err)
	return string(script)
}

// missingLine returns the first line of shown that output lacks, or has out of order. In those lines, … stands for what varies, and the
// width of a column does not count.
func missingLine(shown, output string) string {
	for line := range strings.Lines(shown) {
		pattern := strings.ReplaceAll(strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +"), "…", ".*")
		found := regexp.MustCompile("(?m)" + pattern + " *$").FindStringIndex(output)
		if found == nil {
			return line
		}
		output = output[found[1]:]
	}
	return ""
}

func TestTheProgramsOfEachPageRun(t *testing.T) {
	t.Parallel()
	for _, p := range releasedPages(t) {
		if slices.Contains(notRun, p.name) {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			output, err := run(t, p.script(t), p.files())
			if missing := missingLine(p.code("text"), output); err != nil || missing != "" {
				t.Errorf("the page ended with %v, and lacks the line %q. Mend the product, or list the break in testdata/breaks.txt:\n%s", err, missing, output)
			}
		})
	}
}

func TestTheOtherPagesCommandsExist(t *testing.T) {
	t.Parallel()
	commands := regexp.MustCompile(`(?m)(?:^|[ (])raftboard((?: [a-z][a-z-]*){1,2})((?:\\\n|[^|;&)\n])*)`)
	calls := map[string]bool{}
	for _, p := range releasedPages(t) {
		if !slices.Contains(notRun, p.name) {
			continue
		}
		for _, m := range commands.FindAllStringSubmatch(p.code("sh"), -1) {
			if strings.HasPrefix(m[1], " deploy") { // raftboard is the name of a Helm release here, and deploy/ the chart's path
				continue
			}
			own, _, _ := strings.Cut(m[2], " -- ")
			calls[m[1]] = true
			for _, flag := range regexp.MustCompile(` --[a-z-]+`).FindAllString(own, -1) {
				calls[m[1]+flag+"=1"] = true
			}
		}
	}
	if len(calls) < 50 {
		t.Fatalf("only these calls were found: %v", calls)
	}
	for call := range calls {
		// The value 1 may not suit the flag, which is another error.
		output, _ := command(t, t.TempDir(), nil, "raftboard"+call+" --help").CombinedOutput()
		if regexp.MustCompile(`(?m)^error: .*(unknown (flag|command)|no longer|is gone|was removed)`).Match(output) {
			t.Errorf("raftboard%s:\n%s", call, output)
		}
	}
}
