package node_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/node/nodetest"
)

var (
	largeEntries = flag.Int("large-entries", 100_000, "entries of 256 bytes that BenchmarkLargeState writes beside")
	largeDir     = flag.String("large-dir", "", "a directory to keep them in, and to find them in the next time")
)

const (
	largeBoard   = 62_500 // entries of one board, which may hold 64 MiB
	largeWriters = 16
	largeWhile   = 4 * time.Second // that a phase lasts at least
)

// largeNode is one real node on a real disk, with a network nobody else is on.
type largeNode struct {
	b    *testing.B
	path string
	node *node.Node
	dir  *node.Dir
}

func (l *largeNode) start(first bool) {
	l.b.Helper()
	dir, err := node.OpenDir(l.path, node.Want{NodeName: "n0"})
	if err != nil {
		l.b.Fatal(err)
	}
	l.dir = dir
	stores, err := node.OpenStores(dir, nil)
	if err != nil {
		l.b.Fatal(err)
	}
	intent := node.NewIntent("large", "large", []*boardpb.Node{{Id: "id-0", Name: "n0", RaftAddr: "n0:1", GrpcAddr: "n0:2", Version: "test", MaxLevel: fsm.MaxLevel}})
	if first {
		if err := node.Bootstrap("id-0", stores, intent); err != nil {
			l.b.Fatal(err)
		}
	}
	cfg := node.Config{ID: "id-0", Name: "n0", ClusterID: "large", ClusterName: "large", Version: "test", RaftAddr: "n0:1", GRPCAddr: "n0:2",
		Founders: intent.Nodes(), SnapshotInterval: time.Hour, Die: func(err error) { l.b.Log(err) }}
	began := time.Now()
	if l.node, err = node.Open(cfg, node.NewTransport(nodetest.NewNetwork(0).Listen("id-0"), nil), stores); err != nil {
		l.b.Fatal(err)
	}
	opened := time.Since(began)
	for changed := l.node.LeaderChanged(); !l.node.IsLeader(); changed = l.node.LeaderChanged() {
		<-changed
	}
	if !first {
		l.b.ReportMetric(opened.Seconds(), "s-open")
		l.b.ReportMetric(time.Since(began).Seconds(), "s-ready")
	}
}

func (l *largeNode) stop() {
	l.b.Helper()
	if err := errors.Join(l.node.Close(context.Background()), l.dir.Close()); err != nil {
		l.b.Fatal(err)
	}
}

func (l *largeNode) do(c *boardpb.Command) {
	if r, err := l.node.Propose(context.Background(), c); err != nil || r.Outcome != boardpb.Outcome_OUTCOME_OK {
		l.b.Errorf("%v, %v", r, err)
	}
}

// set overwrites entry i of the large state.
func (l *largeNode) set(i int, value []byte) *boardpb.Set {
	return &boardpb.Set{Key: fmt.Sprintf("results/op/k%d", i), Value: value, Overwrite: true}
}

func (l *largeNode) write(i int, value []byte) {
	l.do(&boardpb.Command{Actor: writer, Board: fmt.Sprintf("b%d", i/largeBoard), Op: &boardpb.Command_Set{Set: l.set(i, value)}})
}

var writer = &boardpb.Actor{Principal: "op", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_WORKER}}

// fill writes the large state, each board by a goroutine of its own.
func (l *largeNode) fill(value []byte) {
	var all sync.WaitGroup
	for first := 0; first < *largeEntries; first += largeBoard {
		name := fmt.Sprintf("b%d", first/largeBoard)
		l.do(create(name))
		all.Go(func() {
			for i := first; i < min(first+largeBoard, *largeEntries); {
				txn := &boardpb.Txn{}
				for ; i < min(first+largeBoard, *largeEntries) && len(txn.Ops) < state.MaxTxn; i++ {
					txn.Ops = append(txn.Ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Set{Set: l.set(i, value)}})
				}
				l.do(&boardpb.Command{Actor: writer, Board: name, Op: &boardpb.Command_Txn{Txn: txn}})
			}
		})
	}
	all.Wait()
}

// BenchmarkLargeState tells how long writes wait while something large goes on beside them: how
// long a median, a rare and the longest one takes. Then how long the node takes to start again.
func BenchmarkLargeState(b *testing.B) {
	l := &largeNode{b: b, path: cmp.Or(*largeDir, filepath.Join(b.TempDir(), "n0"))}
	value := fmt.Appendf(nil, `"%0254d"`, 7)
	if _, err := os.Stat(l.path); errors.Is(err, os.ErrNotExist) {
		l.start(true)
		began := time.Now()
		l.fill(value)
		b.Logf("%d entries written in %v", *largeEntries, time.Since(began).Round(time.Millisecond))
		l.snapshot()
		l.stop()
	}
	b.Run("restart", func(b *testing.B) {
		l.b = b
		l.start(false)
	})
	l.b = b
	for _, beside := range []struct {
		name string
		do   func()
	}{
		{"nothing", func() {}},
		{"a snapshot", l.snapshot},
		{"an export", l.export},
	} {
		b.Run("beside "+beside.name, func(b *testing.B) { l.beside(b, value, beside.do) })
	}
	l.stop()
}

// snapshot takes one, reads it back, and cuts the log.
func (l *largeNode) snapshot() {
	r, _, _, err := l.node.Snapshot(context.Background())
	if err != nil {
		l.b.Error(err)
		return
	}
	r.Close()
}

func (l *largeNode) export() {
	v := l.node.View()
	for _, name := range v.BoardNames() {
		if err := v.Board(name).Export(func(r *boardpb.SnapshotRecord) error {
			_, err := proto.Marshal(r)
			return err
		}); err != nil {
			l.b.Error(err)
		}
	}
}

func (l *largeNode) beside(b *testing.B, value []byte, do func()) {
	var over atomic.Bool
	var all sync.WaitGroup
	took := make([][]time.Duration, largeWriters)
	for w := range largeWriters {
		all.Go(func() {
			for !over.Load() {
				began := time.Now()
				l.write(rand.IntN(*largeEntries), value)
				took[w] = append(took[w], time.Since(began))
			}
		})
	}
	began := time.Now()
	do()
	lasted := time.Since(began)
	if lasted < largeWhile {
		<-time.After(largeWhile - lasted)
	}
	over.Store(true)
	all.Wait()
	every := slices.Concat(took...)
	slices.Sort(every)
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	b.ReportMetric(ms(every[len(every)/2]), "ms-p50")
	b.ReportMetric(ms(every[len(every)*99/100]), "ms-p99")
	b.ReportMetric(ms(every[len(every)*999/1000]), "ms-p99.9")
	b.ReportMetric(ms(every[len(every)-1]), "ms-max")
	b.ReportMetric(float64(len(every))/time.Since(began).Seconds(), "writes/s")
	b.ReportMetric(lasted.Seconds(), "s-it-took")
}
