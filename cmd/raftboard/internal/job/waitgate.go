package job

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// A wait (step --wait-for or --sleep) may end its job, which must not cut off a step or a post in another of the job's
// processes. The gate is a reader-writer lock across those processes: a wait lets running steps and posts finish, and
// holds back new ones. Steps and posts are both "calls" here.
//
// Each process locks a file of its own before it looks for the files of the other kind. So of any call and wait, at
// least one sees the other, and a killed process holds up nobody.
const (
	// gate is the directory of those files. Each name begins with the kind of its process.
	gate = "gate"
	// waitTurn is a file that a wait locks while it talks to the board, so that only one does at a time.
	waitTurn = "wait-turn"
	// failedPosts is a directory with a file for each post that has failed, until the same post succeeds.
	failedPosts = "posts-failed"
	// refusedChild is a file that says why the board has refused to post a child item, if it would refuse that in every attempt.
	refusedChild = "child-refused"

	// kindSleep begins with kindWait, so a sleep also counts as a wait.
	kindCall, kindWait, kindSleep = "call-", "wait-", "wait-sleep-"

	// kindPark is a step that is about to park its item. It holds calls back as a wait does.
	kindPark = "park-"

	lookAtGateEvery = 10 * time.Millisecond
)

// OwnStepDir is the directory of the job to which this process belongs.
func OwnStepDir() StepDir { return StepDirOf(os.Getenv("RAFTBOARD_IN")) }

// InStep tells whether this process belongs to the command of a step.
func InStep() bool { return os.Getenv(steps.StepVariable) != "" }

// announce creates and locks this process's file in the gate. The file stays until withdraw is called.
func (d StepDir) announce(kind string) (withdraw func(), _ error) {
	_ = os.Mkdir(d.path(gate), 0o755) // it may exist, and any other error comes again
	file, err := os.CreateTemp(d.path(gate), kind)
	if err != nil {
		return func() {}, err
	}
	for errors.Is(platform.Lock(file), platform.ErrLocked) { // another process is looking at it
		time.Sleep(time.Millisecond)
	}
	return sync.OnceFunc(func() {
		_ = file.Close()
		_ = os.Remove(file.Name()) // the worker removes the whole directory
	}), nil
}

// announced counts the living processes of a kind.
func (d StepDir) announced(kind string) int {
	// The directory is missing until the first call of announce.
	files, _ := os.ReadDir(d.path(gate))
	return len(slices.DeleteFunc(files, func(f fs.DirEntry) bool {
		return !strings.HasPrefix(f.Name(), kind) || !isLocked(d.path(gate, f.Name()))
	}))
}

func pollUntil(ctx context.Context, done func() bool) error {
	for !done() {
		if err := concurrent.Sleep(ctx, lookAtGateEvery); err != nil {
			return err
		}
	}
	return nil
}

// Waits tells that a wait is under way or has ended the job, or that a step is about to park the item.
func (d StepDir) Waits() bool {
	return d.announced(kindWait) > 0 || d.announced(kindPark) > 0 || d.IsEnded()
}

// PassGate is called by a step or a post. It returns once no wait is under way, and no wait goes to the board until
// leave is called.
func (d StepDir) PassGate(ctx context.Context) (leave func(), err error) {
	if d == NoDir || InStep() { // the enclosing step has passed the gate for all that it starts
		return func() {}, nil
	}
	for {
		leave, unwritable := d.announce(kindCall)
		// If the file cannot be written, the call goes ahead without it. A wait meets the same error, and warns of it.
		if unwritable != nil || !d.Waits() {
			return leave, nil
		}
		leave()
		if err := pollUntil(ctx, func() bool { return !d.Waits() }); err != nil {
			return leave, err
		}
	}
}

// AwaitCalls returns once no step or post is under way.
func (d StepDir) AwaitCalls(ctx context.Context) error {
	return pollUntil(ctx, func() bool { return d.announced(kindCall) == 0 })
}

