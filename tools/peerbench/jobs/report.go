package main

import (
	"fmt"
	"slices"
	"strings"
)

const tableHead = `| steps | client | ms of CPU a job | in the client | in the servers | to the earlier release | to BullMQ | target |
|---|---|---|---|---|---|---|---|
`

const oneSlotHead = `
| one slot | ms a job | to the earlier release | target |
|---|---|---|---|
`

// oneSlotTarget is the most time that a job on one slot may take, as a ratio to the earlier release. It guards against a worker
// that lets a lone job wait for company.
const oneSlotTarget = 1.1

// targetOf returns the most CPU time that a side's job may take, as a ratio to BullMQ's, or 0 if it has no target.
func targetOf(s *side) float64 {
	if s.isEarlier {
		return 0
	}
	return map[string]map[string]float64{
		"typescript":   {"0": 0.9, "5": 1.0},
		"python-async": {"0": 1.0, "5": 1.2},
		"python":       {"0": 1.3, "5": 1.5},
	}[s.name][s.steps]
}

func tableRows(sides []*side) string {
	var rows strings.Builder
	for _, one := range sides {
		toEarlier := compare(one, earlierOf(one, sides), cost.total)
		toBullMQ := compare(one, find(sides, bullMQ, false), cost.total)
		c := mean(one.costs)
		fmt.Fprintf(&rows, "| %s | %s | %.2f | %.2f | %.2f | %s | %s | %s |\n", one.steps, one, c.total(), c.client, c.server,
			toEarlier, toBullMQ, toBullMQ.against(targetOf(one)))
	}
	return rows.String()
}

func oneSlotRows(sides []*side) string {
	var rows strings.Builder
	for _, one := range sides {
		toEarlier := compare(one, earlierOf(one, sides), func(c cost) float64 { return c.elapsed })
		fmt.Fprintf(&rows, "| %s | %.2f | %s | %s |\n", one, mean(one.costs).elapsed, toEarlier, toEarlier.against(oneSlotTarget))
	}
	return rows.String()
}

func earlierOf(one *side, sides []*side) *side { return find(sides, one.name, true) }

func find(sides []*side, name string, isEarlier bool) *side {
	if i := slices.IndexFunc(sides, func(s *side) bool { return s.name == name && s.isEarlier == isEarlier }); i >= 0 {
		return sides[i]
	}
	return nil
}

// mean averages the costs of the rounds. A median would hide the snapshots and garbage collections that only a few rounds have.
func mean(costs []cost) (m cost) {
	for _, c := range costs {
		m.client += c.client / float64(len(costs))
		m.server += c.server / float64(len(costs))
		m.elapsed += c.elapsed / float64(len(costs))
	}
	return m
}

// A ratio compares the means of two sides, and has the range of the rounds. It is nil if there is nothing to compare.
type ratio struct{ ofMeans, least, most float64 }

func compare(ours, theirs *side, figure func(cost) float64) *ratio {
	if theirs == nil || theirs == ours {
		return nil
	}
	rounds := make([]float64, len(ours.costs))
	for i := range rounds {
		rounds[i] = figure(ours.costs[i]) / figure(theirs.costs[i])
	}
	return &ratio{figure(mean(ours.costs)) / figure(mean(theirs.costs)), slices.Min(rounds), slices.Max(rounds)}
}

func (r *ratio) String() string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf("%.2f (%.2f–%.2f)", r.ofMeans, r.least, r.most)
}

func (r *ratio) against(target float64) string {
	switch {
	case r == nil || target == 0:
		return ""
	case r.ofMeans > target:
		return fmt.Sprintf("%.1f: MISSED", target)
	}
	return fmt.Sprintf("%.1f: met", target)
}
