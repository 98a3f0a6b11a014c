package node

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft bounds an append by its number of entries, which must be low because they may be large. A follower that gets so
// few small entries in each round trip would never catch up over a long link. So the node fills the append up to a size,
// which grows while the follower answers such appends quickly.
const (
	maxAppendBytes   = maxAppendEntries * maxBatchBytes
	leastFilledBytes = 64 << 10
	quickAppend      = time.Second
	maxFilledEntries = 1024
)

// fillAppend adds further entries to a request that has raft's largest number of entries, until it holds upTo bytes. Raft takes
// the follower's next index from the same request, so it does not send them again.
func (n *Node) fillAppend(req *raft.AppendEntriesRequest, upTo int) {
	if !n.opened.Load() {
		return
	}
	entries := req.Entries
	size := appendBytes(req)
	last := n.raft.LastIndex()
	for next := entries[len(entries)-1].Index + 1; next <= last && len(entries) < maxFilledEntries; next++ {
		entry := new(raft.Log)
		if size >= upTo || n.cachedLog.GetLog(next, entry) != nil {
			break
		}
		entries = append(entries, entry)
		size += len(entry.Data)
	}
	// Another leader's entries get into this log only after the term has risen. So if the term is still that of the request, all
	// added entries come from this leader's log.
	if n.raft.CurrentTerm() == req.Term {
		req.Entries = entries
	}
}

// fillFor fills a request, unless raft is still searching for the place where the peer's log matches.
func (g *guardedTransport) fillFor(id raft.ServerID, req *raft.AppendEntriesRequest) {
	if g.fill == nil || len(req.Entries) < maxAppendEntries {
		return
	}
	c, _ := g.contact(id)
	if isMatchFound := c.term == req.Term && c.log > 0; isMatchFound {
		g.fill(req, max(c.fillTo, leastFilledBytes))
	}
}

// adaptFill doubles the size to which a peer's appends are filled if it has answered a full one quickly, and otherwise halves it.
func (g *guardedTransport) adaptFill(id raft.ServerID, req *raft.AppendEntriesRequest, took time.Duration) {
	if len(req.Entries) < maxAppendEntries {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if c, known := g.peers[id]; known {
		if size := appendBytes(req); took < quickAppend {
			c.fillTo = min(max(c.fillTo, 2*size), maxAppendBytes-maxBatchBytes)
		} else {
			c.fillTo /= 2
		}
		g.peers[id] = c
	}
}

func appendBytes(req *raft.AppendEntriesRequest) (size int) {
	for _, e := range req.Entries {
		size += len(e.Data)
	}
	return size
}
