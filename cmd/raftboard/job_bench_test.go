package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// BenchmarkWritesBesideALargeBoard reports the latency of small writes to one board while three node
// processes import, and then fork, another one of 64 MiB. The writes start at a fixed rate, so a stall
// counts once for each write that it holds up.
func BenchmarkWritesBesideALargeBoard(b *testing.B) {
	nodes := launchTrio(b)
	nodes.awaits("ready", ready(3))
	check := func(_ any, err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	dial := func(as string) *client.Client {
		c, err := client.Dial(client.Config{Endpoints: strings.Split(nodes.endpoints, ","), As: as})
		check(c, err)
		b.Cleanup(func() { check(nil, c.Close()) })
		return c
	}
	ctx, op, small := context.Background(), dial("op"), dial("writer").Board("default")
	check(op.CreateBoard(ctx, "large", &boardpb.BoardSettings{MaxBoardBytes: 64 << 20,
		Namespaces: []*boardpb.Namespace{{Pattern: "facts/*", Mode: boardpb.Mode_MODE_APPEND}}}))
	value := []byte(`"` + strings.Repeat("x", 500) + `"`)
	for n := 0; ; n++ { // until the board is full
		var ops []*boardpb.TxnOp
		for i := range 64 {
			ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: fmt.Sprintf("facts/%d-%d", n, i), Value: value}}})
		}
		res, err := op.Board("large").Txn(ctx, nil, ops)
		if client.CodeOf(err) == boardpb.Code_CODE_LIMIT_BOARD_BYTES {
			break
		}
		check(res, err)
	}
	var file bytes.Buffer
	saved, err := op.Board("large").Export(ctx, &file)
	check(saved, err)
	digest, err := hex.DecodeString(saved.Digest)
	check(digest, err)

	measure := func(name string, work func()) {
		began := time.Now()
		took := latenciesDuring(work, func() {
			if _, err := small.Set(ctx, "results/writer/x", []byte("1"), client.SetOptions{Overwrite: true}); err != nil {
				b.Error(err)
			}
		})
		b.ReportMetric(time.Since(began).Seconds(), name+"-s")
		b.ReportMetric(took[len(took)*99/100].Seconds()*1000, name+"-p99-ms")
		b.ReportMetric(took[len(took)-1].Seconds()*1000, name+"-max-ms")
	}
	for b.Loop() {
		check(op.DeleteBoard(ctx, "large"))
		measure("import", func() {
			r := op.RestoreBoard("large")
			check(client.ReadExport(bytes.NewReader(file.Bytes()), func(record *boardpb.SnapshotRecord) error { return r.Record(ctx, record) }))
			began := time.Now()
			check(r.Finish(ctx, saved.Rev, digest, ""))
			b.ReportMetric(time.Since(began).Seconds(), "import-job-s")
		})
		measure("fork", func() { check(op.ForkBoard(ctx, "large", "copy", 0)) })
		check(op.DeleteBoard(ctx, "copy"))
	}
}

// latenciesDuring starts 200 writes a second while work runs, and returns their durations in order.
// Each counts from when it was due, so a stall of this process hides none.
func latenciesDuring(work, write func()) (took []time.Duration) {
	started, answered := make(chan int), make(chan time.Duration)
	go func() {
		const every = 5 * time.Millisecond
		for n, due := 1, time.Now(); ; n, due = n+1, due.Add(every) {
			go func(due time.Time) { write(); answered <- time.Since(due) }(due)
			select {
			case <-time.After(time.Until(due.Add(every))):
			case started <- n:
				return
			}
		}
	}()
	work()
	for range <-started {
		took = append(took, <-answered)
	}
	slices.Sort(took)
	return took
}
