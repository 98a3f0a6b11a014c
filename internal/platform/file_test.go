package platform

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func openUntilTheEnd(t *testing.T, path string) *os.File {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func TestALockKeepsOutOtherLocksButNoWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	a, b := openUntilTheEnd(t, path), openUntilTheEnd(t, path)
	want := func(got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	want(Lock(a), nil)
	want(Lock(b), ErrLocked)
	want(LockShared(b), ErrLocked)
	_, err := b.WriteString("x")
	want(err, nil)
	want(errors.Join(Unlock(a), LockShared(a), LockShared(b), Unlock(b)), nil)
	want(Lock(b), ErrLocked)
	want(errors.Join(a.Close(), Lock(b)), nil)
}

func TestAFileIsReplacedAlthoughSomebodyHasItOpenForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "file")
		scanned := openUntilTheEnd(t, path)
		time.AfterFunc(time.Second, func() { _ = scanned.Close() })
		err := WholeFile{Path: path, Fill: FillInPlaceOf(path, []byte("new"))}.Write()
		if got, _ := os.ReadFile(path); err != nil || string(got) != "new" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestTheMemoryAndTheFreeSpaceAreKnown(t *testing.T) {
	if memory, err := Memory(); err != nil || memory < 64<<20 || memory > 1<<46 {
		t.Errorf("the memory is %d: %v", memory, err)
	}
	if free, err := DiskFree(t.TempDir()); err != nil || free == 0 {
		t.Errorf("the free space is %d: %v", free, err)
	}
}
