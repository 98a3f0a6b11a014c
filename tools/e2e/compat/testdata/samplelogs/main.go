// Command samplelogs packs recordings of the state machine as fixtures for a release. Its first argument is the directory
// of the recordings. It takes those of all test scripts, and a sample of the others. Its second argument is the
// directory in which it writes one file with the short recordings and two with the long ones.
package main

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// These bounds keep each file below 1 MiB, and the replay of the short logs near two seconds.
const (
	commandsOfAKind = 1000 // a generator or test gives logs until they have this many commands
	commandsOfALog  = 4000 // a longer log is left out, unless it is a script
	shortCommands   = 700
	shortBytes      = 512 << 10
	digestBytes     = 4  // digests do not compress, so they are cut to this; the sums of the snapshots stay whole
	digestEvery     = 16 // a log of more than shortCommands entries keeps one digest in so many; a lasting difference still shows
)

// slowKind has few commands, but takes longer to replay than all short logs together.
const slowKind = "most-dependents-rig"

// recording mirrors the type of that name in the package logs.
type recording struct {
	Name            string
	Log             []*raft.Log
	Results, Served [][][]byte
	Digests         [][]byte
	Halfway, Last   []byte
}

func main() {
	files, err := os.ReadDir(os.Args[1])
	check(err)
	var short, long []recording
	taken := map[string]int{}
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join(os.Args[1], file.Name()))
		check(err)
		rec := recording{Name: file.Name()}
		check(gob.NewDecoder(bytes.NewReader(data)).Decode(&rec))
		kind := strings.TrimRight(rec.Name, "-0123456789")
		commands := rec.commands()
		isShort := commands <= shortCommands && len(data) <= shortBytes
		if strings.Contains(kind, "script-") {
			// Of a long script, keep only the recording that was raised to the release's own feature level.
			// Its name begins with "raised-" and sorts first, so it has been taken by now.
			if !isShort && taken["raised-"+kind] > 0 {
				continue
			}
		} else if taken[kind] >= commandsOfAKind || commands > commandsOfALog || kind == slowKind {
			continue
		}
		if taken[kind] += commands; isShort {
			short = append(short, rec)
		} else {
			long = append(long, rec)
		}
	}
	write("logs-short.gob.zst", short)
	write("logs-long.gob.zst", long[:len(long)/2])
	write("logs-long-2.gob.zst", long[len(long)/2:])
}

func (rec recording) commands() (n int) {
	for _, results := range rec.Results {
		n += len(results)
	}
	return n
}

func write(name string, recordings []recording) {
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	check(err)
	encoder, commands := gob.NewEncoder(compressor), 0
	for _, rec := range recordings {
		for i := range rec.Log {
			rec.Digests[i] = rec.Digests[i][:digestBytes]
			if len(rec.Log) > shortCommands && i%digestEvery != 0 {
				rec.Digests[i] = nil
			}
			shorten(rec.Results[i])
			shorten(rec.Served[i])
		}
		commands += rec.commands()
		check(encoder.Encode(rec))
	}
	check(compressor.Close())
	check(os.WriteFile(filepath.Join(os.Args[2], name), packed.Bytes(), 0o644))
	fmt.Printf("%s has %d logs with %d commands in %d bytes\n", name, len(recordings), commands, packed.Len())
}

func shorten(results [][]byte) {
	for i, data := range results {
		r := &boardpb.Result{}
		check(proto.Unmarshal(data, r))
		short, err := proto.Marshal(decision(r))
		check(err)
		results[i] = short
	}
}

// decision keeps the fields that the function of this name in the package logs compares.
func decision(r *boardpb.Result) *boardpb.Result {
	kept := &boardpb.Result{Outcome: r.Outcome, Code: r.Code, Rev: r.Rev, Key: r.Key, Version: r.Version, Generation: r.Generation,
		Replayed: r.Replayed, Value: r.Value, Tally: r.Tally}
	for _, part := range r.Results {
		kept.Results = append(kept.Results, decision(part))
	}
	return kept
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
