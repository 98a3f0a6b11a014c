package insight

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const processesPerName = 100

// Process is a client process that has at least one active loop (a session on the board), with its health.
type Process struct {
	Place *boardpb.Process // without a slot
	attempts.Health
	LastErrorKey, LastError string
}

// ProcessesOf lists the processes of each name. It leaves out the workers that take no item of the pattern, where ""
// means all items. Processes that back off after failures come first.
func ProcessesOf(b *state.Board, pattern string) map[string][]Process {
	type identity struct {
		name, host, worker string
		pid                uint32
	}
	items, _ := board.ItemPattern(b, cmp.Or(pattern, "**"))
	byName, seen, crew := map[string][]Process{}, map[identity]bool{}, attempts.Crew{Board: b}
	b.LatestLoops(func(l *boardpb.Loop) {
		id := identity{l.Principal, l.Process.GetHost(), l.Process.GetWorkerId(), l.Process.GetPid()}
		isActiveProcess := l.Process != nil && l.State == boardpb.LoopState_LOOP_STATE_ACTIVE
		if !isActiveProcess || seen[id] {
			return
		}
		if id.worker != "" && !attempts.WorksOn(l, items) {
			return
		}
		seen[id] = true
		p := Process{Place: proto.CloneOf(l.Process), Health: crew.HealthOf(l)}
		p.Place.Slot = nil
		p.FailingGroups = slices.DeleteFunc(p.FailingGroups, func(prefix string) bool { return !reachesGroup(items, prefix) })
		// The streak records the process's failures since its last success. Its last key is the item that failed last.
		streak := p.Streak
		if keys := streak.GetKeys(); len(keys) > 0 && items.Match(keys[len(keys)-1]) {
			p.LastErrorKey = keys[len(keys)-1]
			for _, attempt := range b.Lease(p.LastErrorKey).GetPrevious() {
				if attempt.Loop == streak.Loop && attempt.EndedTMs == streak.TMs {
					p.LastError = leaseinfo.ReasonOf(attempt)
				}
			}
		}
		byName[l.Principal] = append(byName[l.Principal], p)
	})
	for name, list := range byName {
		slices.SortFunc(list, func(a, b Process) int {
			return cmp.Or(cmp.Compare(b.urgency(), a.urgency()), cmp.Compare(a.Place.Host, b.Place.Host), cmp.Compare(a.Place.Pid, b.Place.Pid))
		})
		byName[name] = list[:min(len(list), processesPerName)]
	}
	return byName
}

// reachesGroup tells whether a pattern may match items with this key prefix, which names one of the groups that take turns in a fair
// queue. A reader whose token is limited to the pattern must not learn the names of other groups.
func reachesGroup(items state.Pattern, prefix string) bool {
	if !strings.HasSuffix(prefix, "/") { // a group of one key
		return items.Match(prefix)
	}
	group, problem := state.ParsePattern(prefix + "**")
	return problem == "" && items.Overlaps(group)
}

func (p Process) urgency() uint32 {
	if p.BacksOff || len(p.FailingSlots) > 0 {
		return p.Streak.Failures
	}
	return 0
}
