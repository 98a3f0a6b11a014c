package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// Numbers are what a board's users look at to see how a run goes.
type Numbers struct {
	Counters            *boardpb.Counters
	Namespaces          []*boardpb.NamespaceCounts
	Keys                uint64 // live ones
	LoopsActive         uint64
	LiveBytes           uint64
	OldestRev           uint64
	PersistentConflicts []*boardpb.Event    // the newest, oldest of them first
	Spaces              []SpaceNumbers      // in the order of the table
	ReadPairs           []*boardpb.ReadPair // those that read most first
	Advice              []string
	AdviceWordings      []*boardpb.Wording // each line of Advice as data
}

const (
	conflictsShown = 20
	pairsShown     = 100
	// Before so many writes by two, and so long, it is too early to miss readers.
	readersMissedWrites = 20
	readersMissedMs     = 60_000
)

// Stats reports the counters of a board and what they advise.
func Stats(b *state.Board) *Numbers {
	head := b.Head()
	n := &Numbers{Counters: head.GetCounters(), Namespaces: b.Counts(), Keys: head.GetKeys(), LiveBytes: head.GetLiveBytes(),
		OldestRev: b.OldestRev()}
	b.Loops(func(_ string, l *boardpb.Loop) bool {
		if l.State == boardpb.LoopState_LOOP_STATE_ACTIVE {
			n.LoopsActive++
		}
		return true
	})
	b.Events(b.OldestRev(), 0, false, func(ev *boardpb.Event) bool {
		if ev.Kind == boardpb.Kind_KIND_PERSISTENT_CONFLICT {
			if len(n.PersistentConflicts) == conflictsShown {
				n.PersistentConflicts = n.PersistentConflicts[1:]
			}
			n.PersistentConflicts = append(n.PersistentConflicts, ev)
		}
		return true
	})
	n.Spaces = spaces(b)
	n.ReadPairs = b.ReadPairs()
	n.ReadPairs = n.ReadPairs[:min(len(n.ReadPairs), pairsShown)]
	n.AdviceWordings = slices.Concat(AdviseRoom(head.GetSettings(), n.LiveBytes), advise(b, n.Spaces), adviseReaders(b), adviseOmitted(n))
	for _, w := range n.AdviceWordings {
		n.Advice = append(n.Advice, hint.Shell(w))
	}
	return n
}

// adviseOmitted says which lists of the statistics were cut at their limit.
func adviseOmitted(n *Numbers) (out []*boardpb.Wording) {
	if all := n.Counters.GetPersistentConflicts(); len(n.PersistentConflicts) == conflictsShown && all > conflictsShown {
		out = append(out, hint.New("only the newest $shown of $all persistent conflicts are listed; the board's events have earlier ones", conflictsShown, all))
	}
	var listed uint64
	for _, pair := range n.ReadPairs {
		listed += pair.Count
	}
	if all := n.Counters.GetCrossReads(); len(n.ReadPairs) == pairsShown && listed < all {
		out = append(out, hint.New("the listed pairs of reader and author cover $listed of $all reads; {who-read KEY} lists the readers of a key", listed, all))
	}
	return out
}

// OldestWhy tells what became of what was before the oldest rev that is served; "" if nothing was.
func OldestWhy(b *state.Board) (why string) {
	head, oldest := b.Head(), b.OldestRev()
	switch {
	case oldest <= 1:
		return ""
	case head.GetCompactedRev() > head.GetTrimmedChangeRev():
		return "the board was full, or compacted by hand"
	}
	why = "older changes are past the number or the age that is kept"
	b.Events(oldest, 0, false, func(ev *boardpb.Event) bool {
		switch ev.Kind {
		case boardpb.Kind_KIND_BOARD_FORK:
			why = "it was forked there"
		case boardpb.Kind_KIND_BOARD_RESTORE:
			why = "it was restored there"
		}
		return false
	})
	return why
}

// SpaceNumbers are those of one namespace.
type SpaceNumbers struct {
	Usage   *boardpb.Usage
	Samples uint64 // completions
	P95Ms   int64  // of the time from claim to complete; the upper edge of a bucket
	LeaseMs int64  // of a claim that names no duration; 0: nothing is leased here
}

