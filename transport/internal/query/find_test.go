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
	return machine.View().Board("default")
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
	if r := find(t.Context(), b, nil, &wirepb.FindQuery{Text: "t0 t123 t399 t99", Limit: 100}, &answer); r != nil || len(answer.GetFind().Hits) != 40 {
		t.Fatal(r, answer.GetFind().GetTotal())
	}
	for _, hit := range answer.GetFind().Hits {
		if !strings.Contains("findings/t0 findings/t123 findings/t399 findings/t99 ", hit.Key+" ") {
			t.Errorf("%s does not match", hit.Ref)
		}
	}
}

// BenchmarkFind measures one search of entries of 300 bytes. With -cpu 1, its time is all the CPU that it takes.
func BenchmarkFind(b *testing.B) {
	for _, size := range [][2]int{{100_000, 100}, {1_000_000, 100}, {100_000, 1}, {1_000_000, 1}} {
		b.Run(fmt.Sprintf("%d entries, %d a key", size[0], size[1]), func(b *testing.B) {
			findings := boardOfFindings(b, size[0], size[1])
			runtime.GC()
			for _, text := range []string{"deadlock", "what happens to the lease of a worker when the leader is killed?"} {
				b.Run(fmt.Sprint(len(strings.Fields(text)), " words"), func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						var answer wirepb.ReadResponse
						if r := find(b.Context(), findings, nil, &wirepb.FindQuery{Text: text}, &answer); answer.GetFind().GetSearched() != uint64(size[0]) {
							b.Fatal(r, answer.GetFind().GetSearched())
						}
					}
				})
			}
		})
	}
}
