package raftboard_test

import (
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// trackedFiles maps each path to what git ls-files says about it with a flag.
func trackedFiles(t *testing.T, flag string) map[string]string {
	t.Helper()
	needs.Programs(t, "git")
	needs.File(t, ".git")
	sources(t) // so that go test notices a new file, and uses no cached result
	list := exec.CommandContext(t.Context(), "git", "ls-files", "-z", flag)
	list.Stderr = t.Output()
	listed, err := list.Output()
	if err != nil || len(listed) == 0 {
		t.Fatalf("git lists no files: %v", err)
	}
	files := map[string]string{}
	for entry := range strings.SplitSeq(strings.TrimSuffix(string(listed), "\x00"), "\x00") {
		details, file, _ := strings.Cut(entry, "\t")
		files[file] = details
	}
	return files
}

func TestGitChangesNoLineEndingsInACheckout(t *testing.T) {
	for file, endings := range trackedFiles(t, "--eol") {
		if !strings.Contains(endings, "attr/-text") {
			t.Fatalf("Git for Windows may change the line endings of %s: give it -text in .gitattributes", file)
		}
	}
}

func TestWindowsAndMacsCanCheckOutEveryFile(t *testing.T) {
	const linkMode = "120000"
	seen := spellings{}
	for file, stage := range trackedFiles(t, "--stage") {
		if strings.HasPrefix(stage, linkMode) {
			t.Errorf("%s is a symbolic link, which Windows checks out as a text file: let the test that needs it create it", file)
		}
		if problem := seen.add(file); problem != "" {
			t.Errorf("rename %q: %s", file, problem)
		}
	}
}

func TestNamesThatCannotBeCheckedOutAreRecognized(t *testing.T) {
	for refused, files := range map[bool][]string{
		true: {"run-10:30.log", `a\b`, "a?", "a\tb", "aux.c", "NUL/a", "com1.tar.gz", "a./b", "a ", "caf\xe9", "café",
			"docs/makefile", "Docs/other", strings.Repeat("a/", 80) + "a"},
		false: {"docs/other", "makefile", "auxiliary.c", "a.con", ".ci/run", "a b"},
	} {
		for _, file := range files {
			seen := spellings{}
			if problem := seen.add("docs/Makefile") + seen.add(file); (problem != "") != refused {
				t.Errorf("%q has the problem %q", file, problem)
			}
		}
	}
}

var (
	notPlainASCII    = regexp.MustCompile(`[^ -~]`)
	refusedByWindows = regexp.MustCompile(`(?i)[<>:"\\|?*]|[. ]$|^(con|prn|aux|nul|com\d|lpt\d|conin\$|conout\$) *(\.|$)`)
)

// spellings holds files and folders by their paths in lower case.
type spellings map[string]string

// add returns what keeps a file from being checked out beside the earlier ones, or "".
func (s spellings) add(file string) string {
	if len(file) > 160 {
		return "Git for Windows allows 260 characters in a path, and the clone's folder may take 100"
	}
	if notPlainASCII.MatchString(file) {
		return "systems differ in how they store characters outside printable ASCII"
	}
	for ; file != "."; file = path.Dir(file) {
		if refusedByWindows.MatchString(path.Base(file)) {
			return "Windows refuses the name " + path.Base(file)
		}
		folded := strings.ToLower(file)
		if other := s[folded]; other != "" && other != file {
			return "a disk that ignores case takes " + file + " for " + other
		}
		s[folded] = file
	}
	return ""
}
