package job

import (
	"os"
	"os/exec"
	"testing"
)

func TestASweepSparesTheDirectoriesOfALiveWorker(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	guard := &Guard{cmd: &exec.Cmd{Process: &os.Process{Pid: os.Getpid()}}}
	dirs := guard.MakeDirs()
	SweepDirs()
	if _, err := os.Stat(dirs.Out()); err != nil {
		t.Error(err)
	}
	if err := dirs.Remove(); err != nil {
		t.Error(err)
	}
}
