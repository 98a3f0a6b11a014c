package gateway

import (
	"encoding/json"
	"net/http"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/httpapi"
	"raftboard/transport/inprocess"
)

// maxMembersHeader leaves room in the 4 KiB that nginx allows for all headers of an answer.
const maxMembersHeader = 2000

// membersWriter adds the cluster's members to the answer if the caller knows another version of
// that list. It looks only when the answer begins, because the members may change while a request
// waits.
type membersWriter struct {
	deadlineWriter
	node  inprocess.Node
	known string
	begun bool
}

func (w *membersWriter) begin() {
	if w.begun {
		return
	}
	w.begun = true
	if members := w.node.Members(); members != nil && members.Version != w.known {
		w.Header().Set(inprocess.MembersHeader, membersHeader(*members))
	}
}

func (w *membersWriter) WriteHeader(status int) {
	w.begin()
	w.deadlineWriter.WriteHeader(status)
}

func (w *membersWriter) Write(p []byte) (int, error) {
	w.begin()
	return w.deadlineWriter.Write(p)
}

func (w *membersWriter) FlushError() error {
	w.begin()
	return w.deadlineWriter.FlushError()
}

func (w *membersWriter) Flush() { _ = w.FlushError() } // the next Write reports a failure

// membersHeader leaves out the URLs that do not fit. A client needs only some of them.
func membersHeader(members inprocess.Members) string {
	for {
		text, _ := json.Marshal(members) // strings and numbers cannot fail
		if len(text) <= maxMembersHeader || len(members.URLs) == 0 {
			return string(text)
		}
		members.URLs = members.URLs[:len(members.URLs)-1]
	}
}

// checkRemoved sends callers away from a node that was removed and has not stopped yet. It still tells them the members.
func (g *gateway) checkRemoved(r *http.Request) *boardpb.Result {
	if members := g.node.Members(); members == nil || !members.Removed || r.URL.Path == httpapi.MembersPath {
		return nil
	}
	return httpapi.GoElsewhere("this node was removed from the cluster")
}
