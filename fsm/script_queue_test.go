package fsm

import (
	"fmt"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func levelOf(level uint32) *boardpb.Command {
	return &boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: level}}}
}

// enqueueOf reads "KEY VALUE OPTIONS" for each item, separated by semicolons.
func enqueueOf(line *call) *boardpb.Enqueue {
	o := &boardpb.Enqueue{}
	for _, part := range line.parts {
		c := newCall(part)
		o.SkipExisting = c.flag("skip") || o.SkipExisting
		if id := c.opt("backlog"); id != "" {
			o.Backlog = &boardpb.Backlog{Id: id, Offset: c.number("offset"), Total: c.number("total")}
		}
		item := &boardpb.Item{Key: c.word("key"), Value: []byte(c.word("value")), DelayMs: c.optMs("delay"), Needs: c.list("needs"),
			ExpectedDependents: uint32(c.number("expected"))}
		if p := c.opt("priority"); p != "" {
			item.Priority = new(uint32(c.uint(p)))
		}
		if err := c.done(); err != nil {
			line.fail("%v", err)
		}
		o.Items = append(o.Items, item)
	}
	return o
}

func purgeOf(c *call) *boardpb.Purge {
	return &boardpb.Purge{DryRun: c.flag("dry"), KeepResults: c.flag("keep_results"), Pattern: c.word("pattern"), After: c.opt("after"),
		State: boardpb.LeaseState(boardpb.LeaseState_value["LEASE_STATE_"+strings.ToUpper(c.word("state"))]), OlderThanMs: c.optMs("older")}
}

func (s *script) readQueue(b *state.Board, verb string, limit uint32, c *call) (lines []string, r *boardpb.Result) {
	switch verb {
	case "why":
		rows, refused := board.Why(b, c.word("key"))
		for _, row := range rows {
			lines = append(lines, s.names(fmt.Sprintf("→ %s: %s [%s]", row.What, row.About, row.Command)))
		}
		return lines, refused
	case "results":
		items, next, refused := board.Results(b, c.word("pattern"), limit, c.opt("after"))
		for _, it := range items {
			lines = append(lines, fmt.Sprintf("→ %s input=%s result=%s gone=%v,%v", it.Lease.Key, it.Input.GetValue(), it.Result.GetValue(), it.InputGone, it.ResultGone))
		}
		return append(lines, fmt.Sprintf("→ next=%q", next)), refused
	}
	p, refused := board.ProgressOf(b, c.word("pattern"))
	if refused != nil {
		return nil, refused
	}
	lines = append(lines, fmt.Sprintf("→ %s stuck=%d", s.message(p.Counts.ProtoReflect()), p.Stuck))
	for _, l := range p.Parked {
		lines = append(lines, "→ parked "+l.Key)
	}
	return lines, nil
}
