package cluster

import (
	"slices"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

// backupsLine is the line of status that shows the age of each node's newest backup, or "" if no node has a schedule.
func backupsLine(s *wirepb.StatusResponse) string {
	if !slices.ContainsFunc(s.GetNodes(), func(n *wirepb.NodeState) bool { return n.GetBackups().GetEveryMs() > 0 }) {
		return ""
	}
	line := "NEWEST BACKUP"
	for _, n := range s.GetNodes() {
		line += "   " + n.GetName() + " " + backupAge(n)
		switch failure := n.GetBackups().GetFailure(); {
		case failure == "":
		case slices.ContainsFunc(s.GetWarnings(), func(w string) bool { return strings.HasSuffix(w, failure) }):
			line += " (failing)"
		default: // with --local there is no warning to give the reason
			line += " (failing: " + cli.Plain(failure) + ")"
		}
	}
	return line
}

func backupAge(n *wirepb.NodeState) string {
	switch {
	case n.GetRole() == "unreachable":
		return "unknown"
	case n.GetBackups().GetEveryMs() == 0:
		return "off"
	case n.GetBackups().GetNewestFile() == "":
		return "none yet"
	}
	return render.Duration(jsonform.BackupAgeMs(n)) + " ago"
}
