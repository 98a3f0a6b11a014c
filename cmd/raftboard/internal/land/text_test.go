package land

import (
	"os/exec"
	"strings"
	"testing"
)

func TestEveryKeyHasARefOfItsOwn(t *testing.T) {
	taken := map[string]bool{}
	for _, key := range []string{"a", "A", "a/b", "a.b", "a..b", "x/.git", "x/a.lock", "x/a.", "--force", "HEAD", "x/" + strings.Repeat("Z", 64)} {
		id := attemptID{key, 7}
		ref := refPrefix("b-1", "agents") + workRefs + id.inRef()
		if kind, back := parseAttemptRef(ref); kind != workRefs || back != id {
			t.Errorf("%s reads back as %q %v", ref, kind, back)
		}
		if taken[strings.ToLower(ref)] {
			t.Errorf("%s is another key's ref where case does not count", ref)
		}
		taken[strings.ToLower(ref)] = true
		if git, err := exec.LookPath("git"); err == nil && exec.Command(git, "check-ref-format", ref).Run() != nil {
			t.Errorf("Git refuses %s", ref)
		}
	}
}

func TestOtherTextIsNoAttemptsRef(t *testing.T) {
	ours := refPrefix("b-1", "agents")
	for _, ref := range []string{"", "main", "refs/heads/main", "--upload-pack=x", ours + "start/x", ours + "work/a@1:refs/heads/main",
		"+" + ours + "work/a@1", ours + "work/,,/a@1", ours + "work/a@1\n", ours + "work/*@1"} {
		if kind, _ := parseAttemptRef(ref); kind != "" {
			t.Errorf("%q passes as %s", ref, kind)
		}
	}
}

func TestACommitsMessage(t *testing.T) {
	for input, subject := range map[string]string{
		`"\n Add milk\r\nand more"`:          "Add milk",
		`{"title":"Add eggs","body":"six"}`:  "Add eggs",
		`[1]`:                                "Complete claims/a",
		`"raftboard-item: claims/b"`:         "Complete claims/a",
		`"a\u001b[2Jb"`:                      "a [2Jb",
		`"` + strings.Repeat("é", 100) + `"`: strings.Repeat("é", 71) + "…",
	} {
		if got, want := message(attemptID{"claims/a", 2}, fillTemplate("", "claims/a", titleOf([]byte(input)))), subject+"\n\nRaftboard-Item: claims/a\nRaftboard-Generation: 2\n"; got != want {
			t.Errorf("%s gives %q, want %q", input, got, want)
		}
	}
}

func TestWhatCountsAsAConflictMarker(t *testing.T) {
	for _, c := range []struct {
		text       string
		size, want int
	}{
		{"<<<<<<< HEAD\r\na\r\n=======\r\nb\r\n>>>>>>>\r\n", 0, 2},
		{"Heading\n=======\n>>>>>>>> quoted\n <<<<<<< indented\n", 0, 0},
		{"<<<<<<< an example\n<<<<<<<<<< HEAD", 10, 1},
	} {
		if got := countMarkers(c.text, c.size); got != c.want {
			t.Errorf("%q has %d markers, want %d", c.text, got, c.want)
		}
	}
}

func TestGitsWordsLoseProgressAndPasswords(t *testing.T) {
	said := &messages{end: []byte("Counting objects:  50% (1/2)\rCounting objects: 100% (2/2), done.\nremote: no\nhint: x\nfatal: https://ann:secret@host/r\n")}
	if got, want := said.String(), "remote: no | fatal: https://host/r"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
