package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func phaseWrite(patch string, read uint64) *boardpb.PhaseWrite {
	return &boardpb.PhaseWrite{Phase: "research", Patch: []byte(patch), VersionRead: &read}
}

// SPEC 3.7-4 at every node, and a lock that a change of leader leaves where it was.
func TestAPhaseIsReadOnceItIsCompletedAndItsLockOutlivesALeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		w1, w2 := dial(t, cluster, "w1", cluster.Addrs()...), dial(t, cluster, "w2", cluster.Addrs()...)
		l1, l2 := openLoop(t, w1, client.LoopOptions{TTL: time.Hour}), openLoop(t, w2, client.LoopOptions{TTL: time.Hour})
		res, err := l1.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"}, &boardpb.PhaseSpec{Id: "analysis", Dependencies: []string{"research"}})
		ok(t, "define", res, err)
		res, err = l1.LockPhase(ctx, "research", 10*time.Minute)
		ok(t, "lock", res, err)
		locked := res.Rev
		res, err = l1.WritePhase(ctx, phaseWrite(`{"a":1}`, 0))
		ok(t, "write", res, err)
		dead := cluster.Leader()
		cluster.Kill(dead)
		res, err = l2.WritePhase(ctx, phaseWrite(`{"b":1}`, 0))
		if !errors.Is(err, client.ErrHeld) || res.Holder != "w1" || res.ExpiresTMs == 0 {
			t.Errorf("write of another: %v, %v; want held by w1", res, err)
		}
		began := time.Now()
		go func() {
			time.Sleep(5 * time.Second)
			if res, err := l1.CompletePhase(ctx, "research", 1); err != nil || res.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Errorf("complete: %v, %v", res, err)
			}
		}()
		got, _, err := w2.Board("default").Phase(ctx, "research", 0, client.ReadOptions{})
		if err != nil || got.Phase.Status != boardpb.PhaseStatus_PHASE_STATUS_IN_PROGRESS || got.LockedBy != "w1" || got.LockGeneration != 1 {
			t.Errorf("read: %v, %v; want in progress, locked by w1", got, err)
		}
		got, _, err = w2.Board("default").Phase(ctx, "research", 30*time.Second, client.ReadOptions{})
		if took := time.Since(began); err != nil || string(got.GetData().GetData()) != `{"a":1}` || took < 5*time.Second || took > 6*time.Second {
			t.Errorf("read with a wait: %v, %v after %v; want the data after 5 s", got, err, took)
		}
		list, _, err := w2.Board("default").Phases(ctx, "", 0, client.ReadOptions{})
		if err != nil || len(list.Phases) != 2 || list.Phases[1].Phase.Status != boardpb.PhaseStatus_PHASE_STATUS_COMPLETED {
			t.Errorf("list: %v, %v", list, err)
		}
		for i, addr := range cluster.Addrs() {
			if i == dead {
				continue
			}
			then, at, err := dial(t, cluster, "w3", addr).Board("default").Phase(ctx, "research", 0, client.ReadOptions{AtRev: locked})
			if err != nil || at.Rev != locked || then.Phase.Version != 0 || then.LockedBy != "w1" || then.Phase.Status != boardpb.PhaseStatus_PHASE_STATUS_IN_PROGRESS {
				t.Errorf("%s, as it was when it was locked: %v at %d, %v", addr, then, at.Rev, err)
			}
		}
	})
}

