package main

import (
	"fmt"
	"slices"
	"strings"
)

const tableHead = `| steps | client | ms of CPU a job | in the client | in the servers | to the earlier release | to BullMQ |
|---|---|---|---|---|---|---|
`

func tableRows(sides []*side) string {
	var rows strings.Builder
	for _, one := range sides {
		var toEarlier, toBullMQ string
		for _, other := range sides {
			switch {
			case other == one:
			case other.name == bullMQ:
				toBullMQ = ratio(one.costs, other.costs)
			case other.name == one.name && other.isEarlier:
				toEarlier = ratio(one.costs, other.costs)
			}
		}
		c := mean(one.costs)
		fmt.Fprintf(&rows, "| %s | %s | %.2f | %.2f | %.2f | %s | %s |\n", one.steps, one, c.total(), c.client, c.server, toEarlier, toBullMQ)
	}
	return rows.String()
}

// mean averages the costs of the rounds. A median would hide the snapshots and garbage collections that only a few rounds have.
func mean(costs []cost) (m cost) {
	for _, c := range costs {
		m.client += c.client / float64(len(costs))
		m.server += c.server / float64(len(costs))
	}
	return m
}

// ratio compares the means, and gives the range of the rounds.
func ratio(ours, theirs []cost) string {
	rounds := make([]float64, len(ours))
	for i := range ours {
		rounds[i] = ours[i].total() / theirs[i].total()
	}
	return fmt.Sprintf("%.2f (%.2f–%.2f)", mean(ours).total()/mean(theirs).total(), slices.Min(rounds), slices.Max(rounds))
}
