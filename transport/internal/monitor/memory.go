package monitor

import (
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

const whatIsRefused = "new work is refused at 100 %, and results at about 125 %"

// budgetWarnings says that the memory budget is nearly used up, or is more than a member can hold.
func budgetWarnings(m *wirepb.MemoryBudget, boards []*wirepb.BoardRow) (warnings []string) {
	if m == nil {
		return nil
	}
	if percent := 100 * m.UsedBytes / max(m.BudgetBytes, 1); percent >= board.NearlyFullPercent {
		more := "give the nodes more memory"
		if m.Source == boardpb.BudgetFromOperator {
			more = "raise it with `raftboard node settings memory_budget=SIZE`"
		}
		warnings = append(warnings, fmt.Sprintf("the boards use %d %% of the memory budget of %s, and %s%s; for more room, %s",
			percent, units.Size(m.BudgetBytes), whatIsRefused, largestBoardAdvice(boards, (*wirepb.BoardRow).GetMemoryBytes), more))
	}
	if m.SmallestNodeBytes > 0 && m.BudgetBytes > m.SafeBytes {
		why := "an operator has set it"
		if m.Source == boardpb.BudgetFromUpgrade {
			why = "it leaves room for what the cluster held at its upgrade"
		}
		warnings = append(warnings, fmt.Sprintf("the memory budget is %s because %s, but node %s has %s of memory, which is sure to hold only %s: "+
			"give the node more memory, or lower the budget with `raftboard node settings memory_budget=auto`",
			units.Size(m.BudgetBytes), why, m.SmallestNode, units.Size(m.SmallestNodeBytes), units.Size(m.SafeBytes)))
	}
	return warnings
}

// largestBoardAdvice continues the warning about a budget. It is "" if the caller sees no board that takes any of it.
func largestBoardAdvice(boards []*wirepb.BoardRow, size func(*wirepb.BoardRow) uint64) string {
	largest := wirepb.LargestBoard(boards, size)
	if largest == nil {
		return ""
	}
	return fmt.Sprintf(": board %[1]s takes %[2]s, and `raftboard stats --room -b %[1]s` shows who wrote that and how to remove it",
		largest.Name, units.Size(size(largest)))
}
