package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Consumer is where raft reads what its peers ask of it.
func (g *guardedTransport) Consumer() <-chan raft.RPC { return g.received }

// receive hands on what peers ask until the node stops, and refuses what raft's main goroutine
// would panic over: a peer that is broken must not take this node with it. The bytes behind a refused
// snapshot are no request, and end their connection.
func (g *guardedTransport) receive() {
	var backlog []raft.RPC // what arrived while raft was busy; each connection has one request in it at most
	for {
		var rpc raft.RPC
		if len(backlog) > 0 {
			rpc = backlog[0]
			backlog = slices.Delete(backlog, 0, 1)
		} else {
			select {
			case rpc = <-g.Transport.Consumer():
			case <-g.closed:
				return
			}
		}
		if err := malformed(rpc.Command); err != nil {
			g.log.Error("refused what a peer sent", "request", fmt.Sprintf("%T", rpc.Command), "error", err)
			rpc.Respond(nil, err)
			continue
		}
		if g.answerPing(&rpc) {
			continue
		}
		g.hearing.note(rpc.Command, true)
		if g.intercept == nil || !g.intercept(&rpc) {
			if rpc.Command = commitOnlyWhatMatches(rpc.Command); g.rewrite != nil {
				rpc.Command = g.rewrite(rpc.Command)
			}
			g.watchArrival(&rpc)
			backlog = g.handOn(rpc, backlog)
		}
		g.hearing.note(rpc.Command, false)
	}
}

// handOn waits until raft takes a request. If that takes long, it answers pings and heartbeats meanwhile, and adds
// the other requests to the backlog.
func (g *guardedTransport) handOn(rpc raft.RPC, backlog []raft.RPC) []raft.RPC {
	select {
	case g.received <- rpc:
		return backlog
	default:
	}
	busy := time.NewTimer(busyAfter)
	defer busy.Stop()
	var arriving <-chan raft.RPC
	for {
		select {
		case g.received <- rpc:
			return backlog
		case <-busy.C:
			if g.answerBusy(&rpc) {
				rpc.RespChan = make(chan raft.RPCResponse, 1) // raft must still hear of its leader
			}
			arriving = g.Transport.Consumer()
		case next := <-arriving:
			if !g.answerPing(&next) && !g.answerBusy(&next) {
				backlog = append(backlog, next)
			}
		case <-g.closed:
			rpc.Respond(nil, errMuted)
			return backlog
		}
	}
}

// commitOnlyWhatMatches lowers the commit index of an append to its last entry. The library commits up to the end
// of the follower's own log instead. If the request holds only entries that the follower has, that log may go on
// with entries that never committed.
func commitOnlyWhatMatches(request any) any {
	r, isAppend := request.(*raft.AppendEntriesRequest)
	if !isAppend || r.LeaderCommitIndex <= r.PrevLogEntry+uint64(len(r.Entries)) {
		return request
	}
	lowered := *r
	lowered.LeaderCommitIndex = r.PrevLogEntry + uint64(len(r.Entries))
	return &lowered
}

// malformed tells what no node of this release sends.
func malformed(request any) error {
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		for i, e := range r.Entries {
			switch {
			case e == nil:
				return fmt.Errorf("entry %d of %d is missing", i+1, len(r.Entries))
			case e.Index != r.PrevLogEntry+uint64(i)+1:
				return fmt.Errorf("entry %d follows entry %d", e.Index, r.PrevLogEntry+uint64(i))
			case e.Type == raft.LogConfiguration:
				if err := checkConfiguration(e.Data); err != nil {
					return fmt.Errorf("entry %d: %w", e.Index, err)
				}
			case e.Type != raft.LogCommand && e.Type != raft.LogNoop && e.Type != raft.LogBarrier:
				return fmt.Errorf("entry %d is of type %v", e.Index, e.Type)
			}
		}
	case *raft.InstallSnapshotRequest:
		if r.SnapshotVersion > 0 { // raft refuses the others, and reads what follows them
			return checkConfiguration(r.Configuration)
		}
	}
	return nil
}

// checkConfiguration tells why data is not the list of a cluster's servers. Raft's decoder knows
// only how to panic.
func checkConfiguration(data []byte) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the list of servers cannot be read: %v", p)
		}
	}()
	servers := raft.DecodeConfiguration(data).Servers
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }) {
		return errors.New("the list of servers has no voter")
	}
	return nil
}
