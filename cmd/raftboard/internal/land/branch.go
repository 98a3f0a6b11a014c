package land

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// Options say where and how a worker lands its items.
type Options struct {
	Name              string // of the branch
	Setup, Check      string // lines of shell
	ParallelChecks    int
	CommitMessage     string // a template; "" for the item's title
	Pattern           string // of the worker's items
	MaxAttempts       uint32
	TimeLimit         time.Duration
	Board             *client.Board
	Worker            string   // the author of commits, if Git knows none
	OwnEnv            []string // of hooks and of the setup, outside an attempt
	Guard             *job.Guard
	Mask              job.Mask
	Say, Warn         func(string)
	ResumeHint        string // the command that resumes landing
	RedoHint, WhyHint func(key string) string
	Draining          <-chan struct{} // once closed, attempts no longer wait for the remote or for a person
	Aborted           <-chan struct{}
}

// Branch is one process's access to a branch and its tip, which is the commit that the board says the branch must contain. It is safe
// for concurrent use.
type Branch struct {
	Options
	clone *clone
	trees string   // the directory of work trees
	home  string   // this process's directory inside .git, with a record of each of its work trees
	alive *os.File // locked for as long as this process lives

	looking      chan struct{} // a mutex that can be awaited with a context; it guards latest and followed
	latest       sighting
	followed     tip // the last tip that was found valid
	refusedMerge atomic.Pointer[refusedMerge]
	onBranch     atomic.Value  // the last tip's commit that the branch was seen to contain
	prepared     atomic.Bool   // a work tree has been made and set up
	landed       atomic.Bool   // a commit of this process has landed
	lacksNothing atomic.Value  // a tip.Start, which names one run of landing; in that run, the branch was seen to have all done items
	checking     chan struct{} // has an entry for each running check
	sideHooks    sideHooks
	sweepNow     chan struct{}
	refused      map[string]bool // saved work that a hook would not let through; only the sweep uses it

	mu     sync.Mutex
	warned map[string]time.Time
}

// Open finds the repository around the working directory. The caller must close the Branch.
func Open(ctx context.Context, opts Options) (*Branch, error) {
	c, err := openClone(ctx, opts.Guard, opts.Name, cmp.Or(opts.Worker, "raftboard"))
	if err != nil {
		return nil, err
	}
	b := &Branch{Options: opts, clone: c, looking: make(chan struct{}, 1), sweepNow: make(chan struct{}, 1), checking: make(chan struct{}, opts.ParallelChecks),
		refused: map[string]bool{}, warned: map[string]time.Time{}, home: filepath.Join(c.shared, "raftboard", randomName())}
	if b.trees, err = treesDirectory(); err != nil {
		return nil, exitcode.Usagef("set RAFTBOARD_TREES to a directory that you may write to", "there is no place for work trees: %v", err)
	}
	// The directory is made under a hidden name, and renamed once it is locked. Otherwise another worker could see it unlocked, and
	// remove it as a dead worker's.
	hidden := filepath.Join(filepath.Dir(b.home), "."+filepath.Base(b.home))
	if err = os.MkdirAll(hidden, 0o777); err == nil {
		b.alive, err = lockHome(hidden)
	}
	if err == nil {
		err = os.Rename(hidden, b.home)
	}
	return b, err
}

// treesDirectory returns the directory for work trees. It is outside the user's checkout, because tools in a tree would otherwise find
// the user's files in the directories above. It is also outside .git, which agents may not edit.
func treesDirectory() (string, error) {
	dir := os.Getenv("RAFTBOARD_TREES")
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		dir = filepath.Join(cache, "raftboard", "trees")
	}
	dir, err := filepath.Abs(dir)
	return dir, cmp.Or(err, os.MkdirAll(dir, 0o700))
}

