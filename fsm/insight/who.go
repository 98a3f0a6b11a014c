package insight

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	whoDefault, whoMax = 200, 1000
	// listedPerAgent bounds each list of an Agent.
	listedPerAgent = 10
)

// The statuses of an Agent. The first that applies wins.
const (
	Asking  = "asking"
	Working = "working"
	Waiting = "waiting"
	Idle    = "idle"
	Gone    = "gone"
)

// Agent sums up all the loops (client sessions) of one name. A one-off command opens and closes a loop of its own, so an ended
// loop only says when the name was last seen.
type Agent struct {
	Name                    string
	Items, Paths            []string // the first few items that it holds, and paths that it has locked
	Held, Locks             uint64   // how many of each there are in all
	WaitsFor, WaitsForPaths []string // a few of each, sorted
	Question                uint64   // the message number of its oldest open question, or 0
	Sessions                uint64   // its active loops
	LastSeenWallMs          int64
}

// Status tells what the agent does. A lease can outlast a loop that has gone silent, so the holder counts as working until the
// lease ends.
func (a *Agent) Status() string {
	switch {
	case !a.present():
		return Gone
	case a.Question > 0:
		return Asking
	case a.holds():
		return Working
	case a.waits():
		return Waiting
	}
	return Idle
}

func (a *Agent) waits() bool { return len(a.WaitsFor) > 0 || len(a.WaitsForPaths) > 0 }

func (a *Agent) holds() bool { return a.Held > 0 || a.Locks > 0 }

func (a *Agent) present() bool { return a.Sessions > 0 || a.holds() || a.waits() }

type agentsByName map[string]*Agent

func (all agentsByName) get(name string) *Agent {
	a := all[name]
	if a == nil {
		a = &Agent{Name: name}
		all[name] = a
	}
	return a
}

// Who lists by name who is on the board, and who has left it within the last hour. If there are too many, it keeps
// those that are present before those that are gone, and then those that were seen last.
func Who(b *state.Board, limit uint32, nowMs int64) (rows []*Agent, total uint64) {
	all := agentsByName{}
	all.addLoops(b, max(nowMs, b.Wall())-state.EndedKeptMs)
	all.addHoldings(b)
	all.addWaits(b)
	all.addQuestions(b)
	rows = slices.Collect(maps.Values(all))
	if most := bounded(limit, whoDefault, whoMax); len(rows) > most {
		slices.SortFunc(rows, presentAndLatestFirst)
		rows = rows[:most]
	}
	slices.SortFunc(rows, func(a, b *Agent) int { return strings.Compare(a.Name, b.Name) })
	return rows, uint64(len(all))
}

func presentAndLatestFirst(a, b *Agent) int {
	switch {
	case a.present() && !b.present():
		return -1
	case b.present() && !a.present():
		return 1
	case a.LastSeenWallMs != b.LastSeenWallMs:
		return cmp.Compare(b.LastSeenWallMs, a.LastSeenWallMs)
	}
	return strings.Compare(a.Name, b.Name)
}

// addLoops adds the agents that have a loop, but skips the loops that ended at or before endedAfterMs. The board drops old
// loops by its own clock, which can stand still, so it may have kept them for longer.
func (all agentsByName) addLoops(b *state.Board, endedAfterMs int64) {
	b.LatestLoops(func(l *boardpb.Loop) {
		seen := board.LastCallWallMs(b, l)
		if l.State == boardpb.LoopState_LOOP_STATE_ENDED {
			if l.EndedWallMs <= endedAfterMs {
				return
			}
			seen = state.SeenBeforeEndWallMs(l)
		}
		a := all.get(l.Principal)
		a.LastSeenWallMs = max(a.LastSeenWallMs, seen)
		if l.State == boardpb.LoopState_LOOP_STATE_ACTIVE {
			a.Sessions++
		}
	})
}

func (all agentsByName) addHoldings(b *state.Board) {
	b.ItemsWithStatus(held, "", func(key string, l *boardpb.Lease) bool {
		a := all.get(l.Owner)
		a.Held++
		a.Items = listed(a.Items, key)
		return true
	})
	b.PathLocks("", func(l *boardpb.Lease) bool {
		a := all.get(l.Owner)
		a.Locks++
		if len(a.Paths) < listedPerAgent {
			locked, _ := boardpb.LockPath(l.Key) // this cannot fail, because the board made the key
			a.Paths = append(a.Paths, locked)
		}
		return true
	})
}

func (all agentsByName) addWaits(b *state.Board) {
	b.Waits(func(w *boardpb.Wait) bool {
		name := cmp.Or(w.ActingFor, w.Principal)
		switch {
		case w.Next != nil:
			all.get(name).WaitsFor = listed(all.get(name).WaitsFor, w.Next.Pattern)
		case w.Claim != nil:
			all.get(name).WaitsFor = listed(all.get(name).WaitsFor, state.ClaimedKeys(w.Claim)...)
		case w.Lock != nil:
			a := all.get(name)
			for _, wanted := range w.Lock.Paths {
				a.WaitsForPaths = listed(a.WaitsForPaths, path.Clean(wanted))
			}
		}
		return true
	})
}

// addQuestions notes the open questions of the agents that are listed already. It adds no agent: without a loop, the board
// cannot tell whether the one who asked is still there.
func (all agentsByName) addQuestions(b *state.Board) {
	b.Questions(0, func(p *boardpb.Posted) bool {
		if a := all[p.Message.Author.GetId()]; a != nil {
			a.Question = cmp.Or(a.Question, p.Message.Sequence)
			a.LastSeenWallMs = max(a.LastSeenWallMs, p.Message.WallMs)
		}
		return true
	})
}

// listed inserts names into a sorted list, up to listedPerAgent. It skips duplicates, which are common: a worker that runs
// several jobs at once waits several times for the same pattern.
func listed(list []string, more ...string) []string {
	for _, name := range more {
		if len(list) == listedPerAgent {
			break
		}
		if at, found := slices.BinarySearch(list, name); !found {
			list = slices.Insert(list, at, name)
		}
	}
	return list
}
