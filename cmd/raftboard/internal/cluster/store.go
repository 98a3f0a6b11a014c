package cluster

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

// storeLine is the line of status that shows the store of attachments, or "" if nobody has named or used one.
func storeLine(s *wirepb.StatusResponse) string {
	var places, identities, problems []string
	var files, bytes uint64
	configured := false
	for _, n := range s.GetNodes() {
		store := n.GetAttachments()
		files = max(files, store.GetFiles())
		bytes = max(bytes, store.GetBytes())
		configured = configured || store.GetConfigured()
		if place := store.GetLocation(); place != "" && !slices.Contains(places, place) {
			places = append(places, place)
		}
		if identity := "identity: " + store.GetIdentity(); store.GetIdentity() != "" && !slices.Contains(identities, identity) {
			identities = append(identities, identity)
		}
		if store.GetProblem() != "" {
			problems = append(problems, n.GetName()+": "+strings.ReplaceAll(store.Problem, "_", " "))
		}
	}
	if !configured && files == 0 {
		return ""
	}
	totals := fmt.Sprintf("ATTACHMENTS %s (%s)", cli.CountOf(files, "file"), render.Bytes(bytes))
	return strings.Join(slices.Concat([]string{totals}, places, problems, identities), "   ")
}