func lockHome(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "alive"), os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, err
	}
	if err := platform.Lock(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func randomName() string { return strings.ToLower(rand.Text()[:10]) }

// Close removes what this process kept in the repository.
func (b *Branch) Close() {
	b.warn(context.Background(), b.clearHome(context.Background(), b.home))
	_ = b.alive.Close()
}

func (b *Branch) refs() string { return refPrefix(b.Board.Incarnation(), b.Name) }
func (b *Branch) head() string { return "refs/heads/" + b.Name }

// warn tells the worker's user of a problem, at most once a minute. If landing has stopped, it also asks a person.
func (b *Branch) warn(ctx context.Context, problem error) {
	if problem == nil || ctx.Err() != nil {
		return
	}
	text := b.Mask(problem.Error())
	b.mu.Lock()
	for old, at := range b.warned {
		if time.Since(at) > time.Minute {
			delete(b.warned, old)
		}
	}
	_, repeated := b.warned[text]
	if !repeated {
		b.warned[text] = time.Now()
	}
	b.mu.Unlock()
	if stop, is := errors.AsType[*StoppedError](problem); is {
		if err := b.ask(ctx, stop.id, text); err != nil {
			b.warn(ctx, fmt.Errorf("the board did not take the question to a person: %w", err))
		}
	}
	if !repeated {
		b.Warn("warning: " + text)
	}
}

// partingContext returns a context for a push that must outlive its attempt. After an abort of the worker, the push gets five
// more seconds. If it is cut short, a later sweep repeats it.
func (b *Branch) partingContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), hookSilence)
	go func() {
		select {
		case <-b.Aborted:
			_ = concurrent.Sleep(ctx, 5*time.Second)
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// pause is the wait after n failures in a row.
func pause(n int, longest time.Duration) time.Duration {
	return min(500*time.Millisecond<<min(max(n, 0), 10), longest)
}

const (
	longestPause = 8 * time.Second
	watchEvery   = 2 * time.Second
	sweepEvery   = 5 * time.Minute
)

// Watch does what dead workers have left undone, until ctx ends: it pushes a tip that has not reached the branch, and
// sweeps up their work trees and refs.
func (b *Branch) Watch(ctx context.Context) {
	previousTip := ""
	swept := time.Now()
	for concurrent.Sleep(ctx, watchEvery) == nil {
		t, err := b.readTip(ctx)
		if err != nil { // the worker warns of an outage
			continue
		}
		// The tip is the same as at the last look, so the worker that set it has had time to push it.
		if t.Commit == previousTip && t.Commit != b.onBranch.Load() {
			if _, err = b.catchUp(ctx); err != nil {
				b.warn(ctx, err)
				_ = concurrent.Sleep(ctx, longestPause-watchEvery)
			}
		}
		previousTip = t.Commit
		// Sweep if somebody has asked for it, or if the regular sweep is due.
		select {
		case <-b.sweepNow:
		default:
			if time.Since(swept) < sweepEvery {
				continue
			}
			swept = time.Now()
			b.warn(ctx, b.clone.do(ctx, "gc", "--auto", "--quiet")) // our other Git commands skip maintenance, so as not to hold up landing
		}
		b.sweep(ctx)
	}
}

// Finish brings the branch to the tip and sweeps up. If the remote is down, it keeps trying until the worker is told to stop.
func (b *Branch) Finish(ctx context.Context) error {
	for n := 0; ; n++ {
		_, err := b.catchUp(ctx)
		if err == nil {
			b.sweep(ctx)
			return nil
		}
		if stop, is := errors.AsType[*StoppedError](err); is && !stop.mayPass {
			b.warn(ctx, b.ask(ctx, stop.id, stop.Error()))
			return err
		}
		if isFinal(err) {
			return err
		}
		b.warn(ctx, err)
		if !b.wait(ctx, n) {
			return context.Canceled
		}
	}
}

// wait pauses after the n-th failure, and tells whether to try again.
func (b *Branch) wait(ctx context.Context, n int) bool {
	select {
	case <-time.After(pause(n, longestPause)):
		return true
	case <-b.Draining:
	case <-ctx.Done():
	}
	return false
}

func (b *Branch) isDraining() bool {
	select {
	case <-b.Draining:
		return true
	default:
		return false
	}
}
