//go:build medium || long

package check_test

import (
	"slices"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

// lockRun writes the trace and the feed of a run with locks by hand. Each command takes one rev.
type lockRun struct {
	*traceOf
	h        history.History
	rev, seq uint64
	last     *boardpb.Command
}

func newLockRun() *lockRun {
	r := &lockRun{traceOf: newTrace(), h: history.History{Run: history.Run{Board: theBoard}}}
	r.h.Ops = []history.Op{{ID: 1, Kind: history.ListLocks, Outcome: history.OK}}
	return r.believes("nobody", "elsewhere", 0, 0, 0)
}

func (r *lockRun) send(w string, c *boardpb.Command, res *boardpb.Result) *lockRun {
	r.rev, r.seq, r.last = r.rev+1, r.seq+1, c
	c.CallId, res.Rev = history.CallID(1000+r.seq), r.rev
	r.do(w, r.seq, c, res)
	return r
}

// event adds an event of a command to the newest rev.
func (r *lockRun) event(c *boardpb.Command, kind boardpb.Kind, key string, generation uint64) *lockRun {
	r.h.Feed = append(r.h.Feed, history.Told{Board: theBoard, Event: &boardpb.Event{Rev: r.rev, Sub: uint32(len(r.h.Feed)), TMs: r.t, Kind: kind,
		Key: key, Generation: generation, Author: c.Actor.Principal, Loop: c.Loop, Seq: c.Seq, CallId: c.CallId}})
	return r
}

func (r *lockRun) asks(w string, outcome boardpb.Outcome, item *boardpb.LeaseRef, paths ...string) *lockRun {
	op := &boardpb.LockPaths{Paths: paths, ForClaim: item}
	return r.send(w, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: op}}, &boardpb.Result{Outcome: outcome})
}

func (r *lockRun) gets(generation uint64, paths ...string) *lockRun {
	for _, path := range paths {
		r.event(r.last, boardpb.Kind_KIND_LOCK, boardpb.LockKey(path), generation)
	}
	return r
}

func (r *lockRun) locks(w string, generation uint64, paths ...string) *lockRun {
	return r.asks(w, boardpb.Outcome_OUTCOME_OK, nil, paths...).gets(generation, paths...)
}

func (r *lockRun) ends(generation uint64, paths ...string) *lockRun {
	for _, path := range paths {
		r.event(r.last, boardpb.Kind_KIND_UNLOCK, boardpb.LockKey(path), generation)
	}
	return r
}

func (r *lockRun) unlocks(w string, generation uint64, paths ...string) *lockRun {
	op := &boardpb.UnlockPaths{Paths: paths, Force: w == "operator"}
	return r.send(w, &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: op}}, ok(0, 0)).ends(generation, paths...)
}

// locksForItem lets w1 claim an item for a second, and lock the path a for it.
func (r *lockRun) locksForItem() *lockRun {
	r.rev += 2
	r.post(2, "claims/x", r.rev-1).claim("w1", 100, "claims/x", 1, 1000, r.rev)
	return r.asks("w1", boardpb.Outcome_OUTCOME_OK, &boardpb.LeaseRef{Key: "claims/x", Generation: 1}, "a").gets(1, "a")
}

func (r *lockRun) completes() *lockRun {
	c := &boardpb.Command{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: "claims/x", Generation: 1}}}
	return r.send("w1", c, ok(0, 1)).event(c, boardpb.Kind_KIND_COMPLETE, "claims/x", 1)
}

func (r *lockRun) cancels() *lockRun {
	c := &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: &boardpb.CancelItems{Items: &boardpb.Selection{Keys: []string{"claims/x"}}}}}
	return r.send("operator", c, ok(0, 0)).event(c, boardpb.Kind_KIND_CANCEL, "claims/x", 1)
}

func (r *lockRun) itemExpires() *lockRun {
	r.at(5000)
	c := &boardpb.Command{Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}}
	return r.send("", c, ok(0, 0)).event(c, boardpb.Kind_KIND_LEASE_EXPIRED, "claims/x", 1)
}

func (r *lockRun) believes(w, path string, generation uint64, from, to time.Duration) *lockRun {
	r.h.Beliefs = append(r.h.Beliefs, history.Belief{Client: w, Key: boardpb.LockKey(path), Generation: generation, From: from, To: to, Until: to})
	return r
}

