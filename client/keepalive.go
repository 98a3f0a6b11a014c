package client

import (
	"container/heap"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// keeper renews every loop that this client opened, and through them every lease. One
// goroutine decides when; a round does the sending: one keepalive for up to 256 loops of a
// board. Loops that are renewed together stay together, so that thousands of them make even
// traffic, and one that has to be heard of at once does not bring all others along. A round
// that fails is followed by another until it succeeds: there is no last renewal.
type keeper struct {
	c    *Client
	wake chan struct{}

	mu     sync.Mutex
	boards map[*Board]*upkeep
}

// upkeep is the loops of one board; guarded by keeper.mu.
type upkeep struct {
	agenda   agenda
	loops    int // in care, with those that a round has
	rounds   int // under way
	failures int // since the last success
}

// Bounds of the pace: never faster, and a round never shorter, whatever the durations.
const (
	shortestInterval = 50 * time.Millisecond
	shortestRound    = 200 * time.Millisecond
	// roundsAtOnce of one board are under way at most. One board never holds up another.
	roundsAtOnce = 64
	// loopsPerCommand is what one keepalive may renew, and maxLeases what it may let go:
	// the nodes refuse more.
	loopsPerCommand = 256
)

func newKeeper(c *Client) *keeper {
	return &keeper{c: c, wake: make(chan struct{}, 1), boards: map[*Board]*upkeep{}}
}

// run launches rounds when they are due until the client closes.
func (k *keeper) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(k.launch())
		select {
		case <-timer.C:
		case <-k.wake:
		case <-k.c.ctx.Done():
			return
		}
	}
}

// launch starts the rounds that are due and says when to look again.
func (k *keeper) launch() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	now, wait := time.Now(), time.Hour
	for b, u := range k.boards {
		for u.rounds < roundsAtOnce {
			loops := u.agenda.next(now)
			if len(loops) == 0 {
				break
			}
			for _, l := range loops {
				l.care.due = now.Add(time.Hour) // what hurry sets during the round counts
			}
			u.rounds++
			if !k.c.start(func() { k.round(b, u, loops) }) {
				return time.Hour // the client closes
			}
		}
		if u.rounds < roundsAtOnce && len(u.agenda) > 0 { // the end of a round wakes too
			wait = min(wait, u.agenda[0].care.due.Sub(now))
		}
	}
	return wait
}

func (k *keeper) nudge() {
	concurrent.Notify(k.wake)
}

// add takes a loop into care; it was heard of at heard.
func (k *keeper) add(l *Loop, heard time.Time) {
	k.mu.Lock()
	u := k.boards[l.b]
	if u == nil {
		u = &upkeep{}
		k.boards[l.b] = u
	}
	u.loops++
	l.care = care{taken: true, due: heard.Add(l.ttl / 3)}
	heap.Push(&u.agenda, l)
	k.mu.Unlock()
	k.nudge()
}

// remove takes a loop out of care; the last one takes its board along.
func (k *keeper) remove(l *Loop) {
	k.mu.Lock()
	defer k.mu.Unlock()
	u := k.boards[l.b]
	if u == nil || !l.care.taken {
		return
	}
	l.care.taken = false
	if l.care.place >= 0 {
		heap.Remove(&u.agenda, l.care.place)
	}
	if u.loops--; u.loops == 0 {
		delete(k.boards, l.b)
	}
}

// grew says that a loop needs its next renewal by due.
func (k *keeper) grew(l *Loop, due time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if u := k.boards[l.b]; u != nil && l.care.taken && u.agenda.sooner(l, due) {
		k.nudge()
	}
}

// hurry asks for a renewal of a loop at once: there is a floor or a let-go that the server
// should hear of before anything is renewed again.
func (k *keeper) hurry(l *Loop) { k.grew(l, time.Now()) }

// round renews some loops of one board once.
func (k *keeper) round(b *Board, u *upkeep, loops []*Loop) {
	start := time.Now()
	interval, left := pace(loops, start)
	ok := true
	for rest := loops; len(rest) > 0; {
		part := fitting(rest)
		rest = rest[len(part):]
		// A round ends while time is left for another: each try is shorter than what
		// the lease next to its deadline has left.
		ctx, cancel := context.WithTimeout(k.c.ctx, max(min(interval, left/2, k.c.cfg.Timeout), shortestRound))
		ok = b.renewAll(ctx, part, 3*interval) && ok
		cancel()
	}

	k.mu.Lock()
	u.rounds--
	again := time.Now().Add(backoff(u.failures, shortestInterval, min(interval, time.Second)))
	if ok {
		u.failures = 0
	} else {
		u.failures++
	}
	for _, l := range loops {
		if !l.care.taken {
			continue
		}
		next := again
		if ok {
			next = start.Add(l.interval())
		}
		if next.Before(l.care.due) {
			l.care.due = next
		}
		heap.Push(&u.agenda, l)
	}
	k.mu.Unlock()
	k.nudge()
}

