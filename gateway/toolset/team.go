package toolset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
	wirepb "raftboard/transport/pb"
)

// teamBytes bounds the list of agents, and that of locks, so that both fit into an answer beside the items.
const teamBytes = 3 << 10

// namedPerAgent is how many items the row of an agent names.
const namedPerAgent = 5

// describeTeam shows who else is on the board, which workers are failing, which items wait for a retry, and which paths are
// locked. It is empty if there are none of these, and for a token that reaches only some keys.
func (a *Agent) describeTeam(ctx context.Context, principal func() (string, error)) (out lines, err error) {
	var me string
	var who *wirepb.WhoAnswer
	var locks *wirepb.LocksAnswer
	// ifOffered drops an error which only says that this board or token does not offer the read.
	ifOffered := func(err error) error {
		if errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrWrongMode) {
			return nil
		}
		return err
	}
	if err := a.all(func() (err error) {
		me, err = principal()
		return err
	}, func() (err error) {
		who, _, err = a.board().Who(ctx, mostAgents, client.ReadOptions{})
		return ifOffered(err)
	}, func() (err error) {
		locks, _, err = a.board().Locks(ctx, &wirepb.LocksQuery{Limit: pageRows}, client.ReadOptions{})
		return ifOffered(err)
	}); err != nil {
		return nil, err
	}
	var failing, here, gone lines
	for _, row := range who.GetRows() {
		for _, p := range row.Processes {
			// List the worker processes that are failing or pausing after failures. That includes those under the
			// caller's own name, because a lead agent may share its name with its workers.
			if p.BackingOff || len(p.FailingSlots) > 0 || p.RestsMs > 0 {
				failing.add("- %s on %s %s", row.Name, queuetext.Where(p.Process), queuetext.Trouble(p))
			}
		}
		if row.Status == "gone" && row.Name != me {
			gone = append(gone, describeAgent(row))
		} else if row.Name != me {
			here = append(here, describeAgent(row))
		}
	}
	if agents := slices.Concat(failing, here, gone); len(agents) > 0 {
		out.add("You are %s. Who else is here:\n%s", me, quotedRows(agents, who.Total > uint64(len(who.Rows))))
	}
	out = append(out, describeWaits(who.GetRetryWaits())...)
	if rows := describeLocks(slices.Concat(locks.GetLocks(), locks.GetWaiting())); len(rows) > 0 {
		out.add("Locked paths:\n%s", quotedRows(rows, locks.Next != ""))
	}
	return out, nil
}

// describeWaits says which failed items wait for a retry. The rows contain text that jobs wrote, so they are quoted as
// untrusted. The advice stands outside the quotation.
func describeWaits(waits *wirepb.RetryWaits) (out lines) {
	var rows lines
	var pauses, ridesOut bool
	for _, w := range waits.GetGroups() {
		rows.add("- %s; %s", queuetext.Waiting(w), queuetext.LastFailure(w))
		pauses = pauses || w.Pausing > 0
		ridesOut = ridesOut || w.RidesOut // the items' last attempts wait for an outage to end
	}
	if len(rows) > 0 {
		out.add("Failed items that wait:\n%s", quotedRows(rows, waits.Unlisted > 0))
	}
	if pauses {
		out.add("The pauses end by themselves. To end them now, call bb_steer with the action retry, the items' keys and the status delayed.")
	}
	if ridesOut {
		out.add("To end a ride-out now, ask a person to restart the workers.")
	}
	return out
}

// describePausingSlots notes the workers that still pause after a failure. The note is added to the answer of a retry that
// has succeeded, so a failed read is no error and only leaves the note out.
func (a *Agent) describePausingSlots(ctx context.Context, pattern string) (out lines) {
	workers, _, _ := a.board().Workers(ctx, &wirepb.WorkersQuery{Pattern: pattern, WindowMs: 1000, Limit: 1000}, client.ReadOptions{})
	if text := queuetext.PausingSlots(workers); text != "" {
		out.add("Note that %s. Wait, or ask a person for that restart.", text)
	}
	return out
}

// quotedRows shows as many rows as fit into teamBytes. more says that the rows are not all.
func quotedRows(rows lines, more bool) string {
	shown := 0
	for room := teamBytes; shown < len(rows) && room > 0; shown++ {
		room -= len(fence.Lines(rows[shown]))
	}
	text := modeltext.Fence(rows[:shown].String())
	if more {
		return text + "\nMany more are left out."
	}
	if shown < len(rows) {
		return fmt.Sprintf("%s\n%d more are left out.", text, len(rows)-shown)
	}
	return text
}

func describeAgent(row *wirepb.WhoRow) string {
	line := "- " + row.Name + " " + row.Status
	if row.Status == "idle" { // a model would take "idle" to mean that the agent has stopped, or waits for work
		line = "- " + row.Name + " connected, holds nothing"
	}
	if row.Sessions > 1 {
		line += fmt.Sprintf(" (%d sessions)", row.Sessions)
	}
	if row.Held > 0 {
		line += ", holds " + someOf(row.Items, namedPerAgent, row.Held-uint64(len(row.Items)))
	}
	if len(row.WaitsFor) > 0 {
		line += ", waits for " + someOf(row.WaitsFor, namedPerAgent, 0)
	}
	if row.Question > 0 {
		line += fmt.Sprintf(", asked a person in message %d", row.Question)
	}
	if row.Unread > 0 {
		line += ", " + counted(uint64(row.Unread), "unread message")
	}
	var hosts []string
	for _, p := range row.Processes {
		if host := p.Process.GetHost(); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) > 0 {
		line += ", on " + someOf(hosts, namedPerAgent, 0)
	}
	return line
}

// describeLocks escapes each path, so that it cannot pass for further rows. The caller quotes the rows.
func describeLocks(locks []*boardpb.PathLock) (rows lines) {
	for _, l := range locks {
		how := "held"
		if l.Waiting {
			how = "awaited"
		}
		rows.add("%s", strings.TrimSuffix(fmt.Sprintf("- %q %s by %s for %s", preview(l.Path), how, l.Holder, l.Item), " for "))
	}
	return rows
}
