package board

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// LeaseFilter says which lease records are wanted.
type LeaseFilter struct {
	Pattern          string // "" is every leased namespace
	Holder           string // a principal: who holds it, or who finished it
	Reclaimable      bool   // free because a lease expired, the oldest expiry first
	Outdated         bool   // it waits to be redone or accepted
	States           []boardpb.LeaseState
	ExpiringWithinMs int64 // held, with at most so much time left
	Limit            uint32
	After            string
}

// LeaseRow is one lease as a reader is shown it.
type LeaseRow struct {
	Lease     *boardpb.Lease
	ExpiresT  int64  // of a held lease, in board time
	ExpiresIn int64  // time left at the board time of the View, never negative
	Missed    uint32 // renewals that were due since the last one, at three per duration
}

// Leases returns lease records, held ones unless other states are asked for, in the order
// of their keys; reclaimable ones in the order in which they expired. next works as in
// List. It answers bad_request, undeclared_namespace, or wrong_mode for a pattern that
// meets no leased namespace.
func Leases(b *state.Board, f LeaseFilter) (rows []LeaseRow, next string, r *boardpb.Result) {
	want, r := newLeaseQuery(b, f)
	if r != nil {
		return nil, "", r
	}
	if f.Reclaimable {
		return reclaimable(b, want, f)
	}
	page := newPage(f.Limit, listDefault, listMax)
	last, scanned := "", 0
	want.peekCandidates(start(want.pattern, f.After), func(key string, l *boardpb.Lease) bool {
		if !strings.HasPrefix(key, want.pattern.Prefix()) {
			return false
		}
		row, match := want.row(l)
		if scanned++; scanned > scanMost || match && !page.fits(proto.Size(l)+noteBytes(b, key)) {
			next = last
			return false
		}
		last = key
		if match {
			row.Lease = state.CloneLease(row.Lease)
			rows = append(rows, row)
		}
		return true
	})
	return rows, next, nil
}

// noteBytes is the room in a page for the newest note of an item, which a node adds to its row.
func noteBytes(b *state.Board, key string) int {
	if notes := b.ItemReview(key).GetNotes(); len(notes) > 0 {
		return len(notes[0].Note)
	}
	return 0
}

// reclaimable sorts all that match, since the order of expiry is not that of the keys.
// Its cursor is the times and the key of the last row: "1500.1200@claims/x".
func reclaimable(b *state.Board, want leaseQuery, f LeaseFilter) (rows []LeaseRow, next string, r *boardpb.Result) {
	after, r := parseReclaimAfter(f.After)
	if r != nil {
		return nil, "", r
	}
	var found []*boardpb.Lease
	b.ExpiredLeases(want.pattern.Prefix(), func(_ string, l *boardpb.Lease) bool {
		if _, match := want.row(l); match && (f.After == "" || expiredEarlier(after, l) < 0) {
			found = append(found, state.CloneLease(l))
		}
		return true
	})
	slices.SortFunc(found, expiredEarlier)
	page := newPage(f.Limit, listDefault, listMax)
	for i, l := range found {
		if !page.fits(proto.Size(l) + noteBytes(b, l.Key)) {
			last := found[i-1]
			return rows, fmt.Sprintf("%d.%d@%s", last.EndedTMs, last.ExpiresTMs, last.Key), nil
		}
		rows = append(rows, LeaseRow{Lease: l})
	}
	return rows, "", nil
}

// expiredEarlier orders by when expiry was applied; what one advance of time ended goes
// by when it was due.
func expiredEarlier(a, b *boardpb.Lease) int {
	return cmp.Or(cmp.Compare(a.EndedTMs, b.EndedTMs), cmp.Compare(a.ExpiresTMs, b.ExpiresTMs), strings.Compare(a.Key, b.Key))
}

func parseReclaimAfter(after string) (*boardpb.Lease, *boardpb.Result) {
	if after == "" {
		return nil, nil
	}
	times, key, _ := strings.Cut(after, "@")
	ended, due, _ := strings.Cut(times, ".")
	endedT, err1 := strconv.ParseInt(ended, 10, 64)
	dueT, err2 := strconv.ParseInt(due, 10, 64)
	if err1 != nil || err2 != nil || state.CheckKey(key) != "" {
		return nil, checkAfter("it is none that an answer gave")
	}
	return &boardpb.Lease{EndedTMs: endedT, ExpiresTMs: dueT, Key: key}, nil
}

