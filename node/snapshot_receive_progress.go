package node

import (
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"raftboard/node/notready"
)

// arrivingSnapshot counts the bytes of a leader's snapshot, which can take minutes over a thin link.
type arrivingSnapshot struct {
	from  io.Reader
	size  int64
	read  atomic.Int64
	ended atomic.Bool
}

func (g *guardedTransport) watchArrival(rpc *raft.RPC) {
	if r, is := rpc.Command.(*raft.InstallSnapshotRequest); is && r.Size > 0 {
		a := &arrivingSnapshot{from: checkArrival(rpc.Reader, r.Size), size: r.Size}
		rpc.Reader = a
		g.arriving.Store(a)
	}
}

func (a *arrivingSnapshot) Read(b []byte) (int, error) {
	n, err := a.from.Read(b)
	a.read.Add(int64(n))
	a.ended.Store(err != nil) // raft reads to the end even if it refuses the snapshot
	return n, err
}

// unfinished says how much has arrived, or is nil if no snapshot is on its way.
func (a *arrivingSnapshot) unfinished() error {
	if a == nil || a.ended.Load() {
		return nil
	}
	return notready.ReceivingSnapshot.Errorf("catching up: received %d %% of a snapshot of %.1f MiB", 100*a.read.Load()/a.size, float64(a.size)/bytesPerMiB)
}
