package files

import (
	"cmp"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// recentRevs is how far back Participants looks for writers.
const recentRevs = 100_000

// Participants lists the board's members, sorted by name. It adds as guests all others who have an open loop (a client's
// session) or who wrote recently.
func Participants(b *state.Board) []MemberRow {
	rows := Members(b)
	places := map[string]int{} // the index in rows of each name
	for i, row := range rows {
		places[row.Member.Name] = i
	}
	// seen notes that a name was active at a time. It returns the name's row, and adds that row if it is missing.
	seen := func(name string, wallMs int64) *MemberRow {
		if _, known := places[name]; !known {
			places[name] = len(rows)
			rows = append(rows, MemberRow{Member: &boardpb.Member{Name: name}})
		}
		row := &rows[places[name]]
		row.LastSeenWallMs = max(row.LastSeenWallMs, wallMs)
		return row
	}
	b.Loops(func(_ string, l *boardpb.Loop) bool {
		if l.State != boardpb.LoopState_LOOP_STATE_ENDED {
			seen(l.Principal, board.LastCallWallMs(b, l)).OpenLoops++
		}
		return true
	})
	system := board.SystemActor().Principal
	fromRev := max(b.OldestRev(), b.Rev()-min(b.Rev(), recentRevs)+1)
	const fromSub, withNotes = 0, false // start at the first event of that rev, and read only changes
	b.Events(fromRev, fromSub, withNotes, func(e *boardpb.Event) bool {
		isByAgent := e.Author != "" && e.Author != system
		if isByAgent && e.Key != "" && e.Kind != boardpb.Kind_KIND_MENTION {
			seen(e.Author, e.WallMs).LastChange = e
		}
		return true
	})
	slices.SortFunc(rows, func(a, b MemberRow) int { return cmp.Compare(a.Member.Name, b.Member.Name) })
	return rows
}