// CloseGateToPark gives the other steps their time to finish, because a parked item stores none. No step begins until open is called.
func (d StepDir) CloseGateToPark(ctx context.Context) (open func()) {
	if d == NoDir || InStep() { // the enclosing step cannot finish before this one
		return func() {}
	}
	open, _ = d.announce(kindPark) // without the file, new steps may begin, but the wait has a deadline anyway
	ctx, cancel := context.WithTimeout(ctx, steps.Grace)
	defer cancel()
	_ = d.AwaitCalls(ctx) // a step that takes longer says itself that it was not stored
	return open
}

// CloseGate is called by a wait. It returns once no step, post or other wait is under way, and none begins until open is called. sleeps
// is true for --sleep. It fails if the attempt has used the wait's name before, or if a sleep overlaps another wait.
func (d StepDir) CloseGate(ctx context.Context, lease *boardpb.LeaseRef, name string, sleeps bool) (open func(), err error) {
	kind := kindWait
	if sleeps {
		kind = kindSleep
	}
	withdraw, err := d.announce(kind)
	if err != nil {
		return withdraw, err
	}
	// This directory records that the attempt has used the name.
	used := d.path("wait-" + fileNameFor(lease.Key, fmt.Sprint(lease.Generation), name))
	if err := os.Mkdir(used, 0o755); errors.Is(err, fs.ErrExist) {
		return withdraw, steps.WaitRepeated(name)
	} else if err != nil {
		return withdraw, err
	}
	turn, err := os.OpenFile(d.path(waitTurn), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return withdraw, err
	}
	open = func() {
		withdraw()
		_ = turn.Close()
	}
	err = pollUntil(ctx, func() bool {
		mayGo := d.announced(kindCall) == 0 && !d.IsEnded()
		return mayGo && !errors.Is(platform.Lock(turn), platform.ErrLocked)
	})
	if err == nil && d.announced(kindSleep) > 0 && d.announced(kindWait) > 1 {
		err = steps.SleepOverlaps(name)
	}
	return open, err
}

func fileNameFor(words ...string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(words, "\x00"))))
}

// NotePost records why the post with these arguments has failed. An empty failure says that it has succeeded. A wait needs this record,
// because a shell ignores a failure in --wait-for "$(raftboard post …)" even under set -e. The wait would then end without having waited
// for that item.
func (d StepDir) NotePost(args []string, failure string) error {
	if d == NoDir {
		return nil
	}
	path := d.path(failedPosts, fileNameFor(args...))
	if failure == "" {
		_ = os.Remove(path) // most posts have never failed
		return nil
	}
	_ = os.Mkdir(d.path(failedPosts), 0o755) // it may exist, and any other error comes again
	return os.WriteFile(path, []byte(failure), 0o644)
}

// FailedPost returns one of the failures that NotePost has recorded, if there is any.
func (d StepDir) FailedPost() (failure string, found bool) {
	files, _ := os.ReadDir(d.path(failedPosts)) // only a failure makes it
	if len(files) == 0 {
		return "", false
	}
	text, _ := os.ReadFile(d.path(failedPosts, files[0].Name())) // the log has it too
	return string(text), true
}

// RefusedChild is a post that the board would refuse in every attempt.
type RefusedChild struct {
	Reason string `json:"reason"`
	Status int    `json:"status"` // of the post
}

// NoteRefusedChild records such a post.
func (d StepDir) NoteRefusedChild(refused RefusedChild) {
	if d != NoDir {
		text, _ := json.Marshal(refused) // it has only a text and a number
		// If this write fails, the item only uses up its remaining attempts before it is parked.
		_ = os.WriteFile(d.path(refusedChild), text, 0o644)
	}
}

// RefusedChild returns the last such post, if the job has made one.
func (d StepDir) RefusedChild() (refused RefusedChild, found bool) {
	if d == NoDir {
		return refused, false
	}
	text, err := os.ReadFile(d.path(refusedChild))
	found = err == nil && json.Unmarshal(text, &refused) == nil
	return refused, found
}
