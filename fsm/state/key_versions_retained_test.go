//go:build long

package state_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// itemCommand writes, finishes or deletes something of three items that share two owned keys.
func itemCommand(dice *rand.Rand, b *state.Board, loop string, n int) *boardpb.Command {
	item, owned := fmt.Sprint("claims/", dice.IntN(3)), fmt.Sprint("results/w1/", dice.IntN(2))
	value, gen := fmt.Append(nil, n), b.Lease(item).GetGeneration()
	c := &boardpb.Command{Board: "default", Loop: loop,
		Actor: &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER, boardpb.Role_ROLE_ORCHESTRATOR}}}
	isHeld := b.Lease(item).GetState() == boardpb.LeaseState_LEASE_STATE_HELD
	switch op := dice.IntN(10); {
	case op == 0:
		c.Op = &boardpb.Command_Set{Set: &boardpb.Set{Key: owned, Value: value, Overwrite: true}}
	case op == 1 && dice.IntN(2) == 0:
		c.Op = &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: owned}}
	case op == 1 && isHeld:
		c.Op = &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: item, Generation: gen}}
	case op == 1:
		c.Op = &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: item}}
	case !isHeld && op < 4:
		c.Op = &boardpb.Command_Set{Set: &boardpb.Set{Key: item, Value: value}}
	case !isHeld && op < 6:
		c.Op = &boardpb.Command_Reopen{Reopen: &boardpb.Reopen{Key: item}}
	case !isHeld:
		c.Op = &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: item}}
	case op < 4:
		c.Op = &boardpb.Command_Set{Set: &boardpb.Set{Key: item, Value: value, Generation: gen, Overwrite: true}}
	case op < 7:
		c.Op = &boardpb.Command_Set{Set: &boardpb.Set{Key: owned, Value: value, Overwrite: true, ForClaim: &boardpb.LeaseRef{Key: item, Generation: gen}}}
	case op == 7:
		c.Op = &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: item, Generation: gen}}
	default:
		c.Op = &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: item, Generation: gen, Result: value, ResultsKey: []string{"", owned}[op%2]}}
	}
	return c
}

// namedByItems maps the refs that the items of a board name to whether the board has them.
func namedByItems(b *state.Board) map[string]bool {
	named := map[string]bool{}
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		refs := []string{l.ResultRef}
		if l.State != boardpb.LeaseState_LEASE_STATE_DONE {
			refs = append(slices.Clone(l.PartialRefs), l.Retried.GetResultRef())
			for _, p := range l.Previous {
				refs = append(refs, p.PartialRefs...)
			}
		}
		for _, ref := range append(refs, fmt.Sprintf("%s@%d", key, state.PostedVersion(l, b.Key(key)))) {
			if l.Posted || l.State != boardpb.LeaseState_LEASE_STATE_FREE {
				named[ref] = b.EntryByRef(ref) != nil
			}
		}
		return true
	})
	return named
}

func TestFromLevel3OnABoardKeepsExactlyTheVersionsThatItemsName(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dice := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		s, settings := state.New(), state.DefaultSettings()
		settings.MaxBoardBytes, settings.HistoryVersions = []uint64{0, 1800, 2500}[dice.IntN(3)], uint32(1+dice.IntN(5))
		schema, _ := state.CompileSchema(settings.Namespaces)
		s.SetTime(1000, 1000)
		s.Begin(1, 1, 0)
		s.SetCluster(func(c *boardpb.ClusterRecord) { c.Level = uint32(1 + dice.IntN(2)) })
		s.CreateBoard("default", "inc", settings, schema)
		loop := apply(s, &boardpb.Command{Board: "default", Entropy: 1, Actor: &boardpb.Actor{Principal: "w1"},
			Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: state.MaxLoopTTLMs}}})
		s.End()
		b, deletedAt := s.Publish(nil).Board("default"), map[string]uint64{}
		for i, rise := 0, dice.IntN(30); i < 70; i++ {
			c, before := itemCommand(dice, b, loop, i), namedByItems(b)
			s.Begin(uint64(i+2), 1, uint64(i+1))
			if i == rise {
				s.SetCluster(func(c *boardpb.ClusterRecord) { c.Level = state.Level3 })
			}
			apply(s, c)
			if dice.IntN(15) == 0 {
				x := s.BeginTxn("default", nil)
				x.CompactBefore(x.Head())
				x.Commit()
			}
			s.End()
			v := s.Publish(nil)
			b = v.Board("default")
			if key := c.GetDelete().GetKey(); b.Key(key).Deleted() {
				deletedAt[key] = b.Key(key).NewestVersion()
			}
			after := namedByItems(b)
			for text, kept := range after {
				if ref, _ := state.ParseRef(text); i >= rise && before[text] && !kept && ref.Number > deletedAt[ref.Key] {
					t.Fatalf("%v lost %s", c, text)
				}
			}
			if i%10 == 9 { // a wrong index or count stays wrong for a while
				if applied, restored := s.Derived(), restore(t, v).Derived(); !slices.Equal(applied, restored) {
					t.Fatalf("after %v (- as applied, + restored):\n%s", c, cmp.Diff(applied, restored))
				}
				checkSpared(t, b, after)
			}
		}
	})
}

// checkSpared checks that nothing is spared in vain, and that the bytes add up.
func checkSpared(t *rapid.T, b *state.Board, named map[string]bool) {
	fold := state.NewReplay()
	err := b.Export(func(r *boardpb.SnapshotRecord) error {
		if e := r.GetSpared(); e != nil && !named[fmt.Sprintf("%s@%d", e.Key, e.Version)] {
			return fmt.Errorf("no item names %v", e)
		}
		return fold.Take(proto.CloneOf(r))
	})
	if err == nil {
		_, err = fold.Board("default")
	}
	if err == nil {
		err = fold.Sound("default")
	}
	if err != nil {
		t.Fatal(err)
	}
}
