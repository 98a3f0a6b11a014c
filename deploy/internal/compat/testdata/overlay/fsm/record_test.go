package fsm

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
)

// recording mirrors the type of that name in the package compat of the new tree.
type recording struct {
	Log           []*raft.Log
	Results       [][]byte
	Digests       [][16]byte
	Halfway, Last []byte
}

// TestRecord writes what the released state machine makes of its scripts and random generators.
func TestRecord(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	check(t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		check(t, err)
		record(t, "script-"+filepath.Base(path), run(t, string(text), 1).log)
	}
	n := 0
	rapid.Check(t, func(rt *rapid.T) {
		m := newModelRun(rt)
		rt.Repeat(m.actions())
		n++
		record(t, fmt.Sprint("model-", n), m.log)
		record(t, fmt.Sprint("arbitrary-", n), arbitraryLog(rt))
	})
}

// arbitraryLog holds commands of any shape that a released leader would have proposed.
func arbitraryLog(t *rapid.T) []*raft.Log {
	s := newScript(1)
	for range 60 {
		c := &boardpb.Command{}
		anything(t, c.ProtoReflect(), 4)
		c.Actor, c.Board, c.Loop, c.Seq = everyRole(), "default", "", 0
		if c.Op != nil && isCluster(c) {
			c.Board = ""
		}
		if Check(c) == nil {
			s.now += rapid.SampledFrom([]int64{0, 1, 5_000, 4_000_000}).Draw(t, "time")
			s.apply(c)
		}
	}
	return s.log
}

func record(t *testing.T, name string, log []*raft.Log) {
	var rec recording
	for _, entry := range log {
		var batch boardpb.Batch
		check(t, proto.Unmarshal(entry.Data, &batch))
		// The tests ask for levels that no released leader proposes.
		if batch.Commands[0].GetLevel().GetLevel() <= MaxLevel {
			rec.Log = append(rec.Log, entry)
		}
	}
	machine := New(Options{})
	snapshot := func() []byte {
		var buf bytes.Buffer
		check(t, writeView(&buf, machine.View()))
		return buf.Bytes()
	}
	for i, entry := range rec.Log {
		if i == len(rec.Log)/2 {
			rec.Halfway = snapshot()
		}
		rec.Results = append(rec.Results, mustMarshal(t, machine.Apply(entry).(*Applied).Results[0]))
		rec.Digests = append(rec.Digests, machine.View().Digest())
	}
	rec.Last = snapshot()
	var buf bytes.Buffer
	check(t, gob.NewEncoder(&buf).Encode(rec))
	check(t, os.WriteFile(filepath.Join(os.Getenv("COMPAT_RECORDINGS"), name), buf.Bytes(), 0o600))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
