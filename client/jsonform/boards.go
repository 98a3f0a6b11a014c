package jsonform

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Boards lists boards.
func Boards(rows []*wirepb.BoardRow) Object {
	return Obj("boards", Each(rows, boardObject))
}

// boardObject is one row of a list of boards.
func boardObject(b *wirepb.BoardRow) Object {
	o := Obj("board", b.GetName(), "rev", b.GetRev(), "keys", b.GetKeys(), "bytes", b.GetLiveBytes(), "oldest_rev", b.GetOldestRev())
	o.AddSet("oldest_why", b.GetOldestWhy())
	o.AddSet("incarnation", b.GetIncarnation())
	o.AddSet("implicit", b.GetImplicit())
	o.AddSet("closed_rev", b.GetClosedRev())
	o.AddSet("memory_bytes", b.GetMemoryBytes())
	return o
}

// Description is a board with its settings and counts.
func Description(board string, answer *wirepb.DescribeAnswer) Object {
	h := answer.GetHead()
	o := Obj("board", board, "rev", h.GetRev(), "incarnation", h.GetIncarnation(), "bytes", h.GetLiveBytes(),
		"compacted_rev", h.GetCompactedRev(), "settings_version", h.GetSettingsVersion())
	o.AddSet("execution", h.GetExecution())
	o.AddSet("execution_rev", h.GetExecutionRev())
	o.AddSet("closed_rev", h.GetClosedRev())
	o.AddSet("created_at", Time(h.GetCreatedWallMs()))
	o.AddSet("digest", fmt.Sprintf("%x", answer.GetDigest()))
	if room := answer.GetRoom(); room != nil {
		o.Add("room", roomObject(room))
		if room.DiskBytes != nil {
			o.Add("disk_room", diskRoom(room))
		}
	}
	if own := answer.GetBacklogs(); len(own) > 0 {
		o.Add("backlogs", Each(own, func(b *boardpb.Backlog) Object {
			return Obj("id", b.GetId(), "offset", b.GetOffset(), "total", b.GetTotal())
		}))
	}
	return append(o, Settings(EffectiveSettings(h.GetSettings()), answer.GetCounts())...)
}

// Settings is the limits and namespaces of a board. If counts is nil, the result is JSON that Schema can read back.
func Settings(s *boardpb.BoardSettings, counts []*boardpb.NamespaceCounts) Object {
	o := numbersObject(s)
	list := []Object{}
	for _, ns := range s.GetNamespaces() {
		n := Obj("pattern", ns.GetPattern(), "mode", ModeWord(ns.GetMode()))
		n.AddSet("writer", ns.GetWriter())
		n.AddSet("purpose", ns.GetPurpose())
		n.AddSet("lease_ms", ns.GetLeaseMs())
		n.AddSet("max_value_bytes", ns.GetMaxValueBytes())
		n.AddSet("max_attempts", ns.GetMaxAttempts())
		n.AddSet("keep_ms", ns.GetKeepMs())
		n.AddSet("keep_done", ns.GetKeepDone())
		n.AddSet("keep_done_ms", ns.GetKeepDoneMs())
		n.AddSet("keep_results", ns.GetKeepResults())
		n.AddSet("unique", ns.GetUnique())
		n.AddSet("one_line", ns.GetOneLine())
		if c := CountsOf(counts, ns.GetPattern()); c != nil {
			// [1:] drops the member "pattern", which n has already.
			n.Add("counts", Counts(c)[1:])
		}
		list = append(list, n)
	}
	if s.KeepLogs != nil {
		o.Add("keep_logs", *s.KeepLogs)
	}
	o.AddSet("members", s.GetFiles().GetMembers())
	o.AddSet("without", SurfaceWords(s.GetWithout()))
	o.Add("namespaces", list)
	return o
}

// CountsOf finds the counts of one namespace, or nil.
func CountsOf(counts []*boardpb.NamespaceCounts, pattern string) *boardpb.NamespaceCounts {
	for _, c := range counts {
		if c.GetPattern() == pattern {
			return c
		}
	}
	return nil
}
