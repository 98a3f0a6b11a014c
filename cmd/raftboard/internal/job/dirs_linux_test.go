package job

import (
	"os"
	"os/exec"
	"testing"
)

func TestDirectoriesServeAgainOnlyIfNothingHasChangedThem(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	guard := &Guard{cmd: &exec.Cmd{Process: &os.Process{Pid: os.Getpid()}}}
	for _, change := range []string{"", "touch in0/late", "touch out0/late", "rmdir out0", `rm -r "$0"; mkdir -p "$0/in0" "$0/out0"`} {
		dirs := guard.MakeDirs()
		if SweepDirs(); !dirs.Unused() {
			t.Fatalf("the directories of a live worker are not there: %v", dirs.Err)
		}
		if err := exec.Command("sh", "-ec", `cd "$0"; `+change, dirs.top).Run(); err != nil {
			t.Fatal(err)
		}
		if renewed := dirs.Renew(); renewed != (change == "") {
			t.Errorf("after %q, Renew returns %v", change, renewed)
		}
		if err := dirs.Remove(); err != nil {
			t.Error(err)
		}
	}
}
