package job

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestASweepSparesTheDirectoriesOfALiveWorker(t *testing.T) {
	dirs := dirsOfAnotherWorker(t)
	SweepDirs()
	if _, err := os.Stat(dirs.Out()); err != nil {
		t.Error(err)
	}
	if err := dirs.Remove(); err != nil {
		t.Error(err)
	}
}

func TestASweepRemovesTheReadOnlyFilesOfADeadWorker(t *testing.T) {
	dirs := dirsOfAnotherWorker(t)
	if err := errors.Join(os.WriteFile(filepath.Join(dirs.Out(), "a"), nil, 0o400), os.Chmod(dirs.Out(), 0o500), dirs.lock.Close()); err != nil {
		t.Fatal(err)
	}
	SweepDirs()
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("%v stays: %v", left, err)
	}
}

func TestAGuardWaitsUntilItsDeadWorkerHasLostItsLocks(t *testing.T) {
	dirs := dirsWithGuard(t, os.Getpid())
	synctest.Test(t, func(*testing.T) {
		time.AfterFunc(time.Second, func() { _ = dirs.lock.Close() })
		SweepAsGuard()
	})
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("%v stays: %v", left, err)
	}
}

func dirsOfAnotherWorker(t *testing.T) *Dirs { return dirsWithGuard(t, os.Getpid()+1) }

func dirsWithGuard(t *testing.T, pid int) *Dirs {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	t.Setenv("TMP", temp)
	guard := &Guard{cmd: &exec.Cmd{Process: &os.Process{Pid: pid}}}
	return guard.MakeDirs()
}