func (r *lockRun) judged(t *testing.T) (map[check.State]int, []check.Finding) {
	r.h.Applied = r.records
	order, found := check.Agree(&r.h)
	if len(found) > 0 {
		t.Fatalf("the trace itself: %v", found)
	}
	return check.Locks(&r.h, order)
}

func TestTwoLoopsMayHoldOnlyPathsThatDoNotOverlap(t *testing.T) {
	for _, c := range []struct{ first, second, want string }{
		{"src/a", "src/ab", ""}, {"src/a", "src/A", ""}, {"a b", "a%20b", ""}, {"docs/*", "docs/x", ""}, {"a/x", "a/y", ""},
		{"src", "src/a/x.go", "K1"}, {"src/a/x.go", "src/", "K1"}, {".", "x", "K1"}, {"a b/c", "tmp/../a b", "K1"},
	} {
		t.Run(c.first+" and "+c.second, func(t *testing.T) {
			_, found := newLockRun().locks("w1", 1, c.first).locks("w2", 2, c.second).unlocks("w1", 1, c.first).unlocks("w2", 2, c.second).judged(t)
			fires(t, c.want, found)
		})
	}
}

func TestEachRuleOfLocksCatchesItsFault(t *testing.T) {
	const granted, held, pending = boardpb.Outcome_OUTCOME_OK, boardpb.Outcome_OUTCOME_HELD, boardpb.Outcome_OUTCOME_PENDING
	waits := func(r *lockRun, unlocked string, gets ...string) {
		r.locks("w1", 1, "a/x", "c").asks("w2", pending, nil, "a", "b")
		request := r.last
		r.rev--
		r.unlocks("w1", 1, unlocked)
		for _, path := range gets {
			r.event(request, boardpb.Kind_KIND_LOCK, boardpb.LockKey(path), 2)
		}
		r.unlocks("w2", 2, gets...).unlocks("w1", 1, slices.DeleteFunc([]string{"a/x", "c"}, func(p string) bool { return p == unlocked })...)
	}
	succeeds := func(r *lockRun) *lockRun {
		return r.locks("w2", 2, ".").unlocks("w2", 2, ".").believes("w1", "a", 1, 10, 30).believes("w2", ".", 2, 20, 40)
	}
	for name, c := range map[string]struct {
		run  func(*lockRun)
		want string
		met  check.State
	}{
		"one loop holds overlapping paths": {run: func(r *lockRun) { r.locks("w1", 1, "a", "a/b").unlocks("w1", 1, "a", "a/b") }},
		"a wait is served":                 {run: func(r *lockRun) { waits(r, "a/x", "a", "b") }, met: check.LockServed},
		"a wait is served too early":       {run: func(r *lockRun) { waits(r, "c", "a", "b") }, want: "K1"},
		"a wait gets half":                 {run: func(r *lockRun) { waits(r, "a/x", "a") }, want: "K2"},
		"a request gets half":              {run: func(r *lockRun) { r.asks("w1", granted, nil, "a", "b").gets(1, "a").unlocks("w1", 1, "a") }, want: "K2"},
		"a refused request gets a path":    {run: func(r *lockRun) { r.asks("w1", held, nil, "a", "b").gets(1, "a").unlocks("w1", 1, "a") }, want: "K2"},
		"a directory repeats the generation of its file": {want: "K3",
			run: func(r *lockRun) {
				r.locks("w1", 1, "a/b").unlocks("w1", 1, "a/b").locks("w2", 1, "a").unlocks("w2", 1, "a")
			}},
		"a lock ends with a completion":  {run: func(r *lockRun) { r.locksForItem().completes().ends(1, "a") }, met: check.LockItemCompleted},
		"a lock ends with an expiry":     {run: func(r *lockRun) { r.locksForItem().itemExpires().ends(1, "a") }, met: check.LockItemExpired},
		"a lock outlives a completion":   {run: func(r *lockRun) { r.locksForItem().completes().unlocks("w1", 1, "a") }, want: "K4"},
		"a lock outlives a cancel":       {run: func(r *lockRun) { r.locksForItem().cancels().unlocks("w1", 1, "a") }, want: "K4"},
		"a lock outlives an expiry":      {run: func(r *lockRun) { r.locksForItem().itemExpires().unlocks("w1", 1, "a") }, want: "K4"},
		"locking again unbinds the lock": {run: func(r *lockRun) { r.locksForItem().asks("w1", granted, nil, "a").completes().unlocks("w1", 1, "a") }},
		"two believe at once":            {run: func(r *lockRun) { succeeds(r.locks("w1", 1, "a").unlocks("w3", 1, "a")) }, want: "K5"},
		"one believes in an ended lock": {want: "K5",
			run: func(r *lockRun) {
				r.locks("w1", 1, "a").unlocks("w1", 1, "a").believes("w1", "a", 1, 10, 30).h.Feed[1].At = 20
			}},
		"two believe after a force":  {run: func(r *lockRun) { succeeds(r.locks("w1", 1, "a").unlocks("operator", 1, "a")) }},
		"two believe after a cancel": {run: func(r *lockRun) { succeeds(r.locksForItem().cancels().ends(1, "a")) }, met: check.LockItemCancelled},
		"two believe after a pause":  {run: func(r *lockRun) { succeeds(r.locks("w1", 1, "a").unlocks("w3", 1, "a")).h.Beliefs[1].Paused = true }},
		"a lock never ends":          {run: func(r *lockRun) { r.locks("w1", 1, "a") }, want: "K6"},
		"a request still waits":      {run: func(r *lockRun) { r.h.Ops[0].Result.Seen = []history.Seen{{Key: "a"}} }, want: "K6"},
		"nobody looks at the end":    {run: func(r *lockRun) { r.h.Ops = nil }, want: "G7"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLockRun()
			c.run(r)
			met, found := r.judged(t)
			if fires(t, c.want, found); c.met != "" && met[c.met] == 0 {
				t.Errorf("the run met %v, and no %s", met, c.met)
			}
		})
	}
}

