package node

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's pipeline can block itself for ever (hashicorp/raft#612). With two requests in flight
// its channels hold nothing; when a follower refuses an append, the reader of answers ends,
// and one more request that is sent then waits for the reader of the connection, who waits to
// hand over an answer nobody takes. The follower gets heartbeats and never another entry, and
// a leader in that state cannot shut down. A buffer between the two is enough to let both go on.
const pipelineAnswers = 16 + mostInFlight

// The bounds of what a pipeline has in flight. A near follower gets few requests, so that the entries which come meanwhile
// share one request and one sync (RAFT P28). A far one gets more: see moreInFlight.
const (
	nearRequests     = 2
	maxPipelineBytes = 2 * maxAppendBytes
)

// AppendEntriesPipeline answers a pipeline whose answers wait in a buffer, and are counted by the
// read fence: under load nearly all of them come this way.
func (g *guardedTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := g.openPipeline(id, to, make(chan raft.AppendFuture, pipelineAnswers))
	if err != nil {
		return nil, err
	}
	return p, nil
}

// openPipeline passes the answers on to a channel. Without one it only notes them, and closes at the first error.
func (g *guardedTransport) openPipeline(id raft.ServerID, to raft.ServerAddress, answers chan raft.AppendFuture) (*bufferedPipeline, error) {
	if g.muted.Load() {
		return nil, errMuted
	}
	inner, err := g.Transport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	p := &bufferedPipeline{AppendPipeline: inner, g: g, to: id, answers: answers, room: make(chan struct{}, 1), closed: make(chan struct{})}
	go p.run()
	return p, nil
}

// bufferedPipeline keeps answers for a reader that may be gone. Its goroutine ends with Close,
// which raft calls when the sender stops.
type bufferedPipeline struct {
	raft.AppendPipeline
	g       *guardedTransport
	to      raft.ServerID
	numbers sentNumbers
	answers chan raft.AppendFuture
	room    chan struct{} // one token: a request was answered
	closed  chan struct{}
	once    sync.Once
}

func (p *bufferedPipeline) run() {
	defer func() { _ = p.Close() }()
	var failed error // after an error, a late answer could be taken for that of the next request
	for {
		select {
		case answer := <-p.AppendPipeline.Consumer():
			failed = cmp.Or(failed, answer.Error())
			p.g.adaptFill(p.to, answer.Request(), time.Since(answer.Start()))
			p.g.answered(p.to, p.numbers.take(answer.Request()), answer.Request(), answer.Response(), failed)
			select {
			case p.room <- struct{}{}:
			default:
			}
			if p.answers == nil {
				if failed != nil {
					return
				}
				continue
			}
			select {
			case p.answers <- answer:
				continue
			case <-p.closed:
				return
			default:
			}
			full := time.NewTimer(rpcTimeout)
			select {
			case p.answers <- answer:
				full.Stop()
			case <-p.closed:
				full.Stop()
				return
			case <-full.C: // nobody reads: let the sender go too
				return
			}
		case <-p.closed:
			return
		case <-p.g.closed:
			return
		}
	}
}

// farBehind is how many committed entries a follower may lack besides those of a full request. Raft's
// pipeline sends one request for each entry that comes, or for each CommitTimeout when none does, so that
// 1,000 entries took 9 s. Without one it sends them one after the other, and then begins the next pipeline.
// A follower whose disk hung for a moment is not worth that, and a far one is faster in the pipeline.
const farBehind = 4 * maxAppendEntries

var errBehind = errors.New("the follower is far behind, and gets what it lacks without the pipeline")

// AppendEntries sends, unless the node has stopped. The answer may come before the call below
// returns, so the number is there before.
func (p *bufferedPipeline) AppendEntries(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.g.muted.Load() {
		return nil, errMuted
	}
	p.g.fillFor(p.to, req)
	more := moreInFlight(p.g.trips.to(p.to))
	if n := len(req.Entries); more == 0 && n >= maxAppendEntries && req.Entries[n-1].Index+farBehind < req.LeaderCommitIndex {
		return nil, errBehind
	}
	p.numbers.put(req, p.g.order.number())
	future, err := p.AppendPipeline.AppendEntries(req, resp)
	for err == nil { // raft makes its next request when this call returns
		if requests, bytes := p.numbers.size(); requests < nearRequests+more && bytes < maxPipelineBytes {
			break
		}
		select {
		case <-p.room:
		case <-p.closed:
			return nil, raft.ErrPipelineShutdown
		}
	}
	return future, err
}

// Consumer is where raft reads answers.
func (p *bufferedPipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close ends the pipeline.
func (p *bufferedPipeline) Close() error {
	var err error
	p.once.Do(func() {
		close(p.closed)
		err = p.AppendPipeline.Close()
	})
	return err
}
