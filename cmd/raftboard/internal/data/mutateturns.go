package data

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// The mutate commands of one user on one machine take turns on a key. A process has its turn while a lock file
// that it has created exists. That works on every system, and leaves nothing behind. Turns only avoid
// conflicts: each write checks the key's version, so the value stays right even if two processes take over an
// abandoned turn at once.
const (
	// abandonedAfter is how long a file outlasts the last sign of life of its process.
	abandonedAfter = 5 * time.Second
	// longestTurn keeps a command that hangs, or that mutates its own key, from holding up the others.
	longestTurn = time.Minute
	// longestTurnWait bounds the wait behind many slow commands.
	longestTurnWait = 5 * time.Minute
	// quietWait is how long mutate waits without saying why.
	quietWait = 3 * time.Second
)

// turnFile returns the path of the lock file for a key. The name leaves the cluster out, because two processes may know one cluster by
// different addresses.
func turnFile(board, key string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s %s", os.Getuid(), board, key))
	return filepath.Join(os.TempDir(), fmt.Sprintf("raftboard-turn-%x", sum[:12]))
}

// takeTurn waits for the caller's turn, and calls isSlow once if that takes a while. An error says why the caller must do without a
// turn. The caller may call leave even after an error.
func takeTurn(ctx context.Context, path string, isSlow func()) (leave func(), err error) {
	defer time.AfterFunc(quietWait, isSlow).Stop()
	for began := time.Now(); err == nil; {
		var taken bool
		if taken, err = tryTurn(path); taken {
			return holdTurn(path), nil
		}
		if waited := time.Since(began); waited > longestTurnWait {
			err = fmt.Errorf("no turn came within %v", longestTurnWait)
		} else if err == nil { // the longer a process has waited, the less often it polls
			err = concurrent.Sleep(ctx, rand.N(min(10*time.Millisecond+waited/20, 200*time.Millisecond)))
		}
	}
	return func() {}, err
}

func tryTurn(path string) (taken bool, err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		return true, f.Close()
	} else if !errors.Is(err, fs.ErrExist) {
		return false, err
	}
	info, err := os.Lstat(path)
	switch {
	case err != nil:
	case !platform.IsPrivate(info):
		err = fmt.Errorf("%s is not yours alone", path)
	case time.Since(info.ModTime()).Abs() > abandonedAfter:
		err = os.Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) { // the turn has just ended
		return false, nil
	}
	return false, err
}

// holdTurn keeps the file fresh until the turn ends. A failure here costs the others a short wait or a retry at most.
func holdTurn(path string) (leave func()) {
	ctx, end := context.WithTimeout(context.Background(), longestTurn)
	wait := concurrent.Start(func() error {
		for ctx.Err() == nil {
			_ = os.Chtimes(path, time.Time{}, time.Now())
			_ = concurrent.Sleep(ctx, abandonedAfter/5)
		}
		return os.Remove(path)
	})
	return func() {
		end()
		_ = wait()
	}
}
