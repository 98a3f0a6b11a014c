package transfer

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/needs"
)

func TestANameThatWindowsForbidsGetsUnderscoresThere(t *testing.T) {
	d, err := NewDownloader(cli.NewConsole(&cli.Globals{Quiet: true}), nil, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, onWindows string }{
		{"10:30.log", "a/10_30.log"}, {"10?30.log", "a@2/10_30.log"}, {"aux./nul.c", "a/_aux_/_nul.c"},
	} {
		want := "a/" + c.name
		if runtime.GOOS == "windows" {
			want = c.onWindows
		}
		if got, _ := d.place(Version{Key: "a", Ref: "a@2"}, &boardpb.Attachment{Name: c.name}); got != want {
			t.Errorf("%s goes to %q, want %s", c.name, got, want)
		}
	}
}

func TestARenamedFileComesAfterOneThatHasItsNewName(t *testing.T) {
	first := renamedLast([]*boardpb.Attachment{{Name: "10:30.log"}, {Name: "10_30.log"}})[0].Name
	if moved := first == "10_30.log"; moved != (runtime.GOOS == "windows") {
		t.Errorf("%s comes first", first)
	}
}

func TestAKeyWhoseFolderTheDiskCannotHoldGetsThatOfItsVersion(t *testing.T) {
	dir, mixesCase := t.TempDir(), needs.OneName(t, "a", "A")
	if err := os.MkdirAll(filepath.Join(dir, "claims", "Yesterday"), 0o700); err != nil {
		t.Fatal(err)
	}
	d, err := NewDownloader(cli.NewConsole(&cli.Globals{Quiet: true}), nil, dir)
	if err != nil {
		t.Fatal(err)
	}
	d.place(Version{Key: "claims/YESTERDAY/a", Ref: "claims/YESTERDAY/a@1"}, &boardpb.Attachment{Name: "one"})
	if got := strings.Join(d.failures, ""); strings.Contains(got, "Yesterday, or name another directory") != mixesCase {
		t.Errorf("the failures are %q", got)
	}
	for _, c := range []struct {
		key, name string
		moves     bool
	}{
		{"claims/A", "one", false},
		{"claims/a", "two", mixesCase},
		{"claims/yesterday", "one", mixesCase},
		{"claims/aux", "one", runtime.GOOS == "windows"},
		{"claims/A.", "three", runtime.GOOS == "windows"},
	} {
		v, want := Version{Key: c.key, Ref: c.key + "@2"}, c.key
		if c.moves {
			want = v.Ref
		}
		if got, _ := d.place(v, &boardpb.Attachment{Name: c.name}); got != want+"/"+c.name {
			t.Errorf("the file of %s goes to %q, want %s", c.key, got, want)
		}
	}
}