func spaces(b *state.Board) (out []SpaceNumbers) {
	for _, s := range b.Schema().Spaces() {
		n := SpaceNumbers{Usage: b.Usage(s)}
		if n.Usage == nil {
			n.Usage = &boardpb.Usage{Pattern: s.Pattern.String()}
		}
		if s.Mode == boardpb.Mode_MODE_LEASED {
			n.P95Ms, n.Samples = state.WorkTime(n.Usage)
			n.LeaseMs = b.LeaseDefault(s)
		}
		out = append(out, n)
	}
	return out
}

// NearlyFullPercent is the share of its cap from which stats and status warn about a board.
const NearlyFullPercent = 80

// AdviseRoom is the advice of Stats for a board that is nearly full, or nil.
func AdviseRoom(settings *boardpb.BoardSettings, liveBytes uint64) []*boardpb.Wording {
	limit := cmp.Or(settings.GetMaxBoardBytes(), state.DefaultBoardBytes)
	if percent := 100 * liveBytes / limit; percent >= NearlyFullPercent {
		return []*boardpb.Wording{hint.New("the board is $percent % full: "+hintFull, percent)}
	}
	return nil
}

// advise reads the numbers as SPEC §2.8 does: many reclaims mean leases too short or workers
// dying, and whether an old holder was heard from afterwards tells which.
func advise(b *state.Board, all []SpaceNumbers) (out []*boardpb.Wording) {
	for _, n := range all {
		u := n.Usage
		if u.Expiries >= 5 && u.Expiries*10 >= u.Expiries+n.Samples {
			if u.Heard*2 >= u.Expiries {
				out = append(out, hint.New("$pattern: $expired leases expired, and $heard of their holders were heard from afterwards: leases are too short, claim for longer$times",
					u.Pattern, u.Expiries, u.Heard, workText(n)))
			} else {
				out = append(out, hint.New("$pattern: $expired leases expired, and $heard of their holders were heard from afterwards: workers are dying, look at them",
					u.Pattern, u.Expiries, u.Heard))
			}
		}
		if u.Conflicts < 10 {
			continue
		}
		if writes := written(b, u.Pattern) + u.Conflicts; u.Conflicts*5 >= writes {
			out = append(out, hint.New("$pattern is contended: $conflicts of $all writes met a conflict: give each worker keys of its own, or append",
				u.Pattern, u.Conflicts, writes))
		}
	}
	return out
}

// adviseReaders says when nobody reads what others write: then no board is needed. It says so
// only if no receipt was lost (SPEC F-26).
func adviseReaders(b *state.Board) []*boardpb.Wording {
	c := b.Head().GetCounters()
	writes := c.GetSets() + c.GetAppends() + c.GetCompletes()
	switch {
	case c.GetCrossReads() > 0, writes < readersMissedWrites, b.Authors() < 2, b.Wall()-b.Head().GetCreatedWallMs() < readersMissedMs:
		return nil
	case c.GetReadsDropped() > 0:
		return []*boardpb.Wording{hint.New("whether anybody reads what others write is not known: the receipts of $lost reads were lost", c.GetReadsDropped())}
	}
	return []*boardpb.Wording{hint.New("nobody reads anybody: $writes writes by $authors principals, and no read of what another wrote: this work needs no board",
		writes, b.Authors())}
}

func workText(n SpaceNumbers) string {
	if n.Samples == 0 {
		return ""
	}
	return fmt.Sprintf(" (95 of 100 items were done within %s, a lease lasts %s)", span(n.P95Ms), span(n.LeaseMs))
}

// written counts the accepted writes of a namespace by the versions of its keys.
func written(b *state.Board, pattern string) (n uint64) {
	p, _ := state.ParsePattern(pattern)
	b.Keys(p.Prefix(), func(key string, k *state.Key) bool {
		if p.Match(key) {
			n += k.NewestVersion()
		}
		return strings.HasPrefix(key, p.Prefix())
	})
	return n
}