func TestAnOwnerTakesACompletedPhaseUpAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx := background(t)
		l := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{TTL: time.Hour})
		res, err := l.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"})
		ok(t, "define", res, err)
		write := phaseWrite(`{"a":1}`, 0)
		write.Complete = true
		res, err = l.WritePhase(ctx, write)
		ok(t, "write and complete", res, err)
		res, err = l.ReopenPhase(ctx, "research")
		ok(t, "reopen", res, err)
		res, err = l.LockPhase(ctx, "research", 0)
		ok(t, "lock", res, err)
		generation := res.Generation
		res, err = l.RenewPhase(ctx, "research", generation, time.Hour)
		ok(t, "renew", res, err)
		if left := time.Duration(res.ExpiresInMs) * time.Millisecond; left != time.Hour {
			t.Errorf("%v left after a renewal for an hour", left)
		}
		res, err = l.UnlockPhase(ctx, "research", generation)
		ok(t, "unlock", res, err)
		got, _, err := l.Board().Phase(ctx, "research", 0, client.ReadOptions{})
		if err != nil || got.LockedBy != "" || got.Phase.Status != boardpb.PhaseStatus_PHASE_STATUS_IN_PROGRESS {
			t.Errorf("read: %v, %v; want in progress, and no lock", got, err)
		}
	})
}

// SPEC 3.7-8 with real nodes, at a fortieth of its size; fsm has it in full.
func TestEightWritersOfDistinctKeysLoseNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const writers, each = 8, 25
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		res, err := dial(t, cluster, "orc", cluster.Addrs()...).Board("default").DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"})
		ok(t, "define", res, err)
		done := make(chan struct{})
		for w := range writers {
			l := openLoop(t, dial(t, cluster, fmt.Sprintf("w%d", w), cluster.Addrs()...), client.LoopOptions{TTL: time.Hour})
			go func() {
				defer func() { done <- struct{}{} }()
				var read uint64
				for i := range each {
					res, err := l.WritePhase(ctx, phaseWrite(fmt.Sprintf(`{"w%d-%d":%d}`, w, i, i), read))
					if err != nil || res.Outcome != boardpb.Outcome_OUTCOME_OK {
						t.Errorf("writer %d, write %d: %v, %v", w, i, res, err)
						return
					}
					read = res.Version
				}
			}()
		}
		for range writers {
			<-done
		}
		got, _, err := dial(t, cluster, "w0", cluster.Addrs()...).Board("default").Phase(ctx, "research", 0, client.ReadOptions{})
		if err != nil || got.Phase.Version != writers*each {
			t.Fatalf("%v, %v; want version %d", got.GetPhase(), err, writers*each)
		}
		for w := range writers {
			for i := range each {
				if key := fmt.Sprintf(`"w%d-%d":%d`, w, i, i); !bytes.Contains(got.GetData().GetData(), []byte(key)) {
					t.Fatalf("%s is lost", key)
				}
			}
		}
	})
}

// SPEC PH-15, PH-16: a conflict that is left to a supervisor is one, although the answer was lost
// with the leader; until it is decided nobody else writes the keys, and others go on.
func TestAnEscalatedConflictSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		board := func(name string) *client.Board { return dial(t, cluster, name, cluster.Addrs()...).Board("default") }
		a, b := board("a"), board("b")
		res, err := a.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "p"})
		ok(t, "define", res, err)
		zero, one := uint64(0), uint64(1)
		res, err = a.WritePhase(ctx, &boardpb.PhaseWrite{Phase: "p", Patch: []byte(`{"verdict":"buy"}`), VersionRead: &zero})
		ok(t, "write", res, err)
		once := client.WithIdempotencyKey(ctx, "escalate-1")
		mine := &boardpb.PhaseResolve{Phase: "p", Local: []byte(`{"verdict":"tune"}`), VersionRead: &zero, VersionSeen: 1,
			Strategy: boardpb.PhaseStrategy_PHASE_STRATEGY_ESCALATE}
		raised, err := b.ResolvePhase(once, mine)
		if !errors.Is(err, client.ErrEscalated) {
			t.Fatalf("escalate: %v, %v", raised, err)
		}
		cluster.Kill(cluster.Leader())
		again, err := b.ResolvePhase(once, mine)
		if !errors.Is(err, client.ErrEscalated) || !again.Replayed || again.Field != raised.Field || again.Outcome != raised.Outcome {
			t.Errorf("raised %v, again %v, %v", raised, again, err)
		}
		open, _, err := a.PhaseConflicts(ctx, &wirepb.ConflictsQuery{Phase: "p"}, client.ReadOptions{})
		if err != nil || len(open.Conflicts) != 1 || string(open.Conflicts[0].Local) != `{"verdict":"tune"}` {
			t.Fatalf("open: %v, %v", open, err)
		}
		seen, _, err := a.DetectConflict(ctx, "p", 0, []string{"verdict"}, client.ReadOptions{})
		if err != nil || !seen.Conflict || seen.Suggested != "escalate" || seen.ModifiedBy != "a" {
			t.Errorf("detect: %v, %v", seen, err)
		}
		res, err = a.WritePhase(ctx, &boardpb.PhaseWrite{Phase: "p", Patch: []byte(`{"other":1}`), VersionRead: &one})
		ok(t, "another key", res, err)
		res, err = board("sup").SettleConflict(ctx, raised.Field, []byte(`{"verdict":"both"}`))
		ok(t, "settle", res, err)
		if _, err := board("sup").SettleConflict(ctx, raised.Field, nil); !errors.Is(err, client.ErrWrongState) {
			t.Errorf("settled twice: %v", err)
		}
		got, _, err := a.Phase(ctx, "p", 0, client.ReadOptions{})
		if err != nil || string(got.Data.Data) != `{"verdict":"both","other":1}` || got.Phase.Escalated {
			t.Errorf("in the end: %v, %v", got, err)
		}
	})
}

