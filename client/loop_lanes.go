package client

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
)

const (
	counterDigits   = 12  // hex digits at the end of a lane's key
	lanesPerCommand = 256 // the nodes refuse to forget more at once
	forgetTimeout   = 2 * time.Second
)

// A lane is a series of idempotency keys that one call at a time uses. A
// board remembers only the newest key of a lane and refuses the earlier ones. A client therefore
// needs as many keys as it has calls at once, however many writes it makes.
type lane struct {
	name    string
	counter uint64
	// unanswered is set for good once a request got no answer. That request may still arrive, and
	// only the lane's record on the board keeps it from running.
	unanswered bool
	isRefused  bool            // the board had no room for it at its last use
	crowded    map[string]bool // the boards that hold many keys, and have asked the client to free this lane when the client closes
}

// lanes hands out the idempotency keys of one Client.
type lanes struct {
	writing turn // a semaphore that bounds the writes in flight, and so the number of lanes

	mu     sync.Mutex
	free   []*lane
	byName map[string]*lane
}

func newLanes() *lanes {
	return &lanes{writing: make(turn, maxPending), byName: map[string]*lane{}}
}

// ReserveKey makes an idempotency key for a caller that has to know the key of its command, for
// example to cancel a wait. Pass it to WithIdempotencyKey, use it with this Client only, and call
// release once you will not ask for the answer again. Unlike a key of your own, it then stops
// counting towards the board's limit on keys.
func (c *Client) ReserveKey() (key string, release func()) {
	ls := c.lanes
	ls.mu.Lock()
	defer ls.mu.Unlock()
	var l *lane
	if n := len(ls.free); n > 0 {
		l, ls.free = ls.free[n-1], ls.free[:n-1]
	} else {
		l = &lane{name: "lane:" + randomHex(12) + ":", crowded: map[string]bool{}}
		ls.byName[l.name] = l
	}
	l.counter++
	l.isRefused = false
	digits := strconv.FormatUint(l.counter, 16)
	key = l.name + strings.Repeat("0", counterDigits-len(digits)) + digits
	return key, sync.OnceFunc(func() {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		if l.isRefused { // as the next to be used, it would hide the lanes for which the board has room
			ls.free = slices.Insert(ls.free, 0, l)
		} else {
			ls.free = append(ls.free, l)
		}
	})
}

// keyFor returns the key that the caller chose, or reserves one.
func (c *Client) keyFor(ctx context.Context) (key string, release func()) {
	if key := stringFrom(ctx, identityKey); key != "" {
		return key, func() {}
	}
	return c.ReserveKey()
}

// assignKey gives a write its key. It waits while as many writes are under way as a session
// carries, so that a burst of callers does not leave a lane for each of them on the board.
func (c *Client) assignKey(ctx context.Context, cmd *boardpb.Command) (release func(), err error) {
	// A command that waits takes no place in the semaphore, or it could keep out the write that would end its wait.
	if waitOf(cmd) > 0 {
		cmd.IdempotencyKey, release = c.keyFor(ctx)
		return release, nil
	}
	writing := c.lanes.writing
	if !writing.tryTake() {
		ctx, cancel := c.withCallTimeout(ctx)
		defer cancel()
		if err := writing.take(ctx); err != nil {
			return nil, unanswered(boardpb.Proposed_PROPOSED_NO, err, "%d writes of this client wait for answers", cap(writing))
		}
	}
	key, releaseKey := c.keyFor(ctx)
	cmd.IdempotencyKey = key
	return func() { releaseKey(); writing.give() }, nil
}

// record notes what one try of a command means for the command's lane, if it has one. lost says that the try got no answer.
func (ls *lanes) record(cmd *boardpb.Command, res *boardpb.Result, lost bool) {
	lost = lost || res.GetProposed() == boardpb.Proposed_PROPOSED_UNKNOWN
	key := cmd.GetIdempotencyKey()
	isRefused := res.GetCode() == boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS
	hasNews := lost || isRefused || res.GetForgetLane()
	if !hasNews || len(key) < counterDigits {
		return
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	switch l := ls.byName[key[:len(key)-counterDigits]]; {
	case l == nil: // the caller has chosen the key
	case lost:
		l.unanswered = true
	case isRefused:
		l.isRefused = true
	default:
		l.crowded[cmd.Board] = true
	}
}

// retire takes the free lanes out of use, and lists by board those that should be forgotten.
func (ls *lanes) retire() map[string][]string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	byBoard := map[string][]string{}
	for _, l := range ls.free {
		if l.unanswered {
			continue
		}
		for board := range l.crowded {
			byBoard[board] = append(byBoard[board], l.name)
		}
	}
	ls.free = nil
	return byBoard
}

// ForgetLanes frees up to 256 lanes of a caller that numbers its own idempotency keys. A lane is named
// by its key without the counter. None of its commands may still be on their way.
func (c *Client) ForgetLanes(ctx context.Context, board string, lanes []string) (*boardpb.Result, error) {
	op := &boardpb.ForgetLanes{Board: board, Lanes: lanes}
	ans, err := c.do(ctx, &boardpb.Command{Op: &boardpb.Command_ForgetLanes{ForgetLanes: op}})
	if err != nil {
		return nil, err
	}
	return refusal(ans.result)
}

// forgetLanes frees this client's lanes on the boards that asked for it. A lane stays if one of its requests got no answer, or if it
// was used to change the cluster setting grace.
func (c *Client) forgetLanes() {
	ctx, cancel := context.WithTimeout(c.ctx, forgetTimeout)
	defer cancel()
	for board, names := range c.lanes.retire() {
		for part := range slices.Chunk(names, lanesPerCommand) {
			if _, err := c.ForgetLanes(ctx, board, part); err != nil {
				return // the keys lapse within the hour
			}
		}
	}
}

// keyShortage remembers that a board was at its limit of idempotency keys. Work batches and completions that also claim need a key where
// their parts alone may not. So for a while the client sends the parts at once, and spares each call a refusal.
type keyShortage struct{ seenAt atomic.Pointer[time.Time] }

func (s *keyShortage) note() { s.seenAt.Store(new(time.Now())) }

func (s *keyShortage) lasts() bool {
	seenAt := s.seenAt.Load()
	return seenAt != nil && time.Since(*seenAt) < time.Minute
}
