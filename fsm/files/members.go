package files

import (
	"cmp"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

const (
	pending = boardpb.MemberState_MEMBER_STATE_PENDING
	running = boardpb.MemberState_MEMBER_STATE_RUNNING
	ended   = boardpb.MemberState_MEMBER_STATE_ENDED
)

// memberStart registers a member that works now (SPEC SM-45). Where the board has a roster, only
// an operator adds to it.
func memberStart(x *state.Txn, o *boardpb.MemberStart) *boardpb.Result {
	name, r := registers(x, o.Name)
	if r != nil {
		return r
	}
	m := x.MemberFor(name)
	switch {
	case m == nil:
		return noRoom()
	case m.State == running && m.Polls == o.Polls && !m.Gone:
		return &boardpb.Result{Outcome: ok, Key: board.MemberKey(name), Renewed: true}
	}
	m.State, m.Polls, m.Status, m.EndedWallMs = running, o.Polls, "", 0
	m.StartedWallMs, m.Gone, m.GoneRev = x.Wall(), false, 0
	x.PutMember(m)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_MEMBER_START, Surface: boardpb.Surface_SURFACE_FILE, Holder: name})
	return &boardpb.Result{Outcome: ok, Key: board.MemberKey(name)}
}

// memberEnd says that a member ended, and how.
func memberEnd(x *state.Txn, o *boardpb.MemberEnd) *boardpb.Result {
	name, r := registers(x, o.Name)
	if r != nil {
		return r
	}
	old := x.Member(name)
	if old.GetState() != running {
		return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: board.MemberKey(name),
			Message: "member " + name + " is " + board.MemberStateName(old.GetState()) + ", not running"}, hint.New("{member-list} shows the members"))
	}
	m := state.CloneMember(old)
	m.State, m.Status, m.EndedWallMs, m.EndedRev = ended, o.Status, x.Wall(), x.Rev()
	m.Gone, m.GoneRev = false, 0
	x.PutMember(m)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_MEMBER_END, Surface: boardpb.Surface_SURFACE_FILE, Holder: name, Reason: o.Status})
	return &boardpb.Result{Outcome: ok, Key: board.MemberKey(name)}
}

// registers tells whom the caller may register: itself, and others if it leads the work or runs the
// board.
func registers(x *state.Txn, name string) (string, *boardpb.Result) {
	a, me := x.Command().Actor, board.Caller(x)
	name = cmp.Or(name, me)
	operator := state.HasRole(a, boardpb.Role_ROLE_OPERATOR)
	roster := x.Settings().GetFiles().GetMembers()
	if name != me && !operator && !state.HasRole(a, boardpb.Role_ROLE_ORCHESTRATOR) || len(roster) > 0 && !slices.Contains(roster, name) && !operator {
		return "", &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "operator", Key: board.MemberKey(name)}
	}
	return name, nil
}

func noRoom() *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_FILES, Field: board.FieldMembers, Got: state.MaxMembers + 1, Limit: state.MaxMembers}
}

// instructions marks that a member was given its tools (SPEC SM-48, SM-51).
func instructions(x *state.Txn) *boardpb.Result {
	name := board.Caller(x)
	if m := x.MemberFor(name); m != nil && !m.Instructed && x.ClosedRev() == 0 {
		m.Instructed = true
		x.PutMember(m)
	}
	return &boardpb.Result{Outcome: ok, Key: board.MemberKey(name), File: &boardpb.FileAnswer{Member: name}}
}

// MemberRow is a member with what is wrong with how its host runs it.
type MemberRow struct {
	Member         *boardpb.Member
	NotifyUnwired  bool  // it makes turns with news, and nobody asks for its notices
	ToolsUnwired   bool  // it runs, and never asked for its tools
	LastSeenWallMs int64 // its last call in a loop or on a file; 0: not known

	// Only Participants fills these in.
	OpenLoops  uint32
	LastChange *boardpb.Event // nil: none is known
}

// Members lists who works with the board's files, by name: those of the roster too who have not
// begun.
func Members(b *state.Board) (rows []MemberRow) {
	waits := slices.Clone(b.Settings().GetFiles().GetMembers())
	lastCall := map[string]int64{}
	b.Loops(func(_ string, l *boardpb.Loop) bool {
		lastCall[l.Principal] = max(lastCall[l.Principal], board.LastCallWallMs(b, l))
		return true
	})
	b.Members(func(m *boardpb.Member) bool {
		if i := slices.Index(waits, m.Name); i >= 0 {
			waits = slices.Delete(waits, i, i+1)
			if m.State == boardpb.MemberState_MEMBER_STATE_UNSPECIFIED {
				m = state.CloneMember(m)
				m.State = pending
			}
		}
		rows = append(rows, MemberRow{Member: m, NotifyUnwired: m.State == running && !m.Polls && m.DeafTurns >= deafAfter, ToolsUnwired: m.State == running && !m.Instructed,
			LastSeenWallMs: max(m.SeenWallMs, lastCall[m.Name])})
		return true
	})
	for _, name := range waits {
		rows = append(rows, MemberRow{Member: &boardpb.Member{Name: name, State: pending}})
	}
	slices.SortFunc(rows, func(a, b MemberRow) int { return cmp.Compare(a.Member.Name, b.Member.Name) })
	return rows
}
