package gateway

import (
	"fmt"
	"net/http"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/gateway/toolset"
)

// isEditHook tells whether Claude Code asks about an edit. A header says so, because the body of a refused caller is never read.
func isEditHook(r *http.Request) bool {
	isHook := r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/hooks/claude-code")
	return isHook && r.Header.Get(toolset.HookHeader) == toolset.BeforeEdit
}

// editHookWriter turns any refusal into the warning that the locks were not checked. After an error status, Claude Code would let the
// edit go on and tell the model nothing.
type editHookWriter struct {
	http.ResponseWriter
	refused bool
}

func (w *editHookWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *editHookWriter) WriteHeader(status int) {
	if w.refused = status >= http.StatusBadRequest; !w.refused {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	cause := fmt.Sprintf("the node answered %d %s", status, http.StatusText(status))
	if status == http.StatusUnauthorized {
		cause = "the node refused the token in RAFTBOARD_TOKEN"
	}
	w.Header().Set("Content-Type", "application/json")
	w.ResponseWriter.WriteHeader(http.StatusOK)
	const oneLine = true
	warning := jsonform.AppendJSON(nil, toolset.HookEvent{Name: toolset.BeforeEdit}.Unchecked(cause), oneLine)
	_, _ = w.ResponseWriter.Write(warning) // fails if the caller has left
}

func (w *editHookWriter) Write(p []byte) (int, error) {
	if w.refused {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}
