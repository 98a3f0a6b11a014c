package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// withEveryPackedKind is a machine at a level that holds entries, leases, both kinds of event and both kinds of kept result.
func withEveryPackedKind(t testing.TB, level uint32) *rig {
	r := newRig(t)
	if level > 1 {
		r.do(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: level}}})
	}
	keyed := on("w1", "", 0, setOf("claims/a", `"é"`, 0))
	keyed.IdempotencyKey = "once"
	r.do(keyed)
	loop := r.open("w1", "n")
	r.do(on("w1", loop, 1, claimOf("claims/a", 60_000)))
	r.do(on("w1", loop, 2, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: "claims/a", Generation: 1, Reason: "no"}}}))
	r.do(on("w1", loop, 3, appendOf("results/w1/a", "1")))
	r.do(on("w1", loop, 4, setOf("results/w1/a", "2", 9)))
	return r
}

func snapshotPages(t testing.TB, r *rig) (file []byte, pages [][]byte) {
	var buf bytes.Buffer
	if err := writeView(&buf, r.fsm.View()); err != nil {
		t.Fatal(err)
	}
	file = buf.Bytes()
	if _, err := readFrames(&buf, func(frame []byte) error {
		if state.IsPage(frame) {
			pages = append(pages, bytes.Clone(frame))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return file, pages
}

func TestASnapshotHasPagesOnlyFromLevel2AndTheSameRecords(t *testing.T) {
	for level, wantPages := range map[uint32]int{1: 0, 2: 5} {
		r := withEveryPackedKind(t, level)
		file, pages := snapshotPages(t, r)
		if len(pages) != wantPages {
			t.Errorf("level %d: %d pages, want %d", level, len(pages), wantPages)
		}
		var read []*boardpb.SnapshotRecord
		if _, err := ReadSnapshot(bytes.NewReader(file), func(r *boardpb.SnapshotRecord) error { read = append(read, r); return nil }); err != nil {
			t.Fatal(err)
		}
		err := r.fsm.View().Export(func(want *boardpb.SnapshotRecord) error {
			if len(read) == 0 || !proto.Equal(read[0], want) {
				return fmt.Errorf("the file lacks %v", want)
			}
			read = read[1:]
			return nil
		})
		if err != nil || len(read) > 0 {
			t.Errorf("level %d: %v, and %d records too many", level, err, len(read))
		}
	}
}

// A node loads a page directly, and the command line reads it as messages. Both must refuse the same
// pages, and what they take must survive protobuf with its digest.
func FuzzPage(f *testing.F) {
	r := withEveryPackedKind(f, 2)
	_, pages := snapshotPages(f, r)
	for _, page := range pages {
		f.Add(page)
		for i := 1; i < len(page); i += 3 {
			f.Add(page[:i])
			broken := bytes.Clone(page)
			broken[i] ^= 0x81
			f.Add(broken)
		}
	}
	head := &boardpb.SnapshotRecord{Board: "default", Record: &boardpb.SnapshotRecord_Head{Head: r.fsm.View().Board("default").Head()}}
	f.Fuzz(func(t *testing.T, frame []byte) {
		direct, asMessages := state.NewLoader(), state.NewLoader()
		if direct.Load(head) != nil || asMessages.Load(head) != nil {
			t.Fatal("the head was refused")
		}
		records, sound := 0, true
		readErr := state.ReadPage(frame, func(r *boardpb.SnapshotRecord) error {
			data, err := proto.Marshal(r)
			if err != nil || proto.Unmarshal(data, r) != nil {
				t.Fatalf("%v is no message: %v", r, err)
			}
			// Indexes take records as the state machine makes them; a restore checks that before it builds any.
			records, sound = records+1, sound && state.Priority(r.GetLease()) <= state.LastPriority
			return asMessages.Load(r)
		})
		var page state.Page
		err := page.Decode(frame)
		if err == nil {
			err = direct.LoadPage(&page)
		}
		if (err == nil) != (readErr == nil) && (records > 0 || err == nil) {
			t.Fatalf("loading says %v, reading %v", err, readErr)
		}
		if err != nil || !sound {
			return
		}
		header := &boardpb.SnapshotHeader{Cluster: r.fsm.View().Cluster()}
		a, errA := direct.Finish(header)
		b, errB := asMessages.Finish(header)
		if errA != nil || errB != nil || a.Digest() != b.Digest() {
			t.Fatalf("the two states differ (%v, %v)", errA, errB)
		}
	})
}

func TestASetAllocatesAtMostFourTimes(t *testing.T) {
	const batch, runs = 128, 50
	r := withEveryPackedKind(t, 2)
	loop, value := r.open("w1", "sets"), `"`+strings.Repeat("x", 254)+`"`
	var logs []*raft.Log
	for seq := uint64(1); len(logs) <= 2*runs; {
		var commands []*boardpb.Command
		for ; len(commands) < batch; seq++ {
			c := on("w1", loop, seq, setOf(fmt.Sprintf("results/w1/k%d", len(commands)), value, uint64(len(logs))))
			c.Floor = seq - uint64(len(commands))
			commands = append(commands, c)
		}
		logs = append(logs, r.entry(commands...))
	}
	r.fsm.ApplyBatch(logs[:runs])
	logs = logs[runs:]
	each := testing.AllocsPerRun(runs, func() {
		r.fsm.ApplyBatch(logs[:1])
		logs = logs[1:]
	}) / batch
	t.Logf("%.2f allocations", each)
	if got := r.fsm.View().Board("default").Key("results/w1/k0").NewestVersion(); each > 4 || got != 2*runs+1 {
		t.Errorf("%.2f allocations for each set, up to version %d", each, got)
	}
}

// Names from a large version end up in indexes and kept results, and its bytes came in a log entry with small ones.
func TestSmallRecordsDoNotKeepATrimmedLargeOneAlive(t *testing.T) {
	const keys, size = 300, 60_000
	r := withEveryPackedKind(t, 2)
	r.settings(&boardpb.BoardSettings{HistoryVersions: 1})
	before := heap()
	for i := range keys {
		who := fmt.Sprintf("w%d", i+2)
		key := "results/" + who + "/k"
		conflict := on(who, "", 0, setOf(key, "1", 9))
		conflict.IdempotencyKey = "conflict"
		r.fsm.Apply(r.entry(on(who, "", 0, setOf(key, `"`+strings.Repeat("x", size)+`"`, 0)), on(who, "", 0, setOf(key+"2", "1", 0)), conflict))
		if res := r.do(on(who, "", 0, setOf(key, "1", 1))); res.Version != 2 {
			t.Fatal(res)
		}
	}
	grown := int64(keys * size)
	for i := 0; i < 100 && grown > keys*size/4; i++ { // each round lets go of the Views that the collector has found
		r.do(on("w1", "", 0, appendOf("facts/a", "1")))
		grown = int64(heap()) - int64(before)
	}
	if grown > keys*size/4 {
		t.Errorf("the heap grew by %d bytes, and %d were trimmed", grown, keys*size)
	}
	runtime.KeepAlive(r)
}

// The snapshot has more pages than the loader has buffers, so a record that pointed into one would change.
func TestLargeRecordsSurviveASnapshotAndShareTheirLists(t *testing.T) {
	r := withEveryPackedKind(t, 2)
	loop := r.open("w1", "large")
	for i := range 300 {
		key, text := fmt.Sprintf("claims/k%d", i), strings.Repeat(fmt.Sprintf("%04d", i), 120)
		r.do(on("w1", "", 0, setOf(key, `"`+strings.Repeat(text, 1+i%10)+`"`, 0)))
		for generation := range uint64(3) {
			r.do(on("w1", loop, 0, claimOf(key, 60_000)))
			r.do(on("w1", loop, 0, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: key, Generation: generation + 1, Reason: text}}}))
		}
	}
	for _, f := range []*FSM{r.fsm, r.restored()} {
		if why := addsUp(f.View().Board("default")); why != "" {
			t.Error(why)
		}
	}
	b := r.fsm.View().Board("default")
	if now, before := b.Lease("claims/k299"), b.At(b.Rev()-2).Lease("claims/k299"); now.Previous[1] != before.Previous[0] {
		t.Error("two states of a lease each hold a copy of an earlier attempt")
	}
}