// leaseQuery is a filter that was checked.
type leaseQuery struct {
	b       *state.Board
	pattern state.Pattern
	f       LeaseFilter
}

func newLeaseQuery(b *state.Board, f LeaseFilter) (leaseQuery, *boardpb.Result) {
	q := leaseQuery{b: b, f: f}
	text := f.Pattern
	if text == "" {
		text = "**"
	}
	p, r := readPattern(b, text)
	if r != nil {
		return q, r
	}
	q.pattern = p
	leased := slices.ContainsFunc(b.Schema().Meets(p), func(s *state.Space) bool { return s.Mode == boardpb.Mode_MODE_LEASED })
	switch {
	case !leased && f.Pattern != "":
		return q, Explain(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Key: text, Namespace: text,
			Field: "in no leased namespace"})
	case f.ExpiringWithinMs < 0:
		return q, bad("expiring_within_ms", "%d ms; at least 0", f.ExpiringWithinMs)
	case f.Reclaimable && (len(f.States) > 0 || f.ExpiringWithinMs > 0):
		return q, bad("reclaimable", "it asks for free leases by itself; give neither states nor expiring_within_ms with it")
	}
	for i, s := range f.States {
		if _, known := boardpb.LeaseState_name[int32(s)]; !known || s == boardpb.LeaseState_LEASE_STATE_UNSPECIFIED {
			return q, bad(fmt.Sprintf("states/%d", i), "%d is no state of a lease", s)
		}
	}
	if f.After != "" && !f.Reclaimable {
		return q, checkAfter(state.CheckKey(f.After))
	}
	return q, nil
}

// peekCandidates is PeekLeases, but uses an index if one has all that the query wants.
func (q *leaseQuery) peekCandidates(from string, each func(key string, l *boardpb.Lease) bool) {
	wantsOnly := func(s boardpb.LeaseState) bool { return len(q.f.States) == 1 && q.f.States[0] == s }
	// Cancelled items have the state of parked ones, and are in no index.
	hasCancelled := slices.ContainsFunc(q.b.Counts(), func(c *boardpb.NamespaceCounts) bool { return c.Cancelled > 0 })
	switch {
	case q.f.Outdated:
		q.b.WithdrawnItems(from, each)
	case len(q.f.States) == 0, wantsOnly(held):
		q.b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, from, each)
	case wantsOnly(boardpb.LeaseState_LEASE_STATE_PARKED) && !hasCancelled:
		q.b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_PARKED, from, each)
	default:
		q.b.PeekLeases(from, each)
	}
}

// row tells whether a lease is wanted, and how it is shown.
func (q *leaseQuery) row(l *boardpb.Lease) (LeaseRow, bool) {
	switch {
	case q.f.Holder != "" && l.Owner != q.f.Holder, !q.pattern.Match(l.Key), q.f.Outdated && !lineage.IsOutdated(l):
		return LeaseRow{}, false
	case q.f.Reclaimable:
		return LeaseRow{Lease: l}, l.State == free && l.EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED
	case len(q.f.States) == 0 && l.State != held, len(q.f.States) > 0 && !slices.Contains(q.f.States, l.State):
		return LeaseRow{}, false
	}
	row := leaseRow(q.b, l)
	return row, q.f.ExpiringWithinMs == 0 || l.State == held && row.ExpiresIn <= q.f.ExpiringWithinMs
}

func leaseRow(b *state.Board, l *boardpb.Lease) LeaseRow {
	row := LeaseRow{Lease: shown(b, l)}
	if l.GetState() == held {
		t := b.T()
		row.ExpiresT = row.Lease.ExpiresTMs
		row.ExpiresIn = max(0, row.ExpiresT-t)
		row.Missed = leaseinfo.MissedKeepalives(row.Lease, t)
	}
	return row
}

// shown is a lease record as every read gives it (TRIALS T-24): the expiry and the
// heartbeat of a held one are those its loop's keepalives reach.
func shown(b *state.Board, l *boardpb.Lease) *boardpb.Lease {
	if l == nil || l.State != held || b.Past() {
		return l // no loop was asked then, and what it renewed is not kept
	}
	expires, heartbeat := lockExpiry(b, l), lastRenewal(b, l)
	if expires == l.ExpiresTMs && heartbeat == l.HeartbeatTMs {
		return l
	}
	out := state.CloneLease(l)
	out.ExpiresTMs = expires
	out.HeartbeatTMs = heartbeat
	return out
}

