package client_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/needs"
)

func TestALockFollowsLinksAndComposesAccents(t *testing.T) {
	needs.Symlinks(t)
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir(".git", 0o700), os.Symlink("cafe\u0301", "link")); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0)), t.Context()
		l := b.loop()
		if got := mustLock(ctx, t, l, "link").Paths(); !slices.Equal(got, []string{"link", "caf\u00e9"}) {
			t.Errorf("it locked %+q", got)
		}
		res, err := l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: &boardpb.LockPaths{Paths: []string{"u\u0308"}}}})
		ok(t, "a lock as an older client takes it", res, err)
		res, err = l.Unlock(ctx, []string{"link", "\u00fc"}, client.UnlockOptions{})
		if ok(t, "unlock", res, err); len(b.lockedPaths()) > 0 {
			t.Errorf("%+q are still locked", b.lockedPaths())
		}
	})
}

func TestAnUnlockLeavesATargetToWhichAnotherLockedLinkLeads(t *testing.T) {
	needs.Symlinks(t)
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir(".git", 0o700), os.Mkdir("pkg", 0o700), os.Symlink("target", "one"), os.Symlink("target", "two")); err != nil {
		t.Fatal(err)
	}
	t.Chdir("pkg") // paths count from the top all the same
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0)), t.Context()
		l := b.loop()
		for _, unlock := range []func(context.Context, []string, client.UnlockOptions) (*boardpb.Result, error){l.Unlock, l.Board().Unlock} {
			leaves := func(paths []string, want ...string) {
				t.Helper()
				res, err := unlock(ctx, paths, client.UnlockOptions{})
				if ok(t, "unlock", res, err); !slices.Equal(b.lockedPaths(), want) {
					t.Errorf("after an unlock of %q, %q are locked, not %q", paths, b.lockedPaths(), want)
				}
			}
			lockAll := func() {
				res, err := l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: &boardpb.LockPaths{Paths: []string{"one", "two", "target"}}}})
				ok(t, "lock", res, err)
			}
			lockAll()
			leaves([]string{"one"}, "target", "two")
			leaves([]string{"two"})
			lockAll()
			leaves([]string{"one", "two"})
			lockAll()
			leaves([]string{"one", "target"}, "two")
		}
	})
}

func TestAnUnlockOfALinkEndsItsLockAlthoughTheBoardCannotBeAsked(t *testing.T) {
	needs.Symlinks(t)
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir(".git", 0o700), os.Symlink("target", "link")); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		l := newJobBoard(t, 1, jobSettings(0, 0)).loop()
		lock, res, err := l.Lock(t.Context(), []string{"link"}, client.LockOptions{})
		ok(t, "lock", res, err)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := l.Unlock(cancelled, []string{"link"}, client.UnlockOptions{}); err == nil {
			t.Error("an unlock that was never sent gave no error")
		}
		synctest.Wait()
		if lock.Context().Err() == nil {
			t.Error("the lock is still renewed")
		}
	})
}
