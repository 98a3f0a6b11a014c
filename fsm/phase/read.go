package phase

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Row is a phase with its lock as a reader is shown it.
type Row struct {
	Phase       *boardpb.Phase
	Data        *boardpb.PhaseData // nil where there is none, or the reader may not see it
	Foreign     bool               // it is not completed, and is not the reader's
	NotReady    bool               // so it is, and no role lets the reader see it all the same
	LockedBy    string
	LockedUntil int64 // board time
	Generation  uint64
}

// Read shows one phase. Until it is completed only its owner, who holds its lock, an
// orchestrator and a supervisor see its data (SPEC PH-10). Of a board as it was at a rev, that is
// decided by what the phase is today (F-28).
func Read(b *state.Board, actor *boardpb.Actor, id string) (Row, *boardpb.Result) {
	if why := state.CheckPhaseID(id); why != "" {
		return Row{}, &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "phase", Message: "the id of a phase " + why}
	}
	p := b.Phase(id)
	if p == nil {
		return Row{}, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: state.PhaseKey(id)}
	}
	return rowFor(b, actor, p), nil
}

// rowFor is a phase as an actor may see it.
func rowFor(b *state.Board, actor *boardpb.Actor, p *boardpb.Phase) Row {
	row := rowOf(b, p)
	me, today := state.Principal(actor), row
	if b.Past() {
		today = rowOf(b.Today(), b.Today().Phase(p.Id))
	}
	row.Foreign = today.Phase.GetStatus() != completed && today.Phase.GetOwner() != me && today.LockedBy != me
	if !row.Foreign || state.HasRole(actor, boardpb.Role_ROLE_ORCHESTRATOR) || state.HasRole(actor, boardpb.Role_ROLE_SUPERVISOR) ||
		state.HasRole(actor, boardpb.Role_ROLE_BACKUP) {
		row.Data = b.PhaseData(p.Id, p.Version)
	} else {
		row.NotReady = true
	}
	return row
}

func rowOf(b *state.Board, p *boardpb.Phase) Row {
	row := Row{Phase: p}
	if p == nil || b.Ended() {
		return row // nobody works on it any more
	}
	l := b.Lease(state.PhaseKey(p.Id))
	row.Generation = l.GetGeneration()
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		row.LockedBy, row.LockedUntil = l.Owner, l.ExpiresTMs
		if !b.Past() { // how long its loop lived then is not kept
			row.LockedUntil = board.EffectiveExpiry(l, b.Loop(l.Loop))
		}
	}
	return row
}

// listBytes bounds one page, whatever is listed: it ends with the record that fills them.
const listBytes = 1 << 20

// List shows phases in the order of their ids; limit 0 is 200, at most 1,000. With an actor the
// data that it may see is there too, and a page ends with the phase that fills a MiB. next
// continues, if it is not "".
func List(b *state.Board, actor *boardpb.Actor, after string, limit uint32) (rows []Row, next string) {
	if limit == 0 {
		limit = 200
	}
	limit = min(limit, 1000)
	size := 0
	b.Phases(after, func(id string, p *boardpb.Phase) bool {
		if id == after && after != "" {
			return true
		}
		if uint32(len(rows)) == limit || size > listBytes {
			next = rows[len(rows)-1].Phase.Id
			return false
		}
		row := rowOf(b, p)
		if actor != nil {
			row = rowFor(b, actor, p)
		}
		size += proto.Size(row.Phase) + len(row.Data.GetData())
		rows = append(rows, row)
		return true
	})
	return rows, next
}

// ConflictFilter asks for conflicts that a supervisor was asked about.
type ConflictFilter struct {
	Phase   string // "": of all phases
	Decided bool   // the decided ones too
	After   string // an id
	Limit   uint32 // 0: 50, at most 200
}

