package query

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node/valuefile/memfile"
	"raftboard/transport/internal/jsonmatch"
	wirepb "raftboard/transport/pb"
)

// boardOfMembers appends an object to facts/a for each value, which it has in the member v.
func boardOfMembers(values []string) *state.Board {
	machine, scout := fsm.New(fsm.Options{Values: memfile.NewStore()}), &boardpb.Actor{Principal: "scout", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
	for n, value := range values {
		op := &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte(`{"v":` + value + `}`)}}
		data, _ := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: 1},
			Commands: []*boardpb.Command{{Board: "default", Actor: scout, Op: op}}})
		machine.ApplyBatch([]*raft.Log{{Index: uint64(n + 1), Term: 1, Data: data}})
	}
	return machine.View().Board("default")
}

func allOf(b *state.Board) *records {
	everything, _ := state.ParsePattern("**")
	return &records{b: b, pattern: everything}
}

func orderByMember(distinct bool) *wirepb.FindQuery {
	return &wirepb.FindQuery{Pattern: "facts/*", Limit: maxHits, Select: &wirepb.Selection{Order: []string{"v"}, Distinct: distinct}}
}

func TestASelectionKeepsNoCopyOfWhatItSortsBy(t *testing.T) {
	const count, size = 100, 50_000
	b := boardOfMembers(slices.Repeat([]string{`"` + strings.Repeat("x", size) + `"`}, count))
	liveBytes := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	s := newScan(t.Context(), "")
	before, most := liveBytes(), 0
	s.eachTurn = func(int) { most = max(most, liveBytes()-before) }
	var answer wirepb.ReadResponse
	if refused := selectValues(allOf(b), s, orderByMember(false), &answer); answer.GetFind().GetTotal() != count {
		t.Fatal(refused, answer.GetFind().GetTotal())
	}
	if most > count*size/5 {
		t.Errorf("sorting %d bytes held %d", count*size, most)
	}
}

func TestOnlyALargeSelectionWaitsForAnother(t *testing.T) {
	small, large := boardOfMembers([]string{"1"}), boardOfFindings(t, manyValues+1, 100)
	synctest.Test(t, func(t *testing.T) {
		turns := make(chan struct{}, 1)
		run := func(b *state.Board) *boardpb.Result {
			ctx, cancel := context.WithTimeout(WithLargeTurns(t.Context(), turns), time.Minute)
			defer cancel()
			q := orderByMember(false)
			q.Pattern = "**"
			return selectValues(allOf(b), newScan(ctx, ""), q, new(wirepb.ReadResponse))
		}
		turns <- struct{}{}
		if refused := run(small); refused != nil {
			t.Errorf("the small selection got %v", refused)
		}
		if refused := run(large); refused.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS {
			t.Errorf("without a turn, the large selection got %v", refused)
		}
		time.AfterFunc(time.Second, func() { <-turns })
		if refused := run(large); refused != nil || len(turns) > 0 {
			t.Errorf("in its turn, it got %v and kept %d places", refused, len(turns))
		}
	})
}

func randomMember(random *rand.Rand) string {
	plain := strings.Fields(`null true false 0 -0 1 1.0 -1 -2.5 10 9 9007199254740992 9007199254740993 -9007199254740993 "" "\u0000" "\u0001" "é" [] {}`)
	switch random.IntN(6) {
	case 0:
		return "[" + randomMember(random) + "," + randomMember(random) + "]"
	case 1:
		return fmt.Sprintf(`{"%d":%s}`, random.IntN(2), randomMember(random))
	case 2, 3: // these differ late, and in several places
		text := ""
		for range random.IntN(5) {
			text += strings.Repeat("m", 29+20*random.IntN(2)) + []string{"", "a", "z", `\u0000`}[random.IntN(4)]
		}
		return `"` + text + `"`
	}
	return plain[random.IntN(len(plain))]
}

func TestASelectionHasTheOrderOfTheWholeValues(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	values, decoded, want := make([]string, maxHits), make([]any, maxHits), make([]int, maxHits)
	for i := range values {
		values[i] = randomMember(random)
		decoded[i], want[i] = jsonmatch.Decode([]byte(values[i])), i
	}
	b := boardOfMembers(values)
	slices.SortStableFunc(want, func(a, b int) int { return jsonmatch.Compare(decoded[a], decoded[b]) })
	for _, distinct := range []bool{false, true} {
		if distinct {
			want = slices.CompactFunc(want, func(a, b int) bool { return jsonmatch.Compare(decoded[a], decoded[b]) == 0 })
		}
		var answer wirepb.ReadResponse
		refused := selectValues(allOf(b), newScan(t.Context(), ""), orderByMember(distinct), &answer)
		var got []int
		for _, hit := range answer.GetFind().GetHits() {
			got = append(got, int(hit.Entry.Version)-1)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with distinct %v, the %d hits are not the %d sorted values (%v)", distinct, len(got), len(want), refused)
		}
	}
}
