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
	for _, page := range slices.Concat(pages(t), internalsPages(t), []string{"README.md"}) {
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

func TestTheReadmeOrTheMapLinksTheAnswersToCommonQuestions(t *testing.T) {
	const link = `\]\(([^)]+)\)`
	links := captures(link, readPage(t, "README.md"))
	for _, target := range captures(link, readPage(t, "docs/README.md")) {
		links = append(links, filepath.ToSlash(filepath.Join("docs", target)))
	}
	for link, answer := range map[string]string{
		"docs/concepts.md#why-not-redis-or-a-sqlite-file": "Redis",
		"docs/keys.md#update-a-key-safely":                "--if-version",
		"docs/keys.md#add-a-namespace":                    "raftboard board settings",
		"docs/errors.md#exit-codes":                       "| 4 |",
		"docs/login.md":                                   "raftboard token create",
		"docs/upgrade.md":                                 "raftboard status",
	} {
		page, _, _ := strings.Cut(link, "#")
		if !slices.Contains(links, link) || !strings.Contains(readPage(t, page), answer) {
			t.Errorf("the README or docs/README.md must link %s, and that page must show %q", link, answer)
		}
	}
	for _, task := range []struct{ name, link, code string }{
		{"find what other agents know", "docs/search.md", `raftboard search`},
		{"run a program on every new finding", "docs/triggers.md", `raftboard trigger add`},
		{"see why a remote job hangs", "docs/attempts.md", `raftboard logs`},
		{"change one repository from three machines", "docs/team.md#on-several-machines", `raftboard work .*--git`},
		{"pass a PDF to a job", "docs/attachments.md", `--attach \S+\.pdf`},
		{"run across regions", "docs/nodes.md#nodes-in-different-regions", `raftboard |RAFTBOARD_`},
		{"write a worker in TypeScript", "docs/typescript.md", `await `},
		{"add a stored field", "docs/extending.md#add-a-stored-field", `go test`},
	} {
		if !slices.Contains(links, task.link) || !slices.ContainsFunc(codeBlocksAt(t, task.link), regexp.MustCompile(task.code).MatchString) {
			t.Errorf("to %s, the README or docs/README.md must link %s, and a code block there must match %q", task.name, task.link, task.code)
		}
	}
}

// codeBlocksAt returns the code blocks of a page, or those between the link's heading and the next.
func codeBlocksAt(t *testing.T, link string) (blocks []string) {
	t.Helper()
	page, anchor, _ := strings.Cut(link, "#")
	heading := ""
	for _, part := range captures("(?ms)(```.*?```|^#+ .*?$)", readPage(t, page)) {
		if strings.HasPrefix(part, "#") {
			heading = anchors(part)[0]
		} else if anchor == "" || anchor == heading {
			blocks = append(blocks, part)
		}
	}
	return blocks
}

func TestOnlyThePageAboutLevelsNamesAReleaseByItsCommit(t *testing.T) {
	commits := strings.Fields(captures(`releases=\((.*?)\)`, readPage(t, "tools/common.sh"))[0])
	for _, page := range append(pages(t), "README.md") {
		for _, commit := range commits {
			if named := strings.Contains(readPage(t, page), commit); named != (filepath.Base(page) == "upgrade.md") {
				t.Errorf("%s, commit %s: docs/upgrade.md gives each release's commit, and other pages give its number", page, commit)
			}
		}
	}
}

func TestTheReadmeSaysHowToInstallRunAndTest(t *testing.T) {
	readme := readPage(t, "README.md")
	for _, command := range []string{"go install ./cmd/raftboard", "go run ./cmd/raftboard demo", "go test ./..."} {
		if !strings.Contains(readme, command) {
			t.Errorf("the README does not name %q", command)
		}
	}
}

func TestPagesNameTestsThatExist(t *testing.T) {
	const testName, scriptName = "`(Test[A-Z][A-Za-z0-9]+)`", "`([st][0-9.]+_?[0-9]*)`"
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
	guarantees := readPage(t, "docs/guarantees.md")
	scripts := captures(scriptName, guarantees)
	if n := len(captures(testName, guarantees)); n < 8 || len(scripts) < 8 {
		t.Errorf("docs/guarantees.md names only %d tests and %d scripts", n, len(scripts))
	}
	for _, name := range scripts {
		if found, _ := filepath.Glob("fsm/testdata/" + name + "*.txt"); len(found) == 0 {
			t.Errorf("docs/guarantees.md names the script %s, which does not exist", name)
		}
	}
}