func TestEachMessageReachesItsInboxOnceAndInOrder(t *testing.T) {
	for name, c := range map[string]struct {
		first, second []uint64 // the pages before and after bob marks message 3
		mark          history.Outcome
		want          string
	}{
		"in order":                     {[]uint64{1, 3}, []uint64{4}, history.OK, ""},
		"the reader stops too early":   {[]uint64{1, 3}, []uint64{1, 3}, history.Info, "U7"},
		"on after an unknown mark":     {[]uint64{1, 3}, []uint64{4}, history.Info, ""},
		"again after a mark":           {[]uint64{1, 3}, []uint64{3, 4}, history.OK, "U7"},
		"out of order":                 {[]uint64{3, 1}, []uint64{4}, history.OK, "U7"},
		"one is skipped":               {[]uint64{3, 4}, []uint64{4}, history.OK, "U7"},
		"one is for somebody else":     {[]uint64{1, 2}, []uint64{4}, history.OK, "U7"},
		"the last one is never listed": {[]uint64{1, 3}, nil, history.OK, "U7"},
	} {
		t.Run(name, func(t *testing.T) {
			trace, h := newTrace(), &history.History{Run: history.Run{Board: theBoard}}
			add := func(op history.Op) string {
				op.ID = uint64(len(h.Ops) + 1)
				h.Ops = append(h.Ops, op)
				return op.CallID()
			}
			for i, to := range []string{"bob", "carl", "bob", "bob"} {
				n, outcome := uint64(i+1), history.OK
				if to == "carl" {
					outcome = history.Info
				}
				id := add(history.Op{Kind: history.Send, Outcome: outcome, Result: history.Result{Version: n}})
				trace.do("ann", n, &boardpb.Command{CallId: id, Op: &boardpb.Command_Post{Post: &boardpb.Post{To: []string{to}, Content: "hi"}}}, ok(n, n))
			}
			read := func(page []uint64) {
				add(history.Op{Client: "bob", Kind: history.Inbox, Outcome: history.OK, Args: history.Args{Limit: 2},
					Result: history.Result{Rev: 4, Seen: []history.Seen{{Versions: page, Items: slices.Repeat([]string{"@bob hi"}, len(page))}}}})
			}
			read(c.first)
			id := add(history.Op{Client: "bob", Kind: history.MarkRead, Outcome: c.mark})
			trace.do("bob", 1, &boardpb.Command{CallId: id, Op: &boardpb.Command_MarkRead{MarkRead: &boardpb.MarkRead{ThroughMessage: 3}}}, ok(4, 0))
			read(c.second)
			fires(t, c.want, check.Inboxes(h, trace.agreed(t)))
		})
	}
}
