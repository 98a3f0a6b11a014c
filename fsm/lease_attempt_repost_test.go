package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Below feature level 3, an item that is posted again keeps the attempts of the deleted one. So the attempt of a done item,
// which comes from a pool, can reach an answer or a large lease within one txn.
func TestAnItemThatOneTxnCompletesAndPostsAgainKeepsItsAttempt(t *testing.T) {
	key := "claims/" + strings.Repeat("k", 60)
	again := `ops{complete{key:KEY generation:1}} ops{delete{key:KEY if_version:1}} ops{set{key:KEY value:"2"}}`
	for name, commands := range map[string][]string{
		"for a claim that waits": {`board:"default" loop:"` + anyLoop + `" seq:1 claim_next{pattern:"claims/*" wait_ms:60000}`, `board:"default" txn{` + again + `}`},
		"in a large lease":       {`board:"default" txn{` + again + ` ops{claim{key:KEY}} ops{fail{key:KEY generation:2 reason:"` + strings.Repeat("r", 250) + `"}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			var served []state.Served
			f := New(Options{Served: func(s []state.Served) { served = append(served, s...) }})
			apply := func(commands ...*boardpb.Command) {
				data, err := proto.Marshal(&boardpb.Batch{Format: Format, Stamp: &boardpb.Stamp{TMs: 1, WallMs: 1, Term: 1}, Commands: commands})
				if err != nil {
					t.Fatal(err)
				}
				for i, r := range f.Apply(&raft.Log{Index: f.Applied() + 1, Term: 1, Type: raft.LogCommand, Data: data}).(*Applied).Results {
					if r.Outcome != boardpb.Outcome_OUTCOME_OK && r.Outcome != boardpb.Outcome_OUTCOME_PENDING {
						t.Fatalf("%v was answered %v", commands[i], r)
					}
				}
			}
			batch := []*boardpb.Command{levelOf(2)}
			before := []string{`board:"default" entropy:42 loop_open{nonce:"n"}`, `board:"default" set{key:KEY value:"1"}`, `board:"default" claim{key:KEY}`}
			for _, text := range append(append(before, commands...), `board:"default" append{key:"facts/a" value:"1"}`) {
				c := new(boardpb.Command)
				if err := prototext.Unmarshal([]byte(strings.ReplaceAll(text, "KEY", fmt.Sprintf("%q", key))), c); err != nil {
					t.Fatal(err)
				}
				c.Actor = everyRole()
				if c.Loop == "" && c.GetLoopOpen() == nil {
					c.Loop = anyLoop
				}
				batch = append(batch, c)
			}
			apply(batch...)
			lists := [][]*boardpb.Previous{f.View().Board("default").Lease(key).Previous}
			for _, s := range served {
				lists = append(lists, s.R.Previous)
			}
			if len(lists) != len(commands) {
				t.Fatalf("%d claims were served", len(served))
			}
			for _, list := range lists {
				if len(list) == 0 || list[len(list)-1].Generation != 1 {
					t.Errorf("the attempts are %v, and the oldest must be that of generation 1", list)
				}
			}
			var image bytes.Buffer
			if err := writeView(&image, f.View()); err != nil {
				t.Fatal(err)
			}
			if _, err := readState(&image); err != nil {
				t.Errorf("the snapshot does not load: %v", err)
			}
		})
	}
}