// Conflicts lists them, the oldest first. What the overlapping keys say is left out for who may not
// read the phase, unless it raised the conflict. next continues, if it is not "". It answers
// bad_key for a phase that cannot be, or not_found for one that is not there.
func Conflicts(b *state.Board, actor *boardpb.Actor, f ConflictFilter) (rows []*boardpb.PhaseConflict, next string, r *boardpb.Result) {
	if f.Phase != "" {
		if _, r := Read(b, actor, f.Phase); r != nil {
			return nil, "", r
		}
	}
	behind, err := strconv.ParseUint(strings.TrimPrefix(f.After, "c-"), 10, 64)
	if f.After != "" && (err != nil || f.After != state.ConflictID(behind)) {
		return nil, "", &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "after", Message: "after: it is the id of no conflict",
			Hint: "give the `next` of the previous answer, or nothing"}
	}
	most, size := 50, 0
	if f.Limit > 0 {
		most = min(int(f.Limit), 200)
	}
	b.PhaseConflicts(func(c *boardpb.PhaseConflict) bool {
		switch {
		case c.Rev <= behind, f.Phase != "" && c.Phase != f.Phase, c.Resolution != "" && !f.Decided:
			return true
		case len(rows) == most || size > listBytes:
			next = rows[len(rows)-1].Id
			return false
		}
		if row, r := Read(b, actor, c.Phase); (r != nil || row.NotReady) && c.RaisedBy != state.Principal(actor) {
			c = withoutValues(c)
		}
		size += proto.Size(c)
		rows = append(rows, c)
		return true
	})
	return rows, next, nil
}

func withoutValues(c *boardpb.PhaseConflict) *boardpb.PhaseConflict {
	return &boardpb.PhaseConflict{Id: c.Id, Phase: c.Phase, BaseVersion: c.BaseVersion, CurrentVersion: c.CurrentVersion,
		Overlap: c.Overlap, RaisedBy: c.RaisedBy, ActingFor: c.ActingFor, Loop: c.Loop, TMs: c.TMs, WallMs: c.WallMs, Rev: c.Rev,
		Resolution: c.Resolution, ResolvedBy: c.ResolvedBy, ResolvedVersion: c.ResolvedVersion, ResolvedTMs: c.ResolvedTMs,
		ResolvedWallMs: c.ResolvedWallMs, ResolvedRev: c.ResolvedRev, Execution: c.Execution}
}

// Detected is what a write of some keys would meet.
type Detected struct {
	Phase      *boardpb.Phase
	ModifiedBy string   // who wrote the current version
	Theirs     []string // keys that others changed since
	Overlap    []string // those of them that are asked about
	NotReady   bool     // the caller may not look at the phase
}

// Detect says what a write that was made from a version would meet (SPEC PH-14). Without keys it
// asks about all of them. It is advice: the write looks again. Whoever could write now may ask, the
// owner or not: a conflict would tell as much. It answers bad_key, not_found, or bad_request for a
// version that never was.
func Detect(b *state.Board, actor *boardpb.Actor, id string, read uint64, keys []string) (Detected, *boardpb.Result) {
	row, r := Read(b, actor, id)
	if r != nil || row.NotReady && (row.LockedBy != "" || b.Past()) {
		return Detected{Phase: row.Phase, NotReady: row.NotReady}, r
	}
	p := row.Phase
	if read > p.Version {
		return Detected{}, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Key: state.PhaseKey(id), Field: board.FieldVersionRead, Got: read, Limit: p.Version}
	}
	newest := b.PhaseData(id, p.Version)
	c := compare(newest, b.PhaseData(id, read), p.Version, &boardpb.PhaseWrite{VersionRead: &read, Patch: []byte("{}")})
	out := Detected{Phase: p, ModifiedBy: newest.GetAuthor(), Theirs: few(c.theirs)}
	asked := make(map[string]bool, len(keys))
	for _, name := range keys {
		asked[name] = true
	}
	for _, name := range c.theirs {
		if (len(keys) == 0 || asked[name]) && len(out.Overlap) < listed {
			out.Overlap = append(out.Overlap, name)
		}
	}
	return out, nil
}
