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
	inUse := false
	for _, n := range s.GetNodes() {
		store := n.GetAttachments()
		files, bytes, inUse = max(files, store.GetFiles()), max(bytes, store.GetBytes()), inUse || store.GetConfigured()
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
	if !inUse && files == 0 {
		return ""
	}
	return strings.Join(slices.Concat([]string{fmt.Sprintf("ATTACHMENTS %s (%s)", cli.CountOf(files, "file"), render.Bytes(bytes))}, places, problems, identities), "   ")
}