// SPEC 3.7-9: leaders are killed in the middle of writes. Every version of the phase was made by
// one record of the audit, and those that made one name just what the versions before and behind
// them differ in: data and audit are of one commit.
func TestAuditAndDataAgreeWhateverIsKilled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		res, err := dial(t, cluster, "orc", cluster.Addrs()...).Board("default").DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"})
		ok(t, "define", res, err)
		done := make(chan int)
		for w := range 3 {
			l := openLoop(t, dial(t, cluster, fmt.Sprintf("w%d", w), cluster.Addrs()...), client.LoopOptions{TTL: time.Hour})
			go func() {
				var read uint64
				wrote := 0
				for i := range 40 {
					res, err := l.WritePhase(ctx, phaseWrite(fmt.Sprintf(`{"w%d":%d,"all":%d}`, w, i, 100*w+i), read))
					if err != nil && !errors.Is(err, client.ErrConflict) {
						t.Errorf("writer %d: %v", w, err)
						break
					}
					read = res.Version // of a conflict too: what overlaps is given up
					if res.Outcome == boardpb.Outcome_OUTCOME_OK {
						wrote++
					}
					time.Sleep(2 * time.Second / state.NotesPerSecond) // above that rate refusals share a record of no phase
				}
				done <- wrote
			}()
		}
		for range 3 {
			time.Sleep(time.Second)
			dead := cluster.Leader()
			cluster.Kill(dead)
			cluster.WaitReady()
			cluster.Restart(dead)
		}
		wrote := <-done + <-done + <-done
		for _, addr := range cluster.Addrs() {
			b := dial(t, cluster, "orc", addr).Board("default")
			got, _, err := b.Phase(ctx, "research", 0, client.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			audit, _, err := b.PhaseAudit(ctx, "research", 0, 1000, client.ReadOptions{})
			if err != nil || audit.Next != 0 {
				t.Fatal(audit.GetNext(), err)
			}
			version, conflicts := uint64(0), 0
			for i, r := range audit.Records {
				if r.Number != uint64(i+1) || r.VersionBefore != version && r.Operation == boardpb.AuditOperation_AUDIT_OPERATION_WRITE {
					t.Fatalf("record %d follows version %d: %v", i, version, r)
				}
				if r.VersionAfter > r.VersionBefore && (len(r.KeysModified) != 2 || r.KeysModified[0] != "all" || r.VersionAfter != r.VersionBefore+1) {
					t.Fatalf("it changed two keys: %v", r)
				}
				if r.Status == boardpb.AuditStatus_AUDIT_STATUS_CONFLICT {
					conflicts++
				}
				version = max(version, r.VersionAfter)
			}
			if version != got.Phase.Version || version != uint64(wrote) || conflicts != 120-wrote {
				t.Errorf("%s: audit reaches version %d with %d conflicts, the phase has %d, and %d of 120 writes were taken", addr, version, conflicts,
					got.Phase.Version, wrote)
			}
		}
	})
}

