package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// recording mirrors the type of that name in the package logs of the new tree.
type recording struct {
	Log           []*raft.Log
	Results       [][][]byte
	Served        [][][]byte
	Digests       [][]byte
	Halfway, Last []byte
}

// TestCompatRecordsScriptsAndModels writes what the released state machine makes of its scripts and random generators.
func TestCompatRecordsScriptsAndModels(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	check(t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		check(t, err)
		log := run(t, string(text), 1).log
		record(t, "script-"+filepath.Base(path), log)
		// Most scripts stay at level 1.
		if MaxLevel > 1 && !bytes.Contains(text, []byte(fmt.Sprint("@0s system level ", MaxLevel))) {
			record(t, "raised-script-"+filepath.Base(path), raised(t, log, 1))
		}
	}
	n := 0
	rapid.Check(t, func(rt *rapid.T) {
		m := newModelRun(rt)
		rt.Repeat(m.actions())
		n++
		for kind, log := range map[string][]*raft.Log{"model-": m.log, "arbitrary-": arbitraryLog(rt)} {
			if MaxLevel > 1 { // every fourth log lives through the rise
				log = raised(t, log, max(1, len(log)/2*(n%4/3)))
			}
			record(t, fmt.Sprint(kind, n), log)
		}
	})
}

// raised returns the log with an entry that raises the level to the release's own, after its first n entries.
func raised(t *testing.T, log []*raft.Log, n int) (out []*raft.Log) {
	add := func(entry *raft.Log, batch *boardpb.Batch) {
		out = append(out, &raft.Log{Index: uint64(len(out) + 1), Term: entry.Term, Type: entry.Type, Data: mustMarshal(t, batch)})
	}
	for i, entry := range log {
		batch := &boardpb.Batch{}
		check(t, proto.Unmarshal(entry.Data, batch))
		if tick := batch.Commands[0].GetTick(); tick != nil {
			tick.CheckIndex, tick.CheckDigest = 0, nil // they are those of the other log
		}
		add(entry, batch)
		if i == n-1 {
			batch.Commands = []*boardpb.Command{{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: MaxLevel}}}}
			add(entry, batch)
		}
	}
	return out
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
		if len(batch.Commands) == 0 || batch.Commands[0].GetLevel().GetLevel() <= MaxLevel {
			rec.Log = append(rec.Log, entry)
		}
	}
	var served [][]byte
	machine := New(Options{Served: func(waits []state.Served) {
		for _, wait := range waits {
			served = append(served, mustMarshal(t, wait.R))
		}
	}})
	snapshotSum := func() []byte {
		sum := sha256.New()
		check(t, writeView(sum, machine.View()))
		return sum.Sum(nil)
	}
	for i, entry := range rec.Log {
		if i == len(rec.Log)/2 {
			rec.Halfway = snapshotSum()
		}
		var results [][]byte
		for _, r := range machine.Apply(entry).(*Applied).Results {
			results = append(results, mustMarshal(t, r))
		}
		digest := machine.View().Digest()
		rec.Results, rec.Digests = append(rec.Results, results), append(rec.Digests, digest[:])
		rec.Served, served = append(rec.Served, served), nil
	}
	rec.Last = snapshotSum()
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
