package job

import (
	"os"
	"os/exec"
	"testing"
)

func TestDirectoriesServeAgainOnlyIfNothingHasChangedThem(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	guard := &Guard{cmd: &exec.Cmd{Process: &os.Process{Pid: os.Getpid()}}}
	for _, change := range []string{"", "touch in/late", "touch out/late", "rmdir out", "chmod 755 .", "chmod 500 out", "rmdir out; ln -s in out", `rm -r "$0"; mkdir -p "$0/in" "$0/out"`} {
		dirs := guard.MakeDirs()
		if SweepDirs(); !isUnused(dirs.Out()) {
			t.Fatalf("the directories of a live worker are not there: %v", dirs.Err)
		}
		if err := exec.Command("sh", "-ec", `cd "$0"; `+change, dirs.top).Run(); err != nil {
			t.Fatal(err)
		}
		known := dirs.Out()
		if renewed := dirs.Renew(); renewed != (change == "") {
			t.Errorf("after %q, Renew returns %v", change, renewed)
		} else if _, err := os.Stat(known); renewed && err == nil {
			t.Errorf("the last command can still write to %s", known)
		}
		if err := dirs.Remove(); err != nil {
			t.Error(err)
		}
	}
}
