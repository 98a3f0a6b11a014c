package gateway

import (
	"net/http"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/problem"
)

// serveAuthorities needs no credential, because a caller must verify the node before it sends one.
func (g *gateway) serveAuthorities(w http.ResponseWriter) {
	bundle := g.node.Authorities()
	if len(bundle) == 0 {
		problem.Write(w, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "tls",
			Message: "this node has no TLS, and so no certificate authority", Hint: "call it with http://, and without an authority"})
		return
	}
	w.Header().Set("Content-Type", "application/x-pem-file")
	w.Header().Set("Cache-Control", "no-cache")
	_, _ = w.Write(bundle) // a caller that has left cannot be told
}
