package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	wirepb "raftboard/transport/pb"
)

// networkLines returns the lines of status with each node's round-trip times to the others, and the number of recent elections. There
// are none for a lone node.
func networkLines(s *wirepb.StatusResponse) (lines []string) {
	names := map[string]string{}
	for _, n := range s.GetCluster().GetNodes() {
		names[n.GetId()] = n.GetName()
	}
	for _, n := range s.GetNodes() {
		names[n.GetId()] = n.GetName()
	}
	for _, n := range s.GetNodes() {
		var trips []string
		for _, trip := range n.GetRoundTrips() {
			trips = append(trips, "to "+cmp.Or(names[trip.GetNodeId()], trip.GetNodeId())+" "+tripText(trip))
		}
		slices.Sort(trips)
		if len(trips) > 0 {
			lines = append(lines, "ROUND TRIP from "+n.GetName()+"   "+strings.Join(trips, "   "))
		}
	}
	if len(lines) > 0 {
		lines = append(lines, fmt.Sprintf("ELECTIONS %d in the last hour", s.GetRecentElections()))
	}
	return lines
}

func tripText(trip *wirepb.RoundTrip) string {
	switch {
	case trip.GetUnreachable():
		return "no answer"
	case trip.GetMs() < 1:
		return "<1ms"
	}
	return fmt.Sprintf("%.0fms", trip.GetMs())
}
