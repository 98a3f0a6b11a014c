package query

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// boardOfFindings has pieces of 300 bytes of the manual, perKey to a key.
func boardOfFindings(t testing.TB, count, perKey int) *state.Board {
	return machineOfFindings(t, count, perKey).View().Board("default")
}

func machineOfFindings(t testing.TB, count, perKey int) *fsm.FSM {
	t.Helper()
	pages, _ := filepath.Glob("../../../docs/*.md")
	var manual []byte
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		manual = append(manual, text...)
	}
	machine, scout := fsm.New(fsm.Options{}), &boardpb.Actor{Principal: "scout", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
	commands := []*boardpb.Command{{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: fsm.MaxLevel}}},
		{Actor: scout, Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{MemoryBudgetBytes: new(uint64(8 << 30))}}}}
	for n := range count {
		value, _ := json.Marshal(strings.ToValidUTF8(string(manual[n*7919%(len(manual)-300):][:300]), ""))
		commands = append(commands, &boardpb.Command{Board: "default", Actor: scout,
			Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: fmt.Sprintf("findings/t%d", n%(count/perKey)), Value: value}}})
		if len(commands) == 1000 || n == count-1 {
			data, _ := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: 1}, Commands: commands})
			machine.ApplyBatch([]*raft.Log{{Index: uint64(n + 1), Term: 1, Data: data}})
			commands = nil
		}
	}
	return machine
}

func TestACancelledSearchStopsEarlyAndGivesNoPartialAnswer(t *testing.T) {
	b := boardOfFindings(t, 4000, 10)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, request := range []*wirepb.ReadRequest{
		{Query: &wirepb.ReadRequest_Find{Find: &wirepb.FindQuery{Text: "lease"}}},
		{Query: &wirepb.ReadRequest_View{View: &wirepb.ViewQuery{About: "lease"}}},
	} {
		var answer wirepb.ReadResponse
		if r := Answer(ctx, b, nil, request, &answer); r.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || answer.Answer != nil {
			t.Errorf("%v: %v, %v", request, r, answer.Answer)
		}
	}
	everything, _ := state.ParsePattern("**")
	s, read := newScan(ctx, "lease"), 0
	(&records{b: b, pattern: everything}).walk("", func(r record) bool { read++; return s.read(r) })
	if read == 0 || read > 500 {
		t.Errorf("it read %d records", read)
	}
}

func TestEachHitOfALargeBoardIsTheRecordThatMatched(t *testing.T) {
	b := boardOfFindings(t, 4000, 10)
	var answer wirepb.ReadResponse
	// The values are cut out of the manual, so one may end in a short word such as "t0".
	if r := find(t.Context(), b, nil, &wirepb.FindQuery{Text: "t101 t123 t399 t299", Limit: 100}, &answer); r != nil || len(answer.GetFind().Hits) != 40 {
		t.Fatal(r, answer.GetFind().GetTotal())
	}
	for _, hit := range answer.GetFind().Hits {
		if !strings.Contains("findings/t101 findings/t123 findings/t399 findings/t299 ", hit.Key+" ") {
			t.Errorf("%s does not match", hit.Ref)
		}
	}
}

// BenchmarkFind scans 100,000 and 1,000,000 entries of 300 bytes in turn, so that a noisy machine slows both alike.
// With -cpu 1, the time of a search is all the CPU that it takes.
func BenchmarkFind(b *testing.B) {
	search := func(findings *state.Board, size uint64, times int) float64 {
		began := time.Now()
		for range times {
			var answer wirepb.ReadResponse
			q := &wirepb.FindQuery{Text: "what happens to the lease of a worker when the leader is killed?"}
			if r := find(b.Context(), findings, nil, q, &answer); answer.GetFind().GetSearched() != size {
				panic(fmt.Sprint(r, answer.GetFind().GetSearched()))
			}
		}
		return time.Since(began).Seconds() * 1000 / float64(times)
	}
	for _, perKey := range []int{100, 1} {
		b.Run(fmt.Sprint(perKey, " a key"), func(b *testing.B) {
			small, large := boardOfFindings(b, 100_000, perKey), boardOfFindings(b, 1_000_000, perKey)
			runtime.GC()
			var smallMs, largeMs float64
			for b.Loop() {
				smallMs += search(small, 100_000, 5)
				largeMs += search(large, 1_000_000, 1)
			}
			b.ReportMetric(smallMs/float64(b.N), "ms/100k")
			b.ReportMetric(largeMs/smallMs, "1M/100k")
		})
	}
}