// lastRenewal is when a held lease was last renewed: by itself, by its loop, or with the item that it is a lock for.
// The stored expiry does not tell, because the board moves it up to the keepalives whenever it comes due.
func lastRenewal(b *state.Board, l *boardpb.Lease) int64 {
	renewed := l
	if l.LockFor != "" {
		renewed = cmp.Or(b.Lease(l.LockFor), l)
	}
	last := max(l.HeartbeatTMs, renewed.HeartbeatTMs)
	if loop := b.Loop(renewed.Loop); isKeptAlive(renewed, loop) {
		return max(last, loop.RenewedTMs)
	}
	return last
}

// LoopByID returns a loop and a page of the leases and locks it holds, in the order of their keys;
// next works as in List. It answers not_found for a loop that never was, or that ended more
// than an hour ago.
func LoopByID(b *state.Board, id string, limit uint32, after string) (
	loop *boardpb.Loop, leases []*boardpb.Lease, next string, r *boardpb.Result) {
	if loop = b.Loop(id); id == "" || loop == nil {
		return nil, nil, "", Explain(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "loop", Loop: clip(id)})
	}
	from := ""
	if after != "" {
		if r := checkAfter(whyNotHeld(after)); r != nil {
			return nil, nil, "", r
		}
		from = after + "\x00"
	}
	if loop.Holds == 0 {
		return loop, nil, "", nil
	}
	page := newPage(limit, state.MaxLeases, state.MaxLeases)
	for _, key := range keysHeldBy(b, loop) {
		if key < from {
			continue
		}
		l := b.Lease(key)
		if !page.fits(proto.Size(l)) {
			return loop, leases, leases[len(leases)-1].Key, nil
		}
		leases = append(leases, shown(b, l))
	}
	return loop, leases, "", nil
}

// keysHeldBy lists what a loop holds, in order. It looks at no item that is not held.
func keysHeldBy(b *state.Board, loop *boardpb.Loop) []string {
	keys := b.LockKeysOf(loop)
	add := func(key string, l *boardpb.Lease) bool {
		if l.State == held && l.Loop == loop.Id {
			keys = append(keys, key)
		}
		return len(keys) < int(loop.Holds)
	}
	b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, "", add)
	b.PeekLeasesAndLocks(state.PhaseKey(""), func(key string, l *boardpb.Lease) bool {
		_, phase := state.PhaseOf(key)
		return phase && add(key, l)
	})
	slices.Sort(keys)
	return keys
}

// whyNotHeld says why nothing of that name can be held: it is no key, phase or lock on a path.
func whyNotHeld(name string) string {
	if id, phase := state.PhaseOf(name); phase {
		return state.CheckPhaseID(id)
	}
	if state.IsPathLock(name) {
		return state.CheckLockKey(name)
	}
	return state.CheckKey(name)
}

// EndedFor returns the leases of a principal's loop that ended without its doing and of
// which no command's answer has told it for good (SPEC LS-20).
func EndedFor(b *state.Board, loop, principal string) []*boardpb.Ended {
	if loop == "" {
		return nil
	}
	l := b.Loop(loop)
	if l == nil || l.Principal != principal {
		return nil
	}
	return notToldYet(l.Untold)
}

// FreeIn is the board time until the delay of an item ends, or 0 if it has none.
func FreeIn(b *state.Board, l *boardpb.Lease) int64 {
	if l.State == held { // the grace after an election delays a lapsed lease in the same way
		return state.GraceLeft(b.Cluster(), EffectiveExpiry(l, b.Loop(l.Loop)), b.T())
	}
	if l.State != free || l.FreeTMs == 0 {
		return 0
	}
	return max(1, state.DelayEnd(b.Cluster(), l)-b.T())
}

// BlockedBy names the first few prerequisites, entries of after and awaited items that an item still waits for.
func BlockedBy(b *state.Board, l *boardpb.Lease) []string {
	keys := blockers(b, l, whyWaiting)
	return append(keys, stillAwaited(b, l, whyWaiting-len(keys))...)
}