// A lock whose answer was lost is given back, unless its caller asked again: a loop that lives on
// would renew it for ever, with nobody working on the phase.
func TestALockThatNobodyAwaitsIsGivenBack(t *testing.T) {
	t.Parallel()
	for _, again := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, "n1:1")
			began := time.Now()
			var lost atomic.Uint64 // the seq whose answer is
			var unlocked atomic.Bool
			s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
				res := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: "phase:p", Generation: 3}
				switch {
				case c.cmd.GetPhaseUnlock() != nil:
					unlocked.Store(true)
				case c.cmd.GetPhaseLock() == nil:
					return c.routine()
				case lost.CompareAndSwap(0, c.cmd.Seq) || c.cmd.Seq == lost.Load() && time.Since(began) < 10*time.Second:
					return nil // granted, but the answer is lost
				}
				return c.applied(res)
			})
			l := openLoop(t, s.client(client.Config{}, "n1:1"), client.LoopOptions{TTL: time.Hour})
			ctx, cancel := context.WithTimeout(background(t), time.Second)
			defer cancel()
			if _, err := l.LockPhase(ctx, "p", 0); !errors.Is(err, client.ErrUnknown) {
				t.Fatalf("got %v, want unknown", err)
			}
			if again {
				res, err := l.LockPhase(background(t), "p", 0)
				ok(t, "lock again", res, err)
			}
			time.Sleep(time.Minute)
			if unlocked.Load() == again {
				t.Errorf("asked again %v: unlocked %v", again, unlocked.Load())
			}
		})
	}
}

// PH-11: the client names what it read, so a phase that is completed after its holder read what
// became of a reopened one is not stale, and one whose holder did not is.
func TestAPhaseIsBuiltFromWhatItsHolderRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx := background(t)
		do := func(res *boardpb.Result, err error) {
			t.Helper()
			ok(t, "phases", res, err)
		}
		lead := dial(t, cluster, "lead", cluster.Addrs()...).Board("default")
		do(lead.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"}, &boardpb.PhaseSpec{Id: "beside"},
			&boardpb.PhaseSpec{Id: "reads", Dependencies: []string{"research"}}, &boardpb.PhaseSpec{Id: "does-not", Dependencies: []string{"research"}}))
		first, second := phaseWrite(`{"a":1}`, 0), phaseWrite(`{"a":2}`, 1)
		first.Complete, second.Complete = true, true
		do(lead.WritePhase(ctx, first))
		do(lead.WritePhase(ctx, &boardpb.PhaseWrite{Phase: "beside", Patch: []byte(`{}`), VersionRead: new(uint64), Complete: true}))
		workers := map[string]*client.Loop{}
		for _, id := range []string{"reads", "does-not"} {
			workers[id] = openLoop(t, dial(t, cluster, "w-"+id, cluster.Addrs()...), client.LoopOptions{TTL: time.Hour})
			do(workers[id].LockPhase(ctx, id, 0))
		}
		do(lead.ReopenPhase(ctx, "research"))
		do(lead.WritePhase(ctx, second))
		for _, id := range []string{"beside", "research"} {
			if _, _, err := workers["reads"].Board().Phase(ctx, id, 0, client.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		for id, l := range workers {
			do(l.CompletePhase(ctx, id, 1))
			got, _, err := lead.Phase(ctx, id, 0, client.ReadOptions{})
			if err != nil || got.Phase.StaleInputs != (id == "does-not") || len(got.Phase.Inputs) != 1 {
				t.Errorf("%s: %v, %v", id, got, err)
			}
		}
	})
}
