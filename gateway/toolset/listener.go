package toolset

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

// maxToldLosses bounds the lost leases that a Listener remembers having reported to the model. It needs them only
// for seconds, until both the agent's Keeper and the board have reported the loss.
const maxToldLosses = 4096

// Listener remembers what one live session has been told. The board stores how far the inbox has been read
// only once for each name, so without a Listener, only the first of several sessions that share a name gets
// a message. The zero value is ready for use, and starts from the stored positions.
type Listener struct {
	mu          sync.Mutex
	incarnation string             // identifies the board to which the positions belong
	rev         *uint64            // the revision up to which the news is read; nil: not known yet
	message     *uint64            // the message up to which the inbox is read; nil: not known yet
	ahead       []uint64           // the messages after that position that were read; the slice is replaced and never changed
	untold      map[leaseID]string // the lost leases that the model has yet to hear of, each with its reason
	told        map[leaseID]bool   // the lost leases that it has heard of
}

type leaseID struct {
	key        string
	generation uint64
}

// A loss is a lease or a lock that ended without the agent's doing.
type loss struct {
	leaseID
	why string
}

// Lost adds a loss to the next line of news. It is for losses that the board may be unable to report, because the
// agent's session has ended or the nodes are older. If the board reports it too, the model hears of it once.
func (l *Listener) Lost(key string, generation uint64, why string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.note(leaseID{key, generation}, why)
}

func (l *Listener) note(id leaseID, why string) {
	if l.untold == nil {
		l.untold = map[leaseID]string{}
	}
	if !l.told[id] {
		l.untold[id] = why
	}
}

// regained drops the losses of a key that the agent holds again, because they would tell it to stop its new work.
func (l *Listener) regained(key string, generation uint64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.untold, func(id leaseID, _ string) bool { return id.key == key })
	delete(l.told, leaseID{key, generation}) // a board that was made anew counts generations from 1 again
}

// positions returns how far the session has read its news and its inbox. It is empty if the board's
// stored positions apply.
func (l *Listener) positions() client.NewsOptions {
	if l == nil {
		return client.NewsOptions{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return client.NewsOptions{AfterRev: l.rev, AfterMessage: l.message, ReadAhead: new(l.ahead)}
}

// advance moves the positions past an answer that was read from the position from. It reports false
// if the answer must be read again, because a concurrent call has told some of it, or the board was
// made anew.
func (l *Listener) advance(from *uint64, answer *wirepb.NewsAnswer, at client.Read, incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	anew := l.incarnation != "" && l.incarnation != incarnation
	l.incarnation = incarnation
	if anew {
		l.rev, l.message, l.ahead = nil, nil, nil
		return false
	}
	// Fresh says that the answer has news. Each move replaces the pointer l.rev, so comparing pointers shows a concurrent move.
	if answer.Fresh && l.rev != from {
		return false
	}
	if l.rev == nil || *l.rev < at.Rev {
		l.rev = new(at.Rev)
	}
	if l.message == nil {
		l.message, l.ahead = new(answer.AfterMessage), answer.ReadAhead
	}
	return true
}

// mostReadAhead is how many messages a read of an inbox can leave out.
const mostReadAhead = 64

// read moves the position of the inbox, and notes messages that were read ahead of it. stored says that the board has
// recorded the same. If so, a session that has no position yet does nothing here, because its first news brings both.
func (l *Listener) read(through uint64, ahead []uint64, stored bool) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.message == nil && stored {
		return
	}
	if l.message != nil { // the position never moves back
		through = max(*l.message, through)
	}
	l.message = new(through)
	ahead = slices.DeleteFunc(slices.Concat(l.ahead, ahead), func(n uint64) bool { return n <= *l.message })
	l.ahead = ahead[max(0, len(ahead)-mostReadAhead):]
}

// takeLosses merges the losses that the board has reported with those from Lost. It returns the
// ones that the model has not heard of, sorted by key, and counts them as told.
func (l *Listener) takeLosses(reported []loss) (losses []loss) {
	if l == nil {
		return reported
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, one := range reported {
		l.note(one.leaseID, one.why)
	}
	if l.told == nil || len(l.told) > maxToldLosses {
		l.told = map[leaseID]bool{}
	}
	for id, why := range l.untold {
		losses = append(losses, loss{id, why})
		l.told[id] = true
	}
	clear(l.untold)
	slices.SortFunc(losses, func(a, b loss) int { return cmp.Compare(a.key, b.key) })
	return losses
}
