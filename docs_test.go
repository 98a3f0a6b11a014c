package raftboard_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// pages lists the documentation, apart from the README.
func pages(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob("docs/*.md")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no pages found in docs: %v", err)
	}
	return append(paths, "docs/internals/README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "jepsen/README.md", "cmd/raftboard/REFERENCE.md")
}

// captures returns the first group of every match.
func captures(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// withoutCodeBlocks drops the text in which a shell comment would pass for a heading.
func withoutCodeBlocks(text string) string {
	return regexp.MustCompile("(?s)```.*?```").ReplaceAllString(text, "")
}

// anchors returns the link targets that GitHub makes of a page's headings.
func anchors(text string) (all []string) {
	punctuation := regexp.MustCompile(`[^\pL\pN _-]`)
	for _, heading := range captures(`(?m)^#+ (.*)$`, withoutCodeBlocks(text)) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-"))
	}
	return all
}

func TestLinksBetweenPagesResolve(t *testing.T) {
	for _, page := range slices.Concat(pages(t), []string{"README.md"}) {
		for _, link := range captures(`\]\(([^)\s]+)\)`, withoutCodeBlocks(readPage(t, page))) {
			if strings.Contains(link, "://") {
				continue
			}
			file, anchor, _ := strings.Cut(link, "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", page, link, err)
			} else if anchor != "" && !slices.Contains(anchors(readPage(t, target)), anchor) {
				t.Errorf("%s links to %s, but %s has no such heading", page, link, target)
			}
		}
	}
}

func TestTheMapListsEveryPage(t *testing.T) {
	const theMap = "docs/README.md"
	listed := []string{theMap}
	for _, link := range captures(`\]\(([^)#]+)`, readPage(t, theMap)) {
		listed = append(listed, filepath.ToSlash(filepath.Join("docs", link)))
	}
	for _, page := range pages(t) {
		if !slices.Contains(listed, filepath.ToSlash(page)) {
			t.Errorf("add %s to %s", page, theMap)
		}
	}
}

func TestPagesNameTestsThatExist(t *testing.T) {
	const testName = "`(Test[A-Z][A-Za-z0-9]+)`"
	var tests []string
	for _, s := range sources(t) {
		if s.test {
			tests = append(tests, captures(`func (Test\w+)\(`, s.text)...)
		}
	}
	for _, page := range pages(t) {
		for _, name := range captures(testName, readPage(t, page)) {
			if !slices.Contains(tests, name) {
				t.Errorf("%s names %s, which does not exist", page, name)
			}
		}
	}
}
