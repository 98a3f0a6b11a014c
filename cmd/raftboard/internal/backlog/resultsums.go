package backlog

import (
	"cmp"
	"slices"
	"strconv"

	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A person reads a table, so it shows the cost of each item's whole run. A program may add up a column of CSV over parents and
// children, so that has the items' own sums apart from those of their runs.

func (f resultFlags) tableSums() []string {
	isShown := func(name string) bool { return slices.Contains(f.sums, name) }
	return slices.Concat(f.sums, slices.DeleteFunc(slices.Clone(f.runSums), isShown))
}

func runCells(item *wirepb.ItemResult, names []string) []string {
	own := countCells(item.Sums, names)
	if !queuetext.IsRun(item) {
		return own
	}
	cells := countCells(item.RunSums, names)
	for i, run := range cells {
		if run != "" {
			cells[i] = queuetext.AtLeast(item) + run + " (own " + cmp.Or(own[i], "0") + ")"
		}
	}
	return cells
}

func (f resultFlags) sumHeaders() (headers []string) {
	for _, name := range f.sums {
		headers = append(headers, "sums."+name)
	}
	for _, name := range f.runSums {
		headers = append(headers, "run_sums."+name)
	}
	if len(f.runSums) > 0 {
		headers = append(headers, "run_partial")
	}
	return headers
}

func (f resultFlags) sumCells(item *wirepb.ItemResult) []string {
	cells := slices.Concat(countCells(item.Sums, f.sums), countCells(item.RunSums, f.runSums))
	if len(f.runSums) > 0 {
		cells = append(cells, item.RunPartial)
	}
	return cells
}

// countCells leaves the cell of a count empty if no attempt has reported it.
func countCells(counts []*boardpb.Count, names []string) []string {
	cells := make([]string, len(names))
	for _, sum := range counts {
		if i := slices.Index(names, sum.Name); i >= 0 {
			cells[i] = strconv.FormatFloat(sum.Value, 'f', -1, 64)
		}
	}
	return cells
}