// interval is a third of the shortest of the loop's ttl and the durations of its leases.
func (l *Loop) interval() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	interval := l.ttl / 3
	for lease := range l.leases {
		interval = min(interval, lease.Duration()/3)
	}
	l.runningOn = slices.DeleteFunc(l.runningOn, func(lease *Lease) bool { return !lease.hasJob.Load() })
	for _, lease := range l.runningOn {
		interval = min(interval, lease.Duration()/3)
	}
	return max(interval, shortestInterval)
}

// pace gives the shortest interval, and the time left of the lease that has least.
func pace(loops []*Loop, now time.Time) (interval, left time.Duration) {
	interval, left = time.Hour, time.Hour
	for _, l := range loops {
		interval = min(interval, l.interval())
		for _, lease := range l.Leases() {
			if d := lease.Deadline().Sub(now); d > 0 { // haste cannot help a lease that is in doubt
				left = min(left, d)
			}
		}
	}
	return interval, left
}

// renewal is what one keepalive says of one loop: renew it and its leases granted below
// the floor, but not those it let go.
type renewal struct {
	loop  *Loop
	floor uint64
	letGo []*boardpb.LeaseRef
}

func (l *Loop) renewal() renewal {
	r := renewal{loop: l}
	if !l.attached {
		r.floor = l.win.lowest()
	}
	l.mu.Lock()
	r.letGo = append(r.letGo, l.letGo...)
	l.mu.Unlock()
	return r
}

// fitting gives as many renewals as one command may hold, of the first of loops and of at
// least one. A loop goes with everything it let go or not at all: what is left out would be
// renewed along with it.
func fitting(loops []*Loop) (part []renewal) {
	letGo := 0
	for _, l := range loops {
		r := l.renewal()
		letGo += len(r.letGo)
		if len(part) > 0 && (len(part) == loopsPerCommand || letGo > maxLeases) {
			break
		}
		part = append(part, r)
	}
	return part
}

// keepaliveOf makes one renewal for loops of a board, with the leases they let go.
func keepaliveOf(part []renewal) *boardpb.Command {
	op := &boardpb.LoopKeepalive{}
	for _, r := range part {
		op.Loops = append(op.Loops, &boardpb.LoopRenewal{Loop: r.loop.id, Floor: r.floor})
		op.LetGo = append(op.LetGo, r.letGo...)
	}
	return &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: op}}
}

// keptAlive takes the answer to a keepalive, and moves the deadlines of the leases it covers:
// those granted below the floor it carried.
func keptAlive(part []renewal, ans answer) error {
	if _, err := refusal(ans.result); err != nil {
		return err
	}
	status := map[string]*boardpb.LoopStatus{}
	for _, s := range ans.result.Loops {
		status[s.Loop] = s
	}
	for _, r := range part {
		if s := status[r.loop.id]; s != nil && over(s) {
			r.loop.end(ans.result)
			continue
		}
		r.acknowledged(ans.sentAt)
	}
	return nil
}

// notRenewed looks whether what a keepalive failed with is for good.
func (l *Loop) notRenewed(err error) {
	var e *Error
	if !errors.As(err, &e) {
		return
	}
	switch e.Result.Code {
	case boardpb.Code_CODE_RESET, boardpb.Code_CODE_STOPPING:
		l.end(e.Result)
	case boardpb.Code_CODE_UNAUTHENTICATED: // and no other token has taken its place
		for _, lease := range l.Leases() {
			lease.refused(e.Result)
		}
	}
}

// over says that a loop will not come back.
func over(s *boardpb.LoopStatus) bool {
	switch s.Code {
	case boardpb.Code_CODE_LOOP_ENDED, boardpb.Code_CODE_NOT_FOUND, boardpb.Code_CODE_FORBIDDEN:
		return true
	}
	return s.State == boardpb.LoopState_LOOP_STATE_ENDED
}

// acknowledged notes that a keepalive sent at sentAt was done. What the loop let go
// meanwhile is behind what was told.
func (r renewal) acknowledged(sentAt time.Time) {
	l := r.loop
	l.mu.Lock()
	if told := len(r.letGo); told > 0 {
		l.letGo = l.letGo[slices.Index(l.letGo, r.letGo[told-1])+1:]
	}
	held := l.held()
	l.mu.Unlock()
	for _, lease := range held {
		if lease.coveredBy(r.floor) {
			lease.renewed(sentAt)
		}
	}
}

// coveredBy says whether a keepalive with this floor renews the lease.
func (l *Lease) coveredBy(floor uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Only a heartbeat proves that a lease in doubt still holds. Another process of the loop may have taken the news of its end.
	if l.inDoubt() {
		return false
	}
	return !l.explicit && (l.grantSeq == 0 || l.grantSeq < floor)
}
