package node

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// sendOrder numbers what this node sends as a leader, before it is sent. Positions in one
// counter of one process are compared, never times: many sends may share an instant, and what
// was sent earlier must not pass for later (RAFT P2).
type sendOrder struct {
	last   atomic.Uint64
	shared atomic.Uint64 // see sharedNumber
	rounds atomic.Int32  // that wait for answers

	mu     sync.Mutex
	answer chan struct{} // closed at the next one; nil while nobody waits
}

// number answers the next one.
func (o *sendOrder) number() uint64 { return o.last.Add(1) }

// sharedNumber serves a planted bug. It returns the number of the first round that is still out.
func (o *sendOrder) sharedNumber(own uint64) uint64 {
	if o.rounds.Load() == 0 {
		o.shared.Store(own)
	}
	return o.shared.Load()
}

// nextAnswer returns a channel that is closed when the next acknowledgement has been noted.
func (o *sendOrder) nextAnswer() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.answer == nil {
		o.answer = make(chan struct{})
	}
	return o.answer
}

// answered is called for every acknowledgement, once it is noted.
func (o *sendOrder) answered() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.answer != nil {
		close(o.answer)
		o.answer = nil
	}
}

// sentNumbers are those of the requests that a pipeline has not answered. There are a few.
type sentNumbers struct {
	mu    sync.Mutex
	sent  []sentNumber
	bytes int // of their entries
}

type sentNumber struct {
	request *raft.AppendEntriesRequest
	number  uint64
}

func (s *sentNumbers) put(request *raft.AppendEntriesRequest, number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent = append(s.sent, sentNumber{request, number})
	s.bytes += appendBytes(request)
}

func (s *sentNumbers) size() (requests, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sent), s.bytes
}

// take answers and forgets the number of a request; 0, which passes no round, for an unknown one.
func (s *sentNumbers) take(request *raft.AppendEntriesRequest) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, sent := range s.sent {
		if sent.request == request {
			s.sent = append(s.sent[:i], s.sent[i+1:]...)
			s.bytes -= appendBytes(request)
			return sent.number
		}
	}
	return 0
}

// acknowledged counts those who answered, in this term, something sent after a number.
func (g *guardedTransport) acknowledged(peers []raft.Server, term, after uint64) (count int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range peers {
		if c := g.peers[p.ID]; c.term == term && c.number > after {
			count++
		}
	}
	return count
}
