package client

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"time"
	"unicode"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// A worker runs its jobs in parallel slots. Each slot opens a loop, which is a session on the board that holds leases.
// In doing so the worker describes itself: its host, the slot's number, and its policy, which is the options that the board acts on.
// The board uses that to list workers, and to choose which of them gets an item.

// ThisProcess names the host and the id of this process, for LoopOptions.Process.
func ThisProcess() *boardpb.Process {
	host, _ := os.Hostname() // after an error the name is empty, which the board accepts
	return &boardpb.Process{Host: cutText(plainWord(host), 64), Pid: uint32(os.Getpid())}
}

// plainWord replaces the characters that the board does not take in the name of a host or a count.
func plainWord(s string) string {
	return strings.Map(func(c rune) rune {
		if c <= unicode.MaxASCII && isWordCharacter(c) {
			return c
		}
		return '-'
	}, s)
}

func isWordCharacter(c rune) bool {
	return unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("._", c)
}

// Slot returns the number of the worker's slot that holds the lease, counted from 0. A job can use it to choose a GPU.
// Outside a worker it returns the slot that LoopOptions.Process gives.
func (l *Lease) Slot() int { return l.loop.slot }

func workerProcess(opts WorkOptions) *boardpb.Process {
	p := proto.CloneOf(cmp.Or(opts.Loop.Process, ThisProcess()))
	p.WorkerId = randomHex(8)
	p.Pattern = opts.Pattern
	p.Policy = &boardpb.WorkerPolicy{Slots: uint32(min(opts.Concurrency, 1<<16)), UntilEmpty: opts.UntilEmpty, RetryForMs: wholeMillis(opts.RetryFor)}
	p.Policy.FinishesWork = opts.FinishesKept
	return p
}

func (w *worker) openLoop(opts LoopOptions, slot int) (loop *Loop, err error) {
	described := opts
	described.Process = proto.CloneOf(w.process)
	described.Process.Slot = new(uint32(slot))
	loop, err = w.b.OpenLoop(w.claiming, described)
	// With RetryFor the description is needed, because the board would otherwise park items in the first outage.
	if errors.Is(err, ErrBadRequest) && w.opts.RetryFor == 0 {
		// The board may have refused the pattern in the worker's description. Open the loop without the description,
		// because the refusal of the first claim explains a bad pattern better.
		loop, err = w.b.OpenLoop(w.claiming, opts)
	}
	if err == nil {
		loop.worker, loop.slot = w, slot
	}
	return loop, err
}

// drainNoticeAfter delays the notice that a worker drains. A worker whose jobs end at once is gone by then, and saves those commits.
const drainNoticeAfter = 200 * time.Millisecond

// announceDrain tells the board when the worker stops claiming, so that the board holds no item back for it.
// It does so by opening and closing a loop whose policy says Draining.
func (w *worker) announceDrain(ctx context.Context) {
	select {
	case <-w.claiming.Done():
	case <-ctx.Done():
	}
	process := proto.CloneOf(w.process)
	process.Policy.Draining = true
	for w.b.c.rest(ctx, drainNoticeAfter) == nil {
		// The call may outlast ctx, because a loop that was left open would make the board go on listing the worker.
		call, cancel := outlast(ctx, time.Second)
		loop, err := w.b.OpenLoop(call, LoopOptions{Label: w.opts.Loop.Label, Process: process})
		if err == nil {
			_ = loop.Close(call) // if this fails, the loop expires by itself
		}
		cancel()
		if !survivable(err) {
			return
		}
	}
}
