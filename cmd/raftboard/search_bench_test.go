//go:build long

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// BenchmarkFiftySearchesAtOnce sends them to the leader of three node processes with 100,000 entries, and writes meanwhile.
func BenchmarkFiftySearchesAtOnce(b *testing.B) {
	check := func(err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(b.Context(), 10*time.Minute)
	defer cancel()
	self, err := os.Executable()
	check(err)
	text, err := os.ReadFile("../../docs/queue.md")
	check(err)
	cluster, err := localcluster.Start(ctx, localcluster.Options{Binary: self, Dir: b.TempDir(), Nodes: 3, As: "scout", Say: func(string, string) {}})
	check(err)
	defer cluster.Close()
	check(cluster.AwaitLevel(ctx))
	board := cluster.Client.Board("default")
	write := func(i int) error {
		value, _ := json.Marshal(strings.ToValidUTF8(string(text[i*7919%(len(text)-300):][:300]), ""))
		_, err := board.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: fmt.Sprint("findings/t", i%1000), Value: value}}})
		return err
	}
	check(concurrent.Each(100_000, 128, write))
	term := cluster.Status(ctx).GetLeader().GetTerm()
	var writes []float64
	fifty := func() {
		searched := make(chan error, 1)
		go func() {
			searched <- concurrent.Each(50, 50, func(int) error {
				_, _, err := board.Find(ctx, &wirepb.FindQuery{Text: "when is an item parked?"}, client.ReadOptions{})
				return err
			})
		}()
		for pace := time.Tick(10 * time.Millisecond); len(searched) == 0; <-pace {
			began := time.Now()
			check(write(len(writes)))
			writes = append(writes, time.Since(began).Seconds()*1000)
		}
		check(<-searched)
	}
	began := time.Now()
	fifty() // the node has no index yet
	cold := time.Since(began)
	for b.Loop() {
		fifty()
	}
	b.ReportMetric(cold.Seconds(), "cold-s")
	slices.Sort(writes)
	b.ReportMetric(writes[len(writes)*99/100], "write-p99-ms")
	b.ReportMetric(float64(cluster.Status(ctx).GetLeader().GetTerm()-term), "elections")
}
